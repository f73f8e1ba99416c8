import type { Server } from "./server.ts";

export const mongodb: Server = {
  program: /\bmongod\b/,
  toFlush: "MongoDB needs the write concern j: true",
  data: [{ flags: "--dbpath" }],
};
