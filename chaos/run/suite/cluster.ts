/**
 * The `Cluster` that `startCluster` returns to a user's test suite. The suite starts the load,
 * injects faults and calls `finish`, which applies the same checks as a scenario run. Each method
 * delegates to a `ScriptedSession` and its rig, the harness's handle on the cluster.
 */
import { resolve } from "node:path";
import { commitOf, factsOfMachine } from "../../../harness/record/origin.ts";
import type {
  CheckResult,
  Micros,
  RunEvent,
  VerdictDocument,
} from "../../../harness/record/types.ts";
import {
  type ClientAddress,
  type HostView,
  type SavedDisk,
  saveDisks,
} from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { duration } from "../../../harness/support/input/quantities.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { vmsInTopology } from "../../../harness/systems/vm/vm-view.ts";
import { loadWorkload } from "../../../harness/workload/registry.ts";
import { faultsOf } from "../../faults/custom.ts";
import type { Proof } from "../../faults/fault.ts";
import { isSilentOnDisk } from "../../faults/registry.ts";
import { parseOptions } from "../../plan/problems.ts";
import {
  type HandFault,
  type HandOperator,
  handFaultSchemaOf,
  handOperatorSchema,
  nameOfStep,
} from "../../plan/steps.ts";
import { bedStarter } from "../beds.ts";
import { checkDisks } from "../compare-disks.ts";
import { openRunRecord } from "../run-record.ts";
import { ScriptedSession, SUITE_REPLAY } from "../scripted-session.ts";
import { stepOf } from "../timeline/by-hand.ts";
import { describeHosts, isServed } from "../timeline/converge.ts";
import { type ClusterOptions, OUT_VARIABLE, planOf, workloadOfSuite } from "./options.ts";

const HINT = "See docs/guides/ci.md.";
const SPAN = duration({ max: 365 * 86_400_000, fractions: true });

/** A fault that was injected. */
export interface Injected {
  /** The host, service or link that the target resolved to. */
  readonly target: string;
  /** Run clock at the injection. Unit: microseconds. */
  readonly at: Micros;
  /** Evidence that the fault took effect. Call before `heal`. */
  proof(): Proof;
  /** Undoes what can be undone. Idempotent. */
  heal(): Promise<void>;
}

/** The checks and figures of a finished run, with its folder. */
export interface Verdict extends VerdictDocument {
  /** Folder of the record: plan, history, events, logs (docs/reference/record.md). */
  readonly folder: string;
}

/** A step with one of the faults that the suite or its adapter added. */
export interface CustomStep<Name extends string> {
  readonly fault: Name;
  readonly on?: string;
  readonly forMs?: number | string;
  readonly [field: string]: unknown;
}

/** Every call is awaited before the next one: there is one flow of control. */
export interface Cluster<Fault extends string = never> {
  /** Folder of the record. */
  readonly folder: string;
  /** Where clients reach the VM, by site; empty in `sim`. */
  readonly clients: readonly ClientAddress[];
  /** The last reported state of each host. */
  hosts(): readonly HostView[];
  /** `hosts` and `clients` describe the first VM; this gives them for each. */
  vms(): readonly {
    readonly vm: string;
    readonly hosts: readonly HostView[];
    readonly clients: readonly ClientAddress[];
  }[];
  /** Everything that hosts, services, switches and the harness have reported. */
  events(): readonly RunEvent[];
  /** Run clock. Unit: microseconds. */
  now(): Micros;
  /** Starts the workload whose history is checked. Call once. Default: the cluster's `workload`. */
  load(name?: string): Promise<void>;
  /** Lets the cluster run. Unit: milliseconds. */
  run(ms: number | string): Promise<void>;
  /**
   * Runs the cluster until the condition holds.
   * @throws HarnessError NO_CONVERGENCE, with the hosts' states, after `within` (default 20 s)
   */
  waitFor(what: "redundant" | "served" | (() => boolean), within?: number | string): Promise<void>;
  /** @throws HarnessError BAD_SCENARIO for a target that does not exist */
  inject(
    fault: HandFault | ([Fault] extends [never] ? never : CustomStep<Fault>),
  ): Promise<Injected>;
  /** Gives a host an operator's command, and waits for its answer. */
  operate(command: HandOperator): Promise<Proof>;
  /** Pauses client input and compares the disks. Blocks that await resync are not a failure. */
  audit(): Promise<CheckResult>;
  /**
   * Waits until the cluster is `redundant` (default) or `served`, reads the data back, audits the
   * disks and stops. Returns the contents of `verdict.json` and its folder.
   */
  finish(converge?: "redundant" | "served"): Promise<Verdict>;
  /** Stops the cluster without checking. Safe to repeat, also after `finish`. */
  close(): Promise<void>;
}

const WAIT_MS = 20_000;
/**
 * Timeout for an operator command. It allows for a VM boot, but not the guest's boot delay. Unit:
 * microseconds.
 */
const ANSWER_WITHIN_US = 10_000_000;
type Env = Readonly<Record<string, string | undefined>>;

/** As `startCluster`. `env` locates Toxiproxy and is passed to the processes. */
export async function openCluster(options: ClusterOptions, env: Env): Promise<Cluster> {
  const plan = planOf(options);
  const faults = faultsOf(plan.topology, options.faults);
  const root = packageRoot();
  const record = openRunRecord({
    root: resolve(options.out ?? env[OUT_VARIABLE] ?? ".faultline"),
    startedAt: new Date(),
    plan,
    environment: factsOfMachine(),
  });
  const { hostCommand, onProgress = () => undefined } = options;
  const run = { runDir: record.folder, scenario: plan.scenario, plan, onProgress };
  const start = bedStarter(plan.bed, { env, hostCommand, mayBreakDisks: true });
  const rig = await start(plan.topology, run);
  const origin = { commit: commitOf(root), replay: SUITE_REPLAY, checkers: options.checkers };
  const session = new ScriptedSession(rig, { plan, record, faults, onProgress, ...origin });
  const clients = rig.clients?.() ?? [];
  try {
    await session.untilRedundant();
    return { clients, ...clusterOf(session, options, await saveDisks(rig)) };
  } catch (error: unknown) {
    await session.abandon();
    throw error;
  }
}

/** @param images disk snapshots of the redundant cluster, which the fault `old-disk` restores */
function clusterOf(
  session: ScriptedSession,
  options: ClusterOptions,
  images: readonly SavedDisk[],
): Omit<Cluster, "clients"> {
  const { rig, injections } = session;
  return {
    folder: session.record.folder,
    hosts: () => rig.hosts(),
    vms: () =>
      vmsInTopology(rig.topology).map((vm) => {
        return { vm, hosts: rig.hosts(vm), clients: rig.clients?.(vm) ?? [] };
      }),
    events: () => rig.events(),
    now: () => rig.now(),
    async load(name) {
      const workload = await loadWorkload(name ?? undefined, process.cwd());
      const chosen = workload === undefined ? options : { ...options, workload };
      await session.startLoad(workloadOfSuite(session.plan, chosen));
    },
    async run(ms) {
      await injections.until(rig.now() + parseOptions(SPAN, ms, HINT) * 1_000);
    },
    waitFor: (what, within = WAIT_MS) => waitFor(session, what, within),
    async inject(fault) {
      const fields = parseOptions(handFaultSchemaOf(injections.faults), fault, HINT);
      const step = stepOf(fields, session.elapsedMs());
      const isTimed = fault.forMs !== undefined;
      const injection = await injections.inject(step, { images, isTimed });
      const { target, at, active } = injection;
      return { target, at, proof: () => active.proof(), heal: () => injections.heal(injection) };
    },
    async operate(command) {
      const fields = parseOptions(handOperatorSchema, command, HINT);
      const sent = await injections.inject({ ...fields, atMs: session.elapsedMs(), when: null });
      const deadline = rig.now() + ANSWER_WITHIN_US + 1_000 * session.plan.topology.bootDelayMs;
      await injections.waitFor(() => sent.active.isSettled?.() ?? true, deadline);
      await injections.heal(sent);
      return sent.active.proof();
    },
    audit: () => checkDisks(rig),
    async finish(converge = "redundant") {
      await injections.untilHealed();
      // Silent disk damage cannot be repaired until the heal makes the host read its disk again.
      for (const injection of injections.all) {
        if (isSilentOnDisk(nameOfStep(injection.step))) await injections.heal(injection);
      }
      return { ...(await session.judge(converge)), folder: session.record.folder };
    },
    close: () => session.abandon(),
  };
}

async function waitFor(
  { rig, injections, record }: ScriptedSession,
  what: Parameters<Cluster["waitFor"]>[0],
  within: number | string,
): Promise<void> {
  const withinMs = parseOptions(SPAN, within, HINT);
  const isSo = { redundant: () => rig.isRedundant(), served: () => isServed(rig) };
  const condition = typeof what === "function" ? what : isSo[what];
  if (await injections.waitFor(condition, rig.now() + withinMs * 1_000)) return;
  const wanted = typeof what === "function" ? "in the awaited state" : what;
  const message = `not ${wanted} within ${withinMs} ms: ${describeHosts(rig)}`;
  const hint = `Read the hosts' logs in ${record.folder}.`;
  throw new HarnessError("NO_CONVERGENCE", message, { hint });
}
