/**
 * The run procedure that scenarios, test suites and parameter sweeps share: redundancy → baseline →
 * faults → recovery → disk audit → heal → read-back → disk audit → teardown. They differ only in
 * who chooses the faults. `conclude` then checks the record.
 *
 * A session drives a rig, the harness's handle on a started cluster.
 */

import { rmSync } from "node:fs";
import { faultSpansOf } from "../../harness/check/durability/interrupted.ts";
import { isNative } from "../../harness/guests/guest.ts";
import { guestOf } from "../../harness/guests/registry.ts";
import { isSimulated } from "../../harness/record/beds.ts";
import { eventsNamed } from "../../harness/record/events.ts";
import type { Extensions } from "../../harness/rig/custom-fault.ts";
import { has, type Rig, type Workload } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { type MachineWatch, watchMachine } from "../../harness/support/machine.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import { traitsOf } from "../../harness/workload/traits.ts";
import { faultsOf } from "../faults/custom.ts";
import { type AnyFault, isSilentOnDisk } from "../faults/registry.ts";
import type { Plan } from "../plan/plan.ts";
import { atCurrentRate, describeLoad } from "../plan/rate.ts";
import { nameOfStep } from "../plan/steps.ts";
import { examineNodes, recordAudit } from "./compare-disks.ts";
import { GuestLogs } from "./guest-logs.ts";
import { interruptibleRig, untilAborted } from "./interruptible-rig.ts";
import type { RunRecord } from "./run-record.ts";
import { takeBaseline } from "./steps/baseline.ts";
import { describeHosts } from "./steps/converge.ts";
import { awaitApplication, awaitMembers, writeBack } from "./steps/guest-up.ts";
import { Injections } from "./steps/injections.ts";
import { awaitRecovery, withObservedDeadline } from "./steps/recovery.ts";
import { rehearseCrowd } from "./steps/series.ts";
import { finalReadsUs, patienceUs, redundantWithinMs } from "./steps/spans.ts";
import { isSplitExpected } from "./verdict/evidence.ts";
import { lastingGuestFailure } from "./verdict/guest-failures.ts";

/** @param isLongWait the line explains a delay, so a table of runs shows it too */
export type OnProgress = (line: string, isLongWait?: boolean) => void;

export interface SessionOptions {
  /** Default: the built-in faults and those of the system. */
  readonly faults?: readonly AnyFault[];
  readonly plan: Plan;
  readonly record: RunRecord;
  /** Receives progress lines, without the newline. */
  readonly onProgress?: OnProgress;
  /** Once this is aborted, the session's calls reject with `Interrupted`. `stop` still works. */
  readonly signal?: AbortSignal | undefined;
}

interface FaultPhaseEnd {
  readonly hasFaultPhase: boolean;
  readonly hasConverged: boolean;
}

export class RunSession {
  plan: Plan;
  readonly record: RunRecord;
  readonly rig: Rig;
  /** The same cluster, unaffected by `signal`. */
  readonly unguardedRig: Rig;
  /** For a long wait that does not go through `rig`. An interruption abandons it. */
  readonly interruptibly: <T>(begin: () => Promise<T>) => Promise<T>;
  readonly injections: Injections;
  readonly onProgress: OnProgress;
  /** Detects a starved test machine in the fault phase. Null before it, and in the simulator. */
  machine: MachineWatch | null = null;
  /** A suite may write before the load starts, and a write-back would hide a missing fsync. */
  hasOwnClients = false;
  /** The load leaves out a request file's `COUNT` and `EXEC` reads. */
  skipsCommands = false;
  #workload: Workload | null = null;
  readonly #guestLogs: GuestLogs | null;
  #faultPhaseEnd: FaultPhaseEnd | null = null;
  #probeKeys: { readonly firstProbeKey?: number } = {};

  /** Takes over a started rig. The caller must `stop` the session. */
  constructor(rig: Rig, options: SessionOptions) {
    const { plan, record, onProgress = () => undefined, signal } = options;
    this.plan = plan;
    this.record = record;
    this.unguardedRig = rig;
    this.rig = signal === undefined ? rig : interruptibleRig(rig, signal);
    this.interruptibly = (begin) => (signal === undefined ? begin() : untilAborted(begin, signal));
    this.injections = new Injections(this.rig, {
      faults: options.faults ?? faultsOf(plan.topology),
    });
    this.onProgress = onProgress;
    const hasGuestLogs = rig.real !== undefined && isNative(guestOf(plan.topology));
    this.#guestLogs = hasGuestLogs ? new GuestLogs(rig, record.folder) : null;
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
    this.onProgress("the cluster is redundant");
    await awaitMembers(this);
  }

  /**
   * Starts the clients and returns after a healthy baseline. The plan then holds the probe's rate.
   * @throws HarnessError WORKLOAD_FAILED
   */
  async startLoad(load: Plan["workload"] = this.plan.workload): Promise<Workload> {
    const { rig, injections, onProgress } = this;
    const { spec, probePeriodMs, choosesRate } = load;
    const startedAt = rig.now();
    this.plan = { ...this.plan, workload: load };
    const own = { probePeriodMs, choosesRate, ...(this.skipsCommands && { skipsCommands: true }) };
    const workload = await rig
      .startWorkload({ ...spec, ...this.#probeKeys, ...own }, onProgress)
      .catch((error: unknown) => {
        this.#guestLogs?.reportErrors();
        throw error;
      });
    this.#workload = workload;
    const ignored = traitsOf(spec.workload).requests?.ignored();
    if (ignored !== undefined) rig.report("requests-ignored", { why: ignored });
    const started = atCurrentRate(load, workload);
    onProgress(describeLoad(started, probePeriodMs));
    if (spec.warmsEmulator === true) onProgress("measuring the baseline");
    const waits = { ...rig, waitFor: injections.waitFor.bind(injections) };
    const { plan } = this;
    const rehearse = (): Promise<void> => rehearseCrowd({ rig, plan, injections, workload });
    const lastly = plan.failovers === undefined ? undefined : rehearse;
    const persist = this.hasOwnClients ? undefined : () => writeBack(this);
    const baseline = { rig: waits, load, workload, onProgress, writeBack: persist, lastly };
    await takeBaseline(baseline, startedAt);
    const settled = atCurrentRate(load, workload);
    if (settled.probePeriodMs !== started.probePeriodMs)
      onProgress(describeLoad(settled, probePeriodMs));
    if (settled !== load) this.#revise({ ...this.plan, workload: settled });
    if (rig.real !== undefined) this.machine = watchMachine();
    return workload;
  }

  /** Stops the clients and drops their history, so that another load can start. Real beds only. */
  async discardLoad(): Promise<void> {
    this.machine?.stop();
    await this.#workload?.stop?.();
    this.#workload = null;
    rmSync(this.record.historyPath, { force: true });
    // The old probe's keys remain, and would hide the loss of a new write to the same key. It wrote
    // fewer than one a microsecond.
    this.#probeKeys = { firstProbeKey: Math.ceil(this.rig.now()) };
  }

  /** Waits for the recovery, which ends the measurement. Idempotent. */
  protected async endFaultPhase(): Promise<FaultPhaseEnd> {
    if (this.#faultPhaseEnd !== null) return this.#faultPhaseEnd;
    const { rig, injections, onProgress } = this;
    await this.#untilSettled();
    const plan = this.#revise(withObservedDeadline(this.plan, rig));
    const hasFaultPhase = plan.swarm || plan.steps.length === 0 || injections.all.length > 0;
    if (!hasFaultPhase) {
      rig.report("not-redundant", { hosts: describeHosts(rig) });
      const isMissed = eventsNamed(rig.events(), "not-reached").length > 0;
      const why = isMissed
        ? "the first step's trigger did not occur"
        : "the cluster is not redundant";
      onProgress(`no fault injected: ${why}`);
    }
    const run = { rig, plan, injections, workload: this.#workload, onProgress };
    const hasConverged = hasFaultPhase && (await awaitRecovery(run));
    if (hasFaultPhase) await awaitMembers(this);
    this.machine?.stop();
    this.#guestLogs?.report();
    if (traitsOf(plan.workload.spec.workload).requests) this.#guestLogs?.reportAroundFaults();
    this.#faultPhaseEnd = { hasFaultPhase, hasConverged };
    return this.#faultPhaseEnd;
  }

  /** Ends the fault phase and collects the evidence for the verdict. The cluster keeps running. */
  async finish(ofSuite?: Extensions["checkers"]): Promise<void> {
    const { hasFaultPhase, hasConverged } = await this.endFaultPhase();
    const { rig, plan, injections, onProgress } = this;
    // The audit holds the clients, and their timeouts would count against the system. Without
    // convergence they may get no reply before the faults are healed.
    if (hasConverged) await this.#workload?.drain?.(rig.now() + finalReadsUs(plan.topology));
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
    await recordAudit(rig, {
      ...audit,
      name: "divergence",
      mustBeEqual: mustBeEqual || claimsEqual,
    });
    await rig.release();
    onProgress("reading back");
    const lastFaultAt = faultSpansOf(rig.events()).at(-1)?.to;
    await injections.healAll();
    const onWait = (line: string): void => onProgress(line, true);
    if (hasConverged || (await this.#untilGuestRuns())) {
      const deadline = rig.now() + finalReadsUs(plan.topology);
      await this.#workload?.finish(deadline, onWait, lastFaultAt);
    } else {
      onWait("nothing can be read back: the guest does not start");
      await this.#workload?.stop?.();
    }
    await this.#examineEnd(hasFaultPhase, { ...audit, mustBeEqual }, ofSuite);
  }

  async #examineEnd(
    hasFaultPhase: boolean,
    audit: Omit<Parameters<typeof recordAudit>[1], "name">,
    ofSuite: Extensions["checkers"],
  ): Promise<void> {
    const { rig, plan, onProgress } = this;
    // A heal may have booted the guest, and a member may have exited meanwhile.
    if (hasFaultPhase) await awaitMembers(this);
    if (hasFaultPhase) await awaitApplication(this);
    if (has(rig, "disks")) onProgress("comparing the disks");
    await recordAudit(rig, { ...audit, name: "divergence-at-end" });
    if (rig.examine !== undefined) onProgress("comparing the copies");
    await examineNodes(rig, plan, ofSuite);
  }

  /**
   * Heals what is left and tears the cluster down.
   * @throws HarnessError LEFTOVERS
   */
  async stop(): Promise<void> {
    this.machine?.stop();
    this.#guestLogs?.stop();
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

  /** False if a native guest keeps failing, although every fault is healed. */
  #untilGuestRuns(): Promise<boolean> | true {
    const { rig, plan } = this;
    const isRunning = (): boolean => lastingGuestFailure(rig.events()) === null;
    return isRunning() || rig.waitFor(isRunning, rig.now() + finalReadsUs(plan.topology));
  }

  /** Stores what the run has observed in its plan, so that a check or a replay uses the same. */
  #revise(plan: Plan): Plan {
    if (plan !== this.plan) this.record.rewritePlan(plan);
    this.plan = plan;
    return plan;
  }

  /** Waits for the scheduled heals, and for commands and faults that take time to have effect. */
  async #untilSettled(): Promise<void> {
    const { rig, plan, injections } = this;
    await injections.untilHealed();
    const commands = injections.all.flatMap(({ active }) => (active.isSettled ? active : []));
    // A random step is not required to take effect, but a move between the sites must not outlast
    // the convergence.
    const isSettled = (): boolean =>
      commands.every((command) =>
        plan.swarm ? command.proof().isInProgress !== true : command.isSettled?.(),
      );
    if (plan.swarm && isSettled()) return;
    await injections.waitFor(isSettled, rig.now() + patienceUs(plan));
  }
}
