/**
 * Measures, for `faultline doctor`, this machine's flush, timer and proxy latency. Every figure of
 * a real-time run depends on them.
 */

import { once } from "node:events";
import { closeSync, fdatasync, mkdtempSync, openSync, rmSync, writeSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { reserveProxiedNumber } from "../../../../harness/bed/local/cluster-number.ts";
import { proxyNameOf } from "../../../../harness/bed/local/link-names.ts";
import type { ProxySource } from "../../../../harness/bed/proxy/find-proxy.ts";
import { spawnProxy } from "../../../../harness/bed/proxy/proxy-server.ts";
import { summarize } from "../../../../harness/check/shared/stats.ts";
import {
  FINE_TIMER_MS,
  type MachineReading,
  timesOfOtherWork,
  watchMachine,
} from "../../../../harness/support/machine.ts";
import type { Endpoint } from "../../../../node/ports/process-file.ts";

/** Unit: milliseconds. */
export type Times = Readonly<Record<"p50" | "p95" | "max" | "n", number>>;

const FLUSHES = 100;
const BLOCK_BYTES = 4_096;
const ROUND_TRIPS = 300;
const LOOP_MS = 1_000;
/** The smallest topology that gets a proxied link: two hosts and one route. */
const MEMBERS = {
  hosts: ["a", "b"],
  services: [],
  switches: [],
  vms: [],
  routes: [{ dialler: "a", listener: "b", channel: "echo", network: 1, port: 7002 }],
};

/** A write of 4 KiB and its fdatasync, in the folder where runs keep their disks. */
export async function measureFlush(folder: string): Promise<Times> {
  const place = mkdtempSync(join(folder, "doctor-"));
  const file = openSync(join(place, "disk"), "w");
  const block = Buffer.alloc(BLOCK_BYTES, 1);
  const flush = promisify(fdatasync);
  try {
    return await timeEach(FLUSHES, (nth) => {
      writeSync(file, block, 0, BLOCK_BYTES, (nth % 64) * BLOCK_BYTES);
      return flush(file);
    });
  } finally {
    closeSync(file);
    rmSync(place, { recursive: true, force: true });
  }
}

/** Lateness of a 5 ms timer. Whatever stalls this process would also stall a host. */
export async function measureMachine(): Promise<MachineReading & { readonly timers: Times }> {
  const watch = watchMachine(FINE_TIMER_MS, timesOfOtherWork);
  await sleep(LOOP_MS);
  const reading = watch.stop();
  return { ...reading, timers: timesOf(reading.latesMs) };
}

/**
 * Round trips of 64 bytes over loopback: straight, and through the proxy.
 *
 * @param delayMs put on the proxy's link, one way
 */
export async function measureProxy(
  source: ProxySource,
  env: Readonly<Record<string, string | undefined>>,
  delayMs = 0,
): Promise<{ readonly name: string; readonly straight: Times; readonly through: Times }> {
  const number = await reserveProxiedNumber(source, MEMBERS);
  const folder = mkdtempSync(join(tmpdir(), "faultline-doctor-"));
  const [link] = number.plan.links;
  if (link === undefined) throw new Error("a cluster has links");
  const echo = createServer((socket) => {
    // The proxy may reset the connection when it stops.
    socket.on("error", () => undefined);
    socket.setNoDelay(true).pipe(socket);
  });
  const proxy = await spawnProxy(source, {
    api: number.plan.proxyApi,
    logFile: join(folder, "proxy.log"),
    trash: null,
    env,
  });
  try {
    await once(echo.listen(link.upstream.port, link.upstream.address), "listening");
    const name = await proxy.ready();
    await proxy.links.create([{ name: proxyNameOf(link), ...link, delayMs }]);
    const straight = await roundTrips(link.upstream);
    return { name, straight, through: await roundTrips(link.listen) };
  } finally {
    await proxy.stop();
    echo.close();
    await number.release();
    rmSync(folder, { recursive: true, force: true });
  }
}

function roundTrips({ address, port }: Endpoint): Promise<Times> {
  const socket = connect({ host: address, port, noDelay: true });
  const message = Buffer.alloc(64, 1);
  return timeEach(ROUND_TRIPS, () => exchange(socket, message)).finally(() => socket.destroy());
}

async function timeEach(count: number, act: (nth: number) => Promise<void>): Promise<Times> {
  const times: number[] = [];
  for (let nth = 0; nth < count; nth += 1) {
    const from = performance.now();
    await act(nth);
    times.push(performance.now() - from);
  }
  return timesOf(times);
}

async function exchange(socket: Socket, message: Buffer): Promise<void> {
  const expected = socket.bytesRead + message.length;
  socket.write(message);
  while (socket.bytesRead < expected) await once(socket, "data");
}

function timesOf(times: readonly number[]): Times {
  const { n, p50, p95, max } = summarize(times);
  return { p50: p50 ?? 0, p95: p95 ?? 0, max: max ?? 0, n };
}
