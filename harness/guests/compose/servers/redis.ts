import type { Server } from "./server.ts";

const REDIS = /\b(redis|valkey|keydb)-(stack-)?server\b|\b(REDIS|VALKEY)_(ARGS|EXTRA_FLAGS)=/;

/** Also Valkey and KeyDB. */
export const redis: Server = {
  protocol: "redis",
  program: REDIS,
  toFlush: "Unless it is only a cache, start Redis with --appendonly yes --appendfsync always",
  data: [{ beside: REDIS, flags: "--dir" }],
  usesWorkingFolder: true,
  port: /[ =](?:--port |(?:REDIS|VALKEY)_PORT_NUMBER=)(\d+)/,
  login: /^(REDIS|VALKEY)_/,
};
