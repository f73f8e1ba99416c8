/**
 * SIGKILL after SIGKILL in one cluster that lives on under the reference workload: the active host,
 * the standby, and again; each returns and the pair is whole before the next one dies. The clients
 * delete what they have read back in the fault-free (`calm`) period between two kills, so the
 * guest's keys are bounded. They need about a hundred kills to reach that bound.
 */
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { cpus, tmpdir } from "node:os";
import { join } from "node:path";
import { isServed } from "../../../chaos/run/steps/converge.ts";
import { auditDisks } from "../../../harness/check/disk/divergence.ts";
import { durabilityOf } from "../../../harness/check/durability/durability.ts";
import { checkWrites } from "../../../harness/check/durability/read-back.ts";
import { checkInvariants } from "../../../harness/check/invariants.ts";
import { judgeLinearizability } from "../../../harness/check/linearizability/linearizability.ts";
import { checkOneRunner } from "../../../harness/check/pair/one-runner.ts";
import { checkRecovery } from "../../../harness/check/recovery/recovery.ts";
import { type Operation, operationsOf } from "../../../harness/check/shared/operations.ts";
import { readHistory } from "../../../harness/record/reader.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import type { CheckResult, Divergence, Recovery, RunEvent } from "../../../harness/record/types.ts";
import type { PairRig, Workload } from "../../../harness/rig/rig.ts";
import { startLocal } from "../../../harness/systems/pair/real/start-real.ts";
import { spanOf } from "../../../reports/model/figures.ts";
import type { Bench } from "./bench.ts";
import { interruptionRows, resolutionOf } from "./interruption.ts";
import { memoryRow, pidOf, residentMib } from "./memory.ts";
import { isPairRedundant, REFERENCE, referenceLoad, until, untilRedundant } from "./pair.ts";
import { type Bound, fact, figure, type Row } from "./row.ts";

const ROLES = ["active", "standby"] as const;
type Role = (typeof ROLES)[number];

/** A kill's window: from the kill to the return of the killed host. Unit: microseconds. */
const DEAD_US = 1_200_000;
/**
 * From duplex to the next kill: what is old is deleted, and the next gap has a calm to be compared
 * with. Unit: microseconds.
 */
const CALM_US = 1_500_000;
const SECTORS_PER_MIB = 2_048;
const FINISH_WITHIN_US = 30_000_000;
/** Above it interruptions tell of the machine. */
const BUSY_MAX = 0.6;
/** Judging the keys of two hundred kills. Unit: milliseconds. */
const LINEARIZABILITY_BUDGET_MS = 240_000;

interface Series {
  readonly level: 2 | 3;
  readonly count: number;
  readonly bounds: Readonly<Record<Role, readonly Bound[]>>;
}

const LOCKSTEP_BOUNDS: readonly Bound[] = [
  { of: "p50", atMost: 12 },
  { of: "p95", atMost: 30 },
  { of: "p99", atMost: 60 },
];

interface Kill {
  readonly role: Role;
  readonly host: string;
}

interface Driven {
  readonly kills: readonly Kill[];
  /** Of every host that lived, right before each kill. Unit: MiB. */
  readonly residentMib: readonly number[];
  /** What those hosts' disks held then. A host keeps each written block in memory. Unit: MiB. */
  readonly writtenMib: readonly number[];
  readonly whole: number;
  /** Of the whole machine's processors, from the first kill to the last return. 0 to 1. */
  readonly busy: number;
  /** Null: all kills came to their end. */
  readonly stoppedBy: string | null;
  readonly convergedAt: number;
}

export function kills(bench: Bench): Promise<readonly Row[]> {
  const active: readonly Bound[] = [
    { of: "p50", atMost: 350 },
    { of: "p95", atMost: 500 },
  ];
  const bounds = { active, standby: [{ of: "p95", atMost: 60 }] } as const;
  return killInSeries(bench, { level: 2, count: bench.count(10, 200), bounds });
}

export function lockstepKills(bench: Bench): Promise<readonly Row[]> {
  const bounds = { active: LOCKSTEP_BOUNDS, standby: LOCKSTEP_BOUNDS };
  return killInSeries(bench, { level: 3, count: bench.count(40, 300), bounds });
}

async function killInSeries(bench: Bench, series: Series): Promise<readonly Row[]> {
  const { level, count } = series;
  const runDir = mkdtempSync(join(tmpdir(), "faultline-kills-"));
  const rig = await startLocal(
    { ...REFERENCE, level },
    { runDir, scenario: "bench/kills", env: process.env },
  );
  let orphans: readonly string[] = ["not looked for"];
  try {
    await untilRedundant(rig);
    const spec = referenceLoad("local", 1);
    const workload = await rig.startWorkload(spec);
    await rig.until(rig.now() + spec.warmUpMs * 1_000);
    await workload.phase("calm");
    await rig.until(rig.now() + spec.calmMs * 1_000);
    const driven = await killInTurn(rig, workload, { count, runDir, say: bench.say });
    await workload.finish(rig.now() + FINISH_WITHIN_US);
    await rig.quiesce();
    const divergence = auditOf(rig, driven.stoppedBy === null);
    const events = [...rig.events()];
    orphans = await rig.teardown();
    bench.say(`kills: judging ${driven.kills.length}`);
    return rowsOf({ driven, divergence, events, orphans, runDir, series });
  } finally {
    await rig.teardown();
    rmSync(runDir, { recursive: true, force: true });
  }
}

async function killInTurn(
  rig: PairRig,
  workload: Workload,
  { count, runDir, say }: Pick<Bench, "say"> & { readonly count: number; readonly runDir: string },
): Promise<Driven> {
  const done: Kill[] = [];
  const resident: number[] = [];
  const written: number[] = [];
  let stoppedBy: string | null = null;
  const before = processorTime();
  for (let number = 1; number <= count; number += 1) {
    const role = ROLES[(number - 1) % ROLES.length] ?? "active";
    const host = rig.resolve(role);
    for (const name of rig.topology.hosts) {
      const mib = residentMib(pidOf(name, rig.events()));
      if (mib === null) continue;
      resident.push(mib);
      written.push(statSync(join(runDir, "disks", `${name}.disk`)).blocks / SECTORS_PER_MIB);
    }
    try {
      await killAndReturn(rig, workload, { host, number });
      done.push({ role, host });
    } catch (error: unknown) {
      stoppedBy = `kill ${number}, of ${host} (${role}): ${error instanceof Error ? error.message : String(error)}`;
      break;
    }
    if (number % 10 === 0) say(`kills: ${number} of ${count}`);
  }
  const after = processorTime();
  const busy = (after.busy - before.busy) / (after.all - before.all);
  const whole = done.length;
  const samples = { residentMib: resident, writtenMib: written };
  return { kills: done, ...samples, whole, busy, stoppedBy, convergedAt: rig.now() };
}

/** Unit: milliseconds since the machine's start, over all its processors. */
function processorTime(): { readonly busy: number; readonly all: number } {
  const times = cpus().map((cpu) => cpu.times);
  const all = times.flatMap((time) => Object.values(time)).reduce((sum, time) => sum + time, 0);
  return { all, busy: all - times.reduce((sum, { idle }) => sum + idle, 0) };
}

async function killAndReturn(
  rig: PairRig,
  workload: Workload,
  { host, number }: { readonly host: string; readonly number: number },
): Promise<void> {
  await workload.phase("fault");
  const killedAt = await rig.kill(host);
  const endKill = mark(rig, { fault: "kill-host", host, step: number, at: killedAt });
  await until(rig, "served again", () => isServed(rig));
  await rig.until(Math.max(rig.now(), killedAt + DEAD_US));
  const returnedAt = await rig.start(host);
  endKill();
  // Its own entry, so that what the return costs is not taken for what the kill did.
  const endReturn = mark(rig, { fault: "return-host", host, step: number, at: returnedAt });
  await untilRedundant(rig);
  endReturn();
  await workload.phase("calm");
  await rig.until(rig.now() + CALM_US);
  if (!isPairRedundant(rig)) throw new Error("duplex did not last");
}

/** Its result marks the heal. Without one, the check would sort all later writes for each fault. */
function mark(
  rig: PairRig,
  of: {
    readonly fault: string;
    readonly host: string;
    readonly step: number;
    readonly at: number;
  },
): () => void {
  const { fault, host, step, at } = of;
  const fields = { fault, target: host, step, atInjectUs: at };
  rig.report("fault", { ...fields, state: "injected" });
  return () => rig.report("fault", { ...fields, state: "healed" });
}

function auditOf(rig: PairRig, mustBeEqual: boolean): Divergence {
  const disks = rig.disks();
  try {
    const [left, right] = disks;
    if (left === undefined || right === undefined) throw new Error("there are not two disks");
    return auditDisks(left, right, { mustBeEqual }).divergence;
  } finally {
    for (const disk of disks) disk.close();
  }
}

/** In lockstep no client is to notice that a host died. */
function unservedRow(operations: readonly Operation[]): Row {
  const unserved = operations.filter(({ end }) => end.kind !== "ok").length;
  return fact("failed or indeterminate client operations", `${unserved}`, {
    target: "0",
    isMet: unserved === 0,
    by: `${unserved}`,
  });
}

interface Evidence {
  readonly driven: Driven;
  readonly divergence: Divergence;
  readonly events: readonly RunEvent[];
  readonly orphans: readonly string[];
  readonly runDir: string;
  readonly series: Series;
}

function rowsOf(evidence: Evidence): readonly Row[] {
  const { driven, divergence, events, orphans, runDir } = evidence;
  const { level, count, bounds } = evidence.series;
  const { lines } = readHistory(join(runDir, RUN_FILES.history));
  const operations = operationsOf(lines);
  const writes = checkWrites(operations);
  const durability = durabilityOf(writes, events);
  const { recovery } = checkRecovery(
    { lines, operations, events, writes },
    { convergedAt: driven.convergedAt, probePeriodUs: 2_000 },
  );
  const checks: readonly CheckResult[] = [
    judgeLinearizability(operations, { budgetMs: LINEARIZABILITY_BUDGET_MS }).check,
    durability.check,
    checkOneRunner(events).check,
    checkInvariants(events),
  ];
  const wrong = checks.filter(({ verdict }) => verdict !== "pass");
  const killed = recovery.filter(({ fault }) => fault === "kill-host");
  const returned = recovery.filter(({ fault }) => fault === "return-host");
  const ofRole = (role: Role): readonly Recovery[] =>
    killed.filter((_, index) => driven.kills[index]?.role === role);
  const perHost = REFERENCE.preferred === "a" ? ["a", "b"] : ["b", "a"];
  const deaths = perHost
    .map((host) => `${host} ${driven.kills.filter((kill) => kill.host === host).length}`)
    .join(", ");
  return [
    ...ROLES.flatMap((role) =>
      interruptionRows(`SIGKILL of the ${role}`, ofRole(role), bounds[role]),
    ),
    ...(level === 3 ? [unservedRow(operations)] : []),
    figure("downtime while a killed host rejoins and resyncs", returned.map(spanOf), {
      unit: "ms",
      note: resolutionOf(returned),
    }),
    figure(
      "SIGKILL to redundancy restored, including 1.2 s powered off",
      killed.map(({ redundantMs }) => redundantMs ?? Infinity),
      {
        unit: "ms",
      },
    ),
    fact(
      `${count} consecutive kills of one cluster, redundancy restored after each`,
      `${driven.whole} of ${count} (${deaths})${driven.stoppedBy === null ? "" : `; stopped by ${driven.stoppedBy}`}; ${operations.length} operations, ${durability.checked} of ${durability.acknowledged} acknowledged writes checked`,
      {
        target: "all",
        isMet: driven.whole === count,
        by: `${count - driven.whole} kills`,
      },
    ),
    fact(
      "… data loss, divergence and leaks",
      `${durability.lost.acknowledged} acknowledged writes lost, ${divergence.silentBlocks} blocks diverged silently, ${orphans.length} left over${wrong.map(({ name, verdict, why }) => `; ${name} ${verdict}: ${why}`).join("")}`,
      {
        target: "0, 0, 0; every check passes",
        isMet:
          durability.lost.acknowledged + divergence.silentBlocks + orphans.length === 0 &&
          wrong.length === 0,
      },
    ),
    fact("… CPU utilisation", `${(100 * driven.busy).toFixed(0)} %`, {
      target: `below ${100 * BUSY_MAX} %`,
      isMet: driven.busy < BUSY_MAX,
    }),
    memoryRow("… host RSS before each kill", driven.residentMib, "sample"),
    memoryRow(
      "… the same without the guest's written blocks",
      driven.residentMib.map((mib, index) => mib - (driven.writtenMib[index] ?? 0)),
      "sample",
    ),
  ];
}
