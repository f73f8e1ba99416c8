/**
 * Defines `--guest redis`: one unmodified Redis server with an append-only file, which the active
 * host runs on the mirrored disk.
 */
import { redis as protocol } from "../../servers/protocols/redis.ts";
import { guestClientOf } from "../../servers/protocols/registry.ts";
import type { ProgramGuest } from "../guest.ts";
import { defineNative } from "./definition.ts";

export const redis: ProgramGuest = {
  ...defineNative({
    name: "redis",
    summary: "an unmodified Redis server",
    port: 7_481,
    options: { appendfsync: ["always", "everysec", "no"] },
    requires: {
      programs: ["redis-server"],
      install: "Run apt install redis-server, or install redis-server from conda-forge.",
    },
    unprivileged: true,
    command: ({ address, port, options }) => [
      ...["redis-server", "--bind", address, "--port", String(port), "--save", ""],
      ...["--appendonly", "yes", "--appendfsync", String(options["appendfsync"])],
    ],
    handshake: { protocol: "redis" },
  }),
  // With `delete`, workloads keep the number of keys within what the volume holds.
  client: guestClientOf({ ...protocol, operations: [...protocol.operations, "delete"] }),
};
