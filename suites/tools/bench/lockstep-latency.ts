/**
 * What a reply waits for at Level 3, beside the same VM alone: one client with one command in flight, in turns with the standby and without it, at several
 * distances between the hosts. Client, switch and quorum service stay beside the hosts. Then what the log takes of the links under the reference workload.
 */
import { randomInt } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { measureProxy } from "../../../chaos/cli/start/doctor/measure.ts";
import { CLUSTER_NUMBER_MAX } from "../../../harness/bed/local/address-plan.ts";
import { reserveClusterNumber } from "../../../harness/bed/local/cluster-number.ts";
import { within } from "../../../harness/bed/process/deadline.ts";
import { findProxy, locateProxy, type ProxySource } from "../../../harness/bed/proxy/find-proxy.ts";
import { spawnProxy } from "../../../harness/bed/proxy/proxy-server.ts";
import { percentile } from "../../../harness/check/stats.ts";
import type { PairRig } from "../../../harness/rig/rig.ts";
import { startLocal } from "../../../harness/systems/pair/real/start-real.ts";
import type { Bench } from "./bench.ts";
import { REFERENCE, referenceLoad, untilRedundant } from "./pair.ts";
import { fact, figure, type Row } from "./row.ts";

/** One way. Unit: milliseconds. */
const DELAYS = [0, 1, 3, 5] as const;
const WINDOW_US = 2_000_000;
/** After a change: what it set off is over. Unit: microseconds. */
const SETTLE_US = 700_000;
const FINISH_WITHIN_US = 30_000_000;
/** For an answer of the VM, or of the proxy. Unit: milliseconds. */
const ANSWER_WITHIN = 10_000;
const NOBODY = { hosts: [], services: [], switches: [], vms: [], routes: [] };
const ADDED_MAX = { near: 0.6, far: 1 } as const;

/** Medians of one window. Unit: milliseconds. */
interface Latency {
  readonly read: number;
  readonly write: number;
}

interface Turn {
  readonly locked: Latency;
  readonly alone: Latency;
}

export async function lockstepLatency(bench: Bench): Promise<readonly Row[]> {
  const counted = await startCounting();
  try {
    const rows: Row[] = [];
    const source = await findProxy({ env: process.env });
    for (const delayMs of DELAYS) {
      bench.say(`lockstep latency: ${delayMs} ms one way`);
      rows.push(...(await atDistance(bench, { delayMs, source })));
    }
    return counted === null ? rows : [...rows, await bandwidth(bench, counted)];
  } finally {
    await counted?.stop();
  }
}

interface Counted {
  readonly url: string;
  stop(): Promise<void>;
}

/** A Toxiproxy of this bench's own, which counts bytes; null: the proxy at hand is another. */
async function startCounting(): Promise<Counted | null> {
  const source = locateProxy({ env: process.env });
  if (source?.kind !== "binary") return null;
  const number = await reserveClusterNumber(NOBODY, randomInt(CLUSTER_NUMBER_MAX) + 1);
  const folder = mkdtempSync(join(tmpdir(), "faultline-counting-"));
  const api = number.plan.proxyApi;
  const proxy = await spawnProxy(source, {
    ...{ api, logFile: join(folder, "proxy.log"), trash: folder, env: process.env },
    flags: ["-proxy-metrics"],
  });
  const stop = async (): Promise<void> => {
    await proxy.stop();
    await number.release();
    rmSync(folder, { recursive: true, force: true });
  };
  try {
    await proxy.ready();
  } catch (error: unknown) {
    await stop();
    throw error;
  }
  return { url: `http://${api.address}:${api.port}`, stop };
}

/** Both ways, over every A-link. */
async function linkBytes(counted: Counted): Promise<number> {
  const signal = AbortSignal.timeout(ANSWER_WITHIN);
  const text = await (await fetch(`${counted.url}/metrics`, { signal })).text();
  const lines = [...text.matchAll(/^toxiproxy_proxy_received_bytes_total\{(.*)\} ([\d.e+]+)$/gm)];
  const own = lines.filter(([, labels = ""]) => labels.includes("alink"));
  return own.reduce((sum, [, , bytes]) => sum + Number(bytes), 0);
}

/** A pair at Level 3, for as long as `use` takes. */
async function withPair<Found>(
  env: NodeJS.ProcessEnv,
  use: (rig: Awaited<ReturnType<typeof startLocal>>) => Promise<Found>,
): Promise<Found> {
  const runDir = mkdtempSync(join(tmpdir(), "faultline-lockstep-"));
  const scenario = "bench/lockstep-latency";
  const rig = await startLocal({ ...REFERENCE, level: 3 }, { runDir, scenario, env });
  try {
    await untilRedundant(rig);
    return await use(rig);
  } finally {
    await rig.teardown();
    rmSync(runDir, { recursive: true, force: true });
  }
}

/** The run is told which proxy to use, so that the link's round trip is measured through the same one. */
async function atDistance(
  bench: Bench,
  { delayMs, source }: { readonly delayMs: number; readonly source: ProxySource },
): Promise<readonly Row[]> {
  const env = { ...process.env, FAULTLINE_TOXIPROXY: nameOf(source) };
  const turns = await withPair(env, async (rig) => {
    const links = rig.topology.links.map(({ id }) => id).filter((id) => /alink|mgmt/.test(id));
    if (delayMs > 0)
      await rig.delay(links, { latencyMs: delayMs, jitterMs: 0, rateKBps: 0 }, "both");
    const [at] = rig.clients();
    if (at === undefined) throw new Error("the VM has no address");
    const found: Turn[] = [];
    for (let turn = 0; turn < bench.count(3, 10); turn += 1) {
      const socket = connect({ host: at.address, port: at.port, noDelay: true });
      // What ends it is seen by its close.
      socket.on("error", () => undefined);
      found.push(await oneTurn(rig, socket));
    }
    return found;
  });
  const measured = (await measureProxy(source, env, delayMs)).through.p50;
  return (["read", "write"] as const).map((kind) => rowOf(turns, { kind, delayMs, measured }));
}

/** As `FAULTLINE_TOXIPROXY` has it. */
function nameOf(source: ProxySource): string {
  if (source.kind === "url") return source.url;
  return source.kind === "embedded" ? "embedded" : source.path;
}

async function oneTurn(rig: PairRig, socket: Socket): Promise<Turn> {
  try {
    await rig.until(rig.now() + SETTLE_US);
    const locked = await measure(rig, socket);
    const standby = rig.resolve("standby");
    await rig.kill(standby);
    await rig.until(rig.now() + SETTLE_US);
    const alone = await measure(rig, socket);
    await rig.start(standby);
    await untilRedundant(rig);
    return { locked, alone };
  } finally {
    socket.destroy();
  }
}

const VALUE = "v".repeat(100);

/** Writes and reads in turn, each as soon as the one before is answered. */
async function measure(rig: PairRig, socket: Socket): Promise<Latency> {
  const spans: { readonly read: number[]; readonly write: number[] } = { read: [], write: [] };
  for (const end = rig.now() + WINDOW_US; rig.now() < end; ) {
    spans.write.push(await ask(socket, `SET latency ${VALUE}`, "+OK\r\n".length));
    spans.read.push(await ask(socket, "GET latency", `$100\r\n${VALUE}\r\n`.length));
  }
  const median = (of: readonly number[]): number => percentile(of, 0.5) ?? Number.NaN;
  return { read: median(spans.read), write: median(spans.write) };
}

/** @returns the time to the last byte of the answer. Unit: milliseconds */
function ask(socket: Socket, command: string, answerBytes: number): Promise<number> {
  const from = performance.now();
  let left = answerBytes;
  const answered = new Promise<number>((resolve, reject) => {
    const take = (bytes: Buffer): void => {
      left -= bytes.length;
      if (left > 0) return;
      socket.off("data", take).off("close", fail);
      resolve(performance.now() - from);
    };
    const fail = (): void => reject(new Error("the client's connection closed"));
    socket.on("data", take).once("close", fail);
    socket.write(`${command}\r\n`);
  });
  const late = (): Error => new Error(`no answer within ${ANSWER_WITHIN} ms to ${command}`);
  return within(answered, ANSWER_WITHIN, late);
}

function rowOf(
  turns: readonly Turn[],
  of: { readonly kind: keyof Latency; readonly delayMs: number; readonly measured: number },
): Row {
  const { kind, delayMs, measured } = of;
  const where =
    delayMs === 0 ? "with no link delay" : `at a measured RTT of ${measured.toFixed(2)} ms`;
  const median = (side: keyof Turn): string =>
    (
      percentile(
        turns.map((turn) => turn[side][kind]),
        0.5,
      ) ?? Number.NaN
    ).toFixed(2);
  return figure(
    `p50 latency that Level 3 adds to a ${kind === "read" ? "read" : "durable write"} ${where}`,
    turns.map(({ locked, alone }) => locked[kind] - alone[kind]),
    {
      ...{ unit: "ms", decimals: 2 },
      bounds: [{ of: "p50", atMost: delayMs === 0 ? ADDED_MAX.near : measured + ADDED_MAX.far }],
      note: `median p50: lockstep ${median("locked")}, standalone ${median("alone")} ms`,
    },
  );
}

/** The proxy counts a connection when it closes: a pair that does nothing is taken off. */
async function bandwidth(bench: Bench, counted: Counted): Promise<Row> {
  const spanUs = bench.count(10, 30) * 1_000_000;
  const carried = async (isLoaded: boolean): Promise<number> => {
    bench.say(`lockstep latency: bytes of a pair ${isLoaded ? "under load" : "at rest"}`);
    const before = await linkBytes(counted);
    await withPair({ ...process.env, FAULTLINE_TOXIPROXY: counted.url }, async (rig) => {
      const load = referenceLoad("local", 5);
      const spec = isLoaded ? load : { ...load, kind: "none" as const };
      const workload = await rig.startWorkload(spec);
      await rig.until(rig.now() + spanUs);
      await workload.finish(rig.now() + FINISH_WITHIN_US);
    });
    return (await linkBytes(counted)) - before;
  };
  const [atRest, loaded] = [await carried(false), await carried(true)];
  const rate = ((8 * (loaded - atRest)) / spanUs).toFixed(1);
  const found = `${rate} Mbit/s in both directions over ${spanUs / 1e6} s, excluding idle traffic (${((8 * atRest) / spanUs).toFixed(1)} Mbit/s, which includes the memory copy)`;
  return fact("A-link traffic, reference workload", found);
}
