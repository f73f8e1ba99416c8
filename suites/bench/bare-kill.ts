/**
 * What of a SIGKILL is the kernel's alone: it gives back the memory of a process before it ends its connections, so the peer of a large one hears later.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { percentile } from "../../harness/check/stats.ts";
import type { Bench } from "./bench.ts";
import { residentMib } from "./memory.ts";
import { figure, type Row } from "./row.ts";

const KILLS = 20;
/** Beside what Node has itself, some 40 MiB: a host of the reference workload has 60 to 110. */
const HELD_MIB = [0, 60, 110] as const;
const HEARD_WITHIN_MS = 10_000;

export async function bareKills(bench: Bench): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const held of HELD_MIB) {
    bench.say(`bare kills: ${held} MiB`);
    const killed: Killed[] = [];
    for (let kill = 0; kill < KILLS; kill += 1) killed.push(await killOne(held));
    const mib = percentile(
      killed.map((one) => one.mib),
      0.5,
    );
    const what = `SIGKILL to socket close, ${mib?.toFixed(0)} MiB resident`;
    rows.push(
      figure(
        what,
        killed.map(({ ms }) => ms),
        { unit: "ms", decimals: 1 },
      ),
    );
  }
  return rows;
}

interface Killed {
  /** Resident before it was killed. */
  readonly mib: number;
  /** For how long its connection outlived it. */
  readonly ms: number;
}

async function killOne(heldMib: number): Promise<Killed> {
  const signal = AbortSignal.timeout(HEARD_WITHIN_MS);
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening", { signal });
  const { port } = server.address() as AddressInfo;
  const child = spawn(process.execPath, ["-e", idler(port, heldMib)], { stdio: "ignore" });
  try {
    const [socket] = (await once(server, "connection", { signal })) as [Socket];
    await once(socket, "data", { signal });
    const mib = residentMib(child.pid ?? null) ?? Number.NaN;
    return { mib, ms: await untilClosed(socket, child, signal) };
  } finally {
    child.kill("SIGKILL");
    server.close();
  }
}

async function untilClosed(
  socket: Socket,
  child: ChildProcess,
  signal: AbortSignal,
): Promise<number> {
  // A reset is an end as well.
  socket.on("error", () => undefined);
  const closed = new Promise((resolve, reject) => {
    socket.once("close", resolve);
    signal.addEventListener("abort", reject, { once: true });
  });
  const killedAt = performance.now();
  child.kill("SIGKILL");
  await closed;
  return performance.now() - killedAt;
}

/** It ends with its connection: none is left when this process is killed. */
const idler = (port: number, heldMib: number): string =>
  `globalThis.held = Array.from({ length: ${heldMib} }, () => Buffer.alloc(2 ** 20, 1));
   require("node:net").connect(${port}, "127.0.0.1").on("error", () => process.exit()).resume().write("x");`;
