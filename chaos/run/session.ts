/**
 * The run procedure that scenarios, suites and sweeps share:
 * redundancy → load → faults → convergence → disk audit → heal → read-back → disk audit → teardown.
 * They differ only in who chooses the faults. `conclude` then checks the record.
 */
import { isSimulated } from "../../harness/record/beds.ts";
import { eventsNamed } from "../../harness/record/events.ts";
import type { Micros } from "../../harness/record/types.ts";
import type { Extensions } from "../../harness/rig/custom-fault.ts";
import { has, type Rig, type Workload } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { hasCapability, systemOf } from "../../harness/systems/registry.ts";
import { guestOf } from "../../harness/systems/vm/guests/registry.ts";
import { sendsRequests } from "../../harness/workload/registry.ts";
import { isRequestFile, requestFileAt } from "../../harness/workload/requests/file.ts";
import { faultsOf } from "../faults/custom.ts";
import { type AnyFault, isSilentOnDisk } from "../faults/registry.ts";
import type { Plan } from "../plan/plan.ts";
import { nameOfStep } from "../plan/steps.ts";
import { examineNodes, recordAudit } from "./compare-disks.ts";
import { interruptibleRig } from "./interruptible-rig.ts";
import type { RunRecord } from "./run-record.ts";
import { describeHosts, waitForConvergence } from "./timeline/converge.ts";
import { Injections } from "./timeline/injections.ts";
import { finalReadsUs, patienceUs, redundantWithinMs } from "./timeline/spans.ts";
import { isSplitExpected } from "./verdict/evidence.ts";

const ANSWERING_WITHIN_US = 2_000_000;
/** A span of consecutive replies. A client that sends again has read the previous reply. */
const ANSWERING_FOR_US = 20_000;

export interface SessionOptions {
  /** Default: the built-in faults and those of the system. */
  readonly faults?: readonly AnyFault[];
  readonly plan: Plan;
  readonly record: RunRecord;
  /** Receives progress lines, without the newline. */
  readonly onProgress?: (line: string) => void;
  /** Once this is aborted, the session's calls reject with `Interrupted`. `stop` still works. */
  readonly signal?: AbortSignal | undefined;
}

export class RunSession {
  plan: Plan;
  readonly record: RunRecord;
  readonly rig: Rig;
  /** The same cluster, unaffected by `signal`. */
  readonly unguardedRig: Rig;
  readonly injections: Injections;
  readonly onProgress: (line: string) => void;
  #workload: Workload | null = null;

  /** Takes over a started rig. The caller must `stop` the session. */
  constructor(rig: Rig, options: SessionOptions) {
    const { plan, record, onProgress = () => undefined, signal } = options;
    this.plan = plan;
    this.record = record;
    this.unguardedRig = rig;
    this.rig = signal === undefined ? rig : interruptibleRig(rig, signal);
    this.injections = new Injections(this.rig, {
      faults: options.faults ?? faultsOf(plan.topology),
    });
    this.onProgress = onProgress;
    record.follow(() => rig.events());
  }

  /** @throws HarnessError NO_CONVERGENCE */
  async untilRedundant(): Promise<void> {
    const { rig } = this;
    const withinMs = redundantWithinMs(this.plan.topology);
    if (!(await rig.waitFor(() => rig.isRedundant(), rig.now() + withinMs * 1_000))) {
      throw new HarnessError(
        "NO_CONVERGENCE",
        `the cluster was not redundant within ${withinMs} ms of its start: ${describeHosts(rig)}`,
        { hint: "Read the hosts' logs in the run folder; the last alert gives the cause." },
      );
    }
    this.onProgress(`redundant after ${(rig.now() / 1_000_000).toFixed(2)} s`);
  }

  /** Starts the clients and returns after their warm-up and baseline. */
  async startLoad(load: Plan["workload"] = this.plan.workload): Promise<Workload> {
    const { rig, injections } = this;
    const { spec, probePeriodMs, enough } = load;
    this.plan = { ...this.plan, workload: load };
    const workload = await rig.startWorkload({ ...spec, probePeriodMs });
    this.#workload = workload;
    this.onProgress(`load: ${load.name}, ${describeLoad(load)}`);
    const run = (ms: number, replies?: number): Promise<boolean> =>
      injections.waitFor(afterReplies(workload, replies), rig.now() + ms * 1_000);
    await run(spec.warmUpMs, enough?.warmUp);
    await this.#untilClientsServed();
    await workload.phase("calm");
    await run(spec.calmMs, enough?.calm);
    await workload.phase("fault");
    return workload;
  }

  /** Ends the fault phase and collects the evidence for the verdict. The cluster keeps running. */
  async finish(ofSuite?: Extensions["checkers"]): Promise<void> {
    const { rig, plan, injections, onProgress } = this;
    await this.#untilSettled();
    const hasFaultPhase = plan.swarm || plan.steps.length === 0 || injections.all.length > 0;
    if (!hasFaultPhase) {
      rig.report("not-redundant", { hosts: describeHosts(rig) });
      onProgress("no fault injected: the cluster is not redundant");
    }
    const hasConverged = hasFaultPhase && (await this.#converge());
    // A resync that is still running fails `convergence`; its backlog is not divergence.
    const mustBeEqual =
      hasConverged && plan.converge !== "service" && plan.converge !== "safety-only";
    // If the system reports redundancy, only a fault it cannot detect excuses a difference.
    const claimsEqual =
      hasFaultPhase &&
      rig.isRedundant() &&
      !injections.open().some(({ step }) => isSilentOnDisk(nameOfStep(step)));
    const mirror = systemOf(plan.topology).vms?.states?.mirror;
    // The simulator has no stalls, so there a later failover is a bug.
    const wasRedundant = !isSimulated(plan.bed) && rig.isRedundant();
    const audit = { isSplitExpected: isSplitExpected(plan), mirror, wasRedundant };
    // The clients wait meanwhile; nothing is measured any more.
    await recordAudit(rig, {
      ...audit,
      name: "divergence",
      mustBeEqual: mustBeEqual || claimsEqual,
    });
    await rig.release();
    onProgress("reading back");
    await injections.healAll();
    await this.#workload?.finish(rig.now() + finalReadsUs(plan.topology));
    if (has(rig, "disks")) onProgress("comparing the disks");
    await recordAudit(rig, { ...audit, name: "divergence-at-end", mustBeEqual });
    if (rig.examine !== undefined) onProgress("comparing the copies");
    await examineNodes(rig, plan, ofSuite);
  }

  /**
   * Heals what is left and tears the cluster down.
   * @throws HarnessError LEFTOVERS
   */
  async stop(): Promise<void> {
    // A run that ended early may have left links cut on a proxy that outlives it. If healing
    // fails, the teardown reports what is left.
    await this.injections.healAll().catch(() => undefined);
    this.unguardedRig.report("teardown", {});
    const left = await this.unguardedRig.teardown();
    if (left.length === 0) return;
    throw new HarnessError("LEFTOVERS", `still running: ${left.join("; ")}`, {
      hint: "Stop these processes manually before the next run.",
    });
  }

  /** Waits for the scheduled heals, and for commands and faults that take time to have effect. */
  async #untilSettled(): Promise<void> {
    const { rig, plan, injections } = this;
    await injections.untilHealed();
    // A random step is not required to take effect.
    if (plan.swarm) return;
    const isSettled = (): boolean =>
      injections.all.every(({ active }) => active.isSettled?.() ?? true);
    await injections.waitFor(isSettled, rig.now() + patienceUs(plan));
  }

  /** A guest with slow logins serves long before its clients have connected and caught up. */
  async #untilClientsServed(): Promise<void> {
    const { rig, plan } = this;
    const workload = this.#workload;
    const { kind, clients, timeoutMs = 0 } = plan.workload.spec;
    const isSlow = guestOf(plan.topology).clientTimeoutMs !== undefined;
    if (!isSlow || workload === null || kind === "none") return;
    const hasReplied = afterReplies(workload, SLOW.replies);
    const isServed = (): boolean =>
      hasReplied() && workload.inFlightWrites() <= clients + SLOW.backlog;
    await this.injections.waitFor(isServed, rig.now() + SLOW.timeouts * timeoutMs * 1_000);
  }

  async #converge(): Promise<boolean> {
    const { rig, plan } = this;
    const last = Math.max(rig.now(), ...this.injections.all.map(({ at }) => at));
    // A cluster that did not recover for the next step has had its deadline.
    const isDead = eventsNamed(rig.events(), "not-reached").some((it) => it.after === "recovered");
    const deadline = last + (isDead ? 0 : patienceUs(plan));
    const convergedAt = await waitForConvergence(rig, plan, deadline);
    if (convergedAt !== null) await this.#untilClientsServed();
    if (convergedAt !== null && this.#workload !== null)
      await untilAnswering(rig, convergedAt, mayServeLate(plan) ? deadline : 0);
    const late = await awaitLateRecovery(rig, plan, { convergedAt, last });
    const found = { converge: plan.converge, hosts: describeHosts(rig) };
    if (late !== null) {
      rig.report("converged", { ...found, ...late });
      this.onProgress("recovered after the deadline");
      return true;
    }
    if (convergedAt === null) rig.report("not-converged", found);
    else rig.report("converged", { ...found, convergedAtUs: convergedAt });
    this.onProgress(convergedAt === null ? "the cluster did not converge in time" : "converged");
    return convergedAt !== null;
  }
}

/**
 * Ends the measurement on a reply if possible. On a busy machine, a scheduling stall at the end
 * would look like a service that never returned.
 */
async function untilAnswering(rig: Rig, since: Micros, deadline: Micros): Promise<void> {
  const isAnswering = (): boolean => rig.hasRepliedSince?.(since + ANSWERING_FOR_US) ?? true;
  await rig.waitFor(isAnswering, Math.max(deadline, rig.now() + ANSWERING_WITHIN_US));
}

/** A server can report its role long before it serves. It has until the plan's deadline. */
function mayServeLate({ budget, converge, topology }: Plan): boolean {
  return budget === "inside" && converge !== "safety-only" && !hasCapability(topology, "vm");
}

function describeLoad({ name, spec, probePeriodMs }: Plan["workload"]): string {
  const { kind, clients, rate } = spec;
  const perSecond = Math.round(1_000 / probePeriodMs);
  if (isRequestFile(name) && requestFileAt(name).read) return `${perSecond} writes a second`;
  if (sendsRequests(name)) return `${perSecond} requests a second; no data is checked`;
  if (rate !== undefined) return `the probe and ${rate} operations a second`;
  return kind === "reference"
    ? `the probe and ${clients} client${clients === 1 ? "" : "s"}`
    : "the probe only";
}

/** Becomes true after `replies` more replies. It never does without a number or a count. */
export function afterReplies(workload: Workload, replies?: number): () => boolean {
  const from = workload.probeReplies?.();
  if (from === undefined || replies === undefined) return () => false;
  return () => (workload.probeReplies?.() ?? from) >= from + replies;
}

/** The probe's replies and writes in flight that end the wait, and its limit in client timeouts. */
const SLOW = { replies: 40, backlog: 4, timeouts: 5 } as const;
const LATE_MAX_US = 20_000_000;

/**
 * A recovery that misses its deadline is still measured, so that the user can allow for it.
 * Call it after the wait for convergence and for a reply.
 * @returns null if the system recovered in time, or still does not
 */
async function awaitLateRecovery(
  rig: Rig,
  plan: Plan,
  { convergedAt, last }: { readonly convergedAt: Micros | null; readonly last: Micros },
): Promise<{ readonly convergedAtUs: Micros; readonly lateAfterMs: number } | null> {
  const hasReplied = (since: Micros): boolean => rig.hasRepliedSince?.(since) ?? true;
  if (systemOf(plan.topology).timing.recoverMs === undefined || plan.budget !== "inside")
    return null;
  if (convergedAt !== null && hasReplied(convergedAt)) return null;
  const missedAt = rig.now();
  const isBack = (): boolean =>
    hasReplied(missedAt) && (plan.converge === "service" || rig.isRedundant());
  if (!(await rig.waitFor(isBack, missedAt + LATE_MAX_US))) return null;
  const lateAfterMs = Math.round((rig.now() - last) / 1_000);
  const convergedAtUs = await waitForConvergence(rig, plan, rig.now());
  return convergedAtUs === null ? null : { convergedAtUs, lateAfterMs };
}
