import type { Server } from "./server.ts";

const NATS = /\bnats-server\b/;

export const nats: Server = {
  protocol: "nats",
  program: NATS,
  toFlush: "JetStream needs file storage and sync_interval: always",
  data: [{ beside: NATS, flags: "--?sd" }, { flags: "--?store_dir" }],
  port: / (?:--?p(?:ort)?[ =]|NATS_CLIENT_PORT_NUMBER=)(\d+)/,
  login: /^NATS_/,
};
