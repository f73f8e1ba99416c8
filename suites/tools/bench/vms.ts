/** Ten VMs against one, and protected against unprotected throughput, on real processes. */
import { join } from "node:path";
import { Load } from "../../../chaos/experiments/limits/load.ts";
import { planOfPoint } from "../../../chaos/experiments/limits/run-point.ts";
import { startTestbed, type Testbed } from "../../../chaos/experiments/limits/testbed.ts";
import { openCluster } from "../../../chaos/run/suite/cluster.ts";
import { percentile } from "../../../harness/check/stats.ts";
import { spanOf } from "../../../reports/model/figures.ts";
import type { Bench } from "./bench.ts";
import { pidOf, residentMib } from "./memory.ts";
import { REFERENCE } from "./pair.ts";
import { fact, figure, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const VMS = 10;
const MB_PER_MIB = 2 ** 20 / 1e6;
const REDUNDANT_WITHIN_US = 30_000_000;
const SAMPLE_MS = 500;
const PROTECTIONS = [{ protected: false }, { level: 2 }, { level: 3 }] as const;
const LOADS = [
  { what: "Writes, 1 in flight", request: "overwrite", inFlight: 1 },
  { what: "Writes, 32 in flight", request: "overwrite", inFlight: 32 },
  { what: "Reads, 32 in flight", request: "read", inFlight: 32 },
] as const;

interface Crash {
  /** Until the last VM serves again. */
  readonly downtimeMs: number;
  readonly isSafe: boolean;
  /** Resident memory under load, before the crash. */
  readonly mib: { readonly active: number; readonly standby: number };
}

export function tenVms(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (out) => {
    const rounds: { one: Crash; ten: Crash }[] = [];
    for (let seed = 1; seed <= bench.count(3, 20); seed += 1) {
      bench.say(`one VM and ten, seed ${seed}`);
      rounds.push({ one: await crash(1, seed, out), ten: await crash(VMS, seed, out) });
    }
    const safe = rounds.filter(({ ten }) => ten.isSafe).length;
    return [
      figure(
        "Downtime of one VM",
        rounds.map(({ one }) => one.downtimeMs),
        { unit: "ms" },
      ),
      figure(
        "Downtime of the slowest of ten",
        rounds.map(({ ten }) => ten.downtimeMs),
        { unit: "ms" },
      ),
      figure(
        "Ten against one",
        rounds.map(({ one, ten }) => ten.downtimeMs / one.downtimeMs),
        { unit: "×", decimals: 2, bounds: [{ of: "p95", atMost: 3 }] },
      ),
      fact("Ten-VM runs without a lost write", `${safe} of ${rounds.length}`, {
        target: "all",
        isMet: safe === rounds.length,
      }),
      ...(["active", "standby"] as const).map((host) =>
        figure(
          `Memory for each added VM, ${host} host`,
          rounds.map(({ one, ten }) => (MB_PER_MIB * (ten.mib[host] - one.mib[host])) / (VMS - 1)),
          { unit: "MB", decimals: 1, bounds: [{ of: "max", atMost: 30 }] },
        ),
      ),
    ];
  });
}

async function crash(vms: number, seed: number, out: string): Promise<Crash> {
  const cluster = await openCluster({ vms, seed, out }, process.env);
  try {
    await cluster.load();
    // By then every VM has its spare thread, which counts as its memory.
    await cluster.run(1_500);
    await cluster.waitFor("redundant");
    if (!cluster.vms().every(({ hosts: [a] }) => a?.runs)) {
      throw new Error("a VM failed over before the crash: the machine is too busy");
    }
    const mibOf = (host: string): number =>
      residentMib(pidOf(host, cluster.events())) ?? Number.NaN;
    const mib = { active: mibOf("a"), standby: mibOf("b") };
    await cluster.inject({ fault: "kill-host", on: "a" });
    const { recovery, checks } = await cluster.finish("served");
    const isSafe = checks.some(({ name, verdict }) => name === "durability" && verdict === "pass");
    return { downtimeMs: Math.max(...recovery.map(spanOf)), isSafe, mib };
  } finally {
    await cluster.close();
  }
}

/** One pair runs a VM at each protection, and the load visits them in turn. */
export function protectionCost(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (out) => {
    const context = {
      env: process.env,
      signal: new AbortController().signal,
      onProgress: bench.say,
    };
    const bed = await startTestbed(planOfPoint("local", { ...REFERENCE, vms: PROTECTIONS }), {
      ...context,
      runDir: join(out, "run"),
    });
    try {
      const rows: Row[] = [];
      for (const load of LOADS) {
        const rounds: (readonly number[])[] = [];
        // The first round warms up.
        while (rounds.length <= bench.count(5, 30)) rounds.push(await ratesOf(bed, load));
        rows.push(...costRows(load.what, rounds.slice(1)));
      }
      const claim = "3 to 5 % of CPU, memory and disk, for an unstated workload";
      return [...rows, fact("The vendor's claim for everRun's overhead", claim)];
    } finally {
      await bed.rig.teardown();
    }
  });
}

/** Requests a second for each VM; NaN if its protection changed meanwhile. */
async function ratesOf(
  bed: Testbed,
  { request, inFlight }: (typeof LOADS)[number],
): Promise<readonly number[]> {
  const { rig } = bed;
  const rates: number[] = [];
  for (const vm of rig.topology.vms ?? []) {
    if (!(await rig.waitFor(() => rig.isRedundant(), rig.now() + REDUNDANT_WITHIN_US))) {
      throw new Error("the VMs did not become redundant");
    }
    const load = new Load({
      ...bed,
      connect: (site, options) => rig.connect(site, options, vm),
    });
    const began = rig.now();
    const { length } = await load.run(load[request], {
      site: "a",
      inFlight,
      count: 1,
      minMs: SAMPLE_MS,
    });
    const hasChanged = rig.events().some(({ what, at }) => what === "state" && at >= began);
    rates.push(hasChanged ? Number.NaN : (1e6 * length) / (rig.now() - began));
  }
  return rates;
}

function costRows(what: string, rounds: readonly (readonly number[])[]): readonly Row[] {
  const ratesAt = (index: number): number[] => rounds.map((rates) => rates[index] ?? Number.NaN);
  const alone = ratesAt(0);
  return [
    figure(`${what}: unprotected`, alone, { unit: "/s" }),
    ...[2, 3].map((level) => {
      const rates = ratesAt(level - 1);
      const lost = rates.map((rate, round) => 100 * (1 - rate / (alone[round] ?? Number.NaN)));
      const note = `median ${percentile(rates.filter(Number.isFinite), 0.5)?.toFixed(0) ?? "unknown"} /s`;
      return figure(`${what}: throughput lost at Level ${level}`, lost, { unit: "%", note });
    }),
  ];
}
