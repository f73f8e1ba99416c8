import type { Server } from "./server.ts";

export const etcd: Server = {
  protocol: "etcd",
  program: /(^|[\s/])etcd( -|$)/,
  toFlush: "etcd must run without --unsafe-no-fsync",
  data: [{ flags: "--data-dir", variables: ["ETCD_DATA_DIR"] }],
  port: / (?:--?listen-client-urls[ =]|ETCD_LISTEN_CLIENT_URLS=)[^\s,]*:(\d+)/,
};
