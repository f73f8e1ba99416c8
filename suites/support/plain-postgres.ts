/**
 * Runs PostgreSQL on this machine's own file system, with its command-line clients. It is set up as
 * when it is a native guest: a program that a host runs on the mirrored disk.
 */
import { chownSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { nativeFileOf } from "../../harness/guests/native/host-file.ts";
import { postgres } from "../../harness/guests/native/postgres.ts";
import { claimPort, untilReady } from "../../node/native/readiness.ts";
import type { Endpoint, NativeFile } from "../../node/ports/process-file.ts";

const NOBODY = 65_534;
/** Outside the clusters' ranges. */
const ADDRESS = "127.251.0.1";

export function serverFile(address = ADDRESS): NativeFile {
  if (postgres.program === undefined) throw new Error("postgres is a native guest");
  return nativeFileOf(postgres.program, { address, env: process.env, logFile: "" }, {});
}

export async function clientTool(
  tool: "psql" | "pgbench",
  { address, port }: Endpoint,
  args: readonly string[],
): Promise<string> {
  const env = { PATH: serverFile().path, PGHOST: address, PGPORT: `${port}`, PGUSER: "postgres" };
  return (await execa(tool, args, { env, extendEnv: false, timeout: 600_000 })).stdout;
}

/** @param use its `crash` ends the server without a checkpoint, and returns its recovery in ms */
export async function withPlainPostgres<Value>(
  use: (at: Endpoint, crash: () => Promise<number>) => Promise<Value>,
): Promise<Value> {
  const file = serverFile();
  const listener = await claimPort(file.listen);
  if (listener === null) throw new Error(`${ADDRESS}:${file.listen.port} is in use`);
  listener.close();
  const cwd = mkdtempSync(join(tmpdir(), "faultline-plain-"));
  const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
  const run = ([program = "", ...args]: readonly string[]) =>
    execa(program, args, { cwd, env: { PATH: file.path }, extendEnv: false, ...user });
  try {
    if (user.uid !== undefined) chownSync(cwd, NOBODY, NOBODY);
    await run(file.install ?? []);
    let server = run(file.command);
    let ended = server.catch(() => undefined);
    const crash = async (): Promise<number> => {
      server.kill("SIGQUIT");
      await ended;
      const began = performance.now();
      server = run(file.command);
      ended = server.catch(() => undefined);
      const signal = AbortSignal.timeout(file.startMs);
      await untilReady(file, signal);
      signal.throwIfAborted();
      return performance.now() - began;
    };
    try {
      await untilReady(file, AbortSignal.timeout(file.startMs));
      return await use(file.listen, crash);
    } finally {
      server.kill("SIGINT");
      await ended;
    }
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

export async function transactionsPerSecond(server: Endpoint, seconds: number): Promise<number> {
  const report = await clientTool("pgbench", server, `-n -c 8 -j 2 -T ${seconds}`.split(" "));
  return Number(/^tps = ([\d.]+)/m.exec(report)?.[1]);
}
