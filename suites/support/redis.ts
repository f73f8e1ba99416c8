/** A throwaway Redis server on loopback, without persistence. */
import { spawnSync } from "node:child_process";
import { background, type Running } from "./command.ts";
import { freePort } from "./guest.ts";

const isMissing = spawnSync("redis-server", ["--version"]).status !== 0;

/** Options for `t.test`. With FAULTLINE_REQUIRE_TOOLS=1 a missing server fails the test. */
export const NEEDS_REDIS = {
  skip:
    isMissing && process.env["FAULTLINE_REQUIRE_TOOLS"] !== "1" && "redis-server is not on PATH",
  timeout: 240_000,
};

export interface RedisServer extends Running {
  readonly port: number;
  readonly url: string;
}

export async function startRedis(
  folder: string,
  { port = 0, password = "" } = {},
): Promise<RedisServer> {
  const own = port || (await freePort());
  const args = ["--port", `${own}`, "--bind", "127.0.0.1", "--save", "", "--requirepass", password];
  const running = background("redis-server", args, folder);
  await running.prints(/Ready to accept connections/);
  const login = password === "" ? "" : `:${encodeURIComponent(password)}@`;
  return { ...running, port: own, url: `redis://${login}127.0.0.1:${own}` };
}
