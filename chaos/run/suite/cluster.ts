/** The cluster that users' suites control. It gets the same checks as a scenario run. */

import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { commitOf, factsOfMachine } from "../../../harness/record/origin.ts";
import { readHistory } from "../../../harness/record/reader.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import type {
  CheckResult,
  Micros,
  RunEvent,
  VerdictDocument,
} from "../../../harness/record/types.ts";
import { writeDocument } from "../../../harness/record/writer.ts";
import type {
  ClientAddress,
  HostView,
  Rig,
  SavedDisk,
  Workload,
} from "../../../harness/rig/rig.ts";
import { has, saveDisks } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { duration } from "../../../harness/support/input/quantities.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { vmsInTopology } from "../../../harness/systems/vm/vm-view.ts";
import { type ActiveFault, isSilentOnDisk, type Proof } from "../../faults/fault.ts";
import { inject } from "../../faults/registry.ts";
import type { WorkloadName } from "../../plan/choices.ts";
import { type Plan, sharedByVms } from "../../plan/plan.ts";
import { parseOptions } from "../../plan/problems.ts";
import {
  type HandFault,
  type HandOperator,
  handFaultSchema,
  handOperatorSchema,
  type PlanStep,
} from "../../plan/steps.ts";
import { bedStarter } from "../beds.ts";
import { checkDisks, recordAudit } from "../compare-disks.ts";
import { openRunRecord, type RunRecord } from "../run-record.ts";
import { describeHosts, isServed, waitForConvergence } from "../timeline/converge.ts";
import { commandHost } from "../timeline/operate.ts";
import { finalReadsUs, patienceUs, redundantWithinMs } from "../timeline/spans.ts";
import { evidenceOf } from "../verdict/evidence.ts";
import { judge, NOTHING_JUDGED } from "../verdict/judge.ts";
import { identityOf } from "../verdict/system.ts";
import { type ClusterOptions, loadOf, OUT_VARIABLE, planOf, SUITE_REPLAY } from "./options.ts";

const HINT = "See docs/guides/suites.md.";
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

export interface Verdict extends VerdictDocument {
  /** Folder of the record: plan, history, events, logs (docs/reference/record.md). */
  readonly folder: string;
}

/** Every call is awaited before the next one: there is one flow of control. */
export interface Cluster {
  /** Folder of the record. */
  readonly folder: string;
  /** Where clients reach the VM, by site; empty in `sim`. */
  readonly clients: readonly ClientAddress[];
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
  /** Starts the workload whose history is checked. Call once per cluster. */
  load(name?: WorkloadName): Promise<void>;
  /** Lets the cluster run. Unit: milliseconds. */
  run(ms: number | string): Promise<void>;
  /**
   * Runs the cluster until the condition holds.
   * @throws HarnessError NO_CONVERGENCE, with the hosts' states, after `within` (default 20 s)
   */
  waitFor(what: "redundant" | "served" | (() => boolean), within?: number | string): Promise<void>;
  /** @throws HarnessError BAD_SCENARIO for a target that does not exist */
  inject(fault: HandFault): Promise<Injected>;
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
/** A command that moves the VM takes a boot, the guest's own aside. Unit: microseconds. */
const ANSWER_WITHIN_US = 10_000_000;
type Env = Readonly<Record<string, string | undefined>>;

/** As `startCluster`. `env` locates Toxiproxy and is passed to the processes. */
export async function openCluster(options: ClusterOptions, env: Env): Promise<Cluster> {
  const plan = planOf(options);
  const root = packageRoot();
  const record = openRunRecord({
    root: resolve(options.out ?? env[OUT_VARIABLE] ?? ".faultline"),
    startedAt: new Date(),
    plan,
    environment: factsOfMachine(),
  });
  const { hostCommand, onProgress = () => undefined } = options;
  const run = { runDir: record.folder, scenario: plan.scenario, plan, onProgress };
  const rig = await bedStarter(plan.bed, { env, hostCommand })(plan.topology, run);
  record.follow(() => rig.events());
  const cluster = new SuiteCluster(rig, record, plan, commitOf(root));
  try {
    await cluster.begin();
    return cluster;
  } catch (error: unknown) {
    await cluster.close();
    throw error;
  }
}

class SuiteCluster implements Cluster {
  readonly folder: string;
  readonly clients: Cluster["clients"];
  readonly #rig: Rig;
  readonly #record: RunRecord;
  readonly #commit: string;
  readonly #steps: PlanStep[] = [];
  readonly #images: SavedDisk[] = [];
  readonly #healing: { readonly fault: string; readonly heal: () => Promise<void> }[] = [];
  /** Scheduled actions of faults that have a duration. */
  #due: { readonly at: Micros; readonly act: () => Promise<void> }[] = [];
  #plan: Plan;
  #workload: Workload | null = null;
  #isEnded = false;

  constructor(rig: Rig, record: RunRecord, plan: Plan, commit: string) {
    this.folder = record.folder;
    this.clients = rig.clients?.() ?? [];
    this.#rig = rig;
    this.#record = record;
    this.#plan = plan;
    this.#commit = commit;
  }

  /** Once the pair is redundant its disks are kept, for `old-disk`. */
  async begin(): Promise<void> {
    await this.waitFor("redundant", redundantWithinMs(this.#plan.topology));
    this.#images.push(...(await saveDisks(this.#rig)));
  }

  hosts(): readonly HostView[] {
    return this.#rig.hosts();
  }

  vms(): ReturnType<Cluster["vms"]> {
    const rig = this.#rig;
    return vmsInTopology(rig.topology).map((vm) => {
      return { vm, hosts: rig.hosts(vm), clients: rig.clients?.(vm) ?? [] };
    });
  }

  events(): readonly RunEvent[] {
    return this.#rig.events();
  }

  now(): Micros {
    return this.#rig.now();
  }

  async load(name: WorkloadName = "reference"): Promise<void> {
    const { bed, seed } = this.#plan;
    const workload = sharedByVms(
      loadOf(name, { system: this.#plan.topology.system, bed, seed }),
      this.#plan.topology,
    );
    this.#plan = { ...this.#plan, workload };
    this.#workload = await this.#rig.startWorkload(workload.spec);
    await this.run(workload.spec.warmUpMs);
    await this.#workload.phase("calm");
    await this.run(workload.spec.calmMs);
    await this.#workload.phase("fault");
  }

  async run(ms: number | string): Promise<void> {
    const until = this.#rig.now() + parseOptions(SPAN, ms, HINT) * 1_000;
    await this.#advance(() => false, until);
  }

  /** Heals what is due meanwhile. @returns whether it became so before the deadline */
  async #advance(condition: () => boolean, deadline: Micros): Promise<boolean> {
    for (;;) {
      const next = this.#due.reduce((least, { at }) => Math.min(least, at), deadline);
      if (await this.#rig.waitFor(condition, next)) return true;
      const due = this.#due.filter(({ at }) => at <= next);
      if (due.length === 0) return false;
      this.#due = this.#due.filter(({ at }) => at > next);
      for (const { act } of due.toSorted((one, other) => one.at - other.at)) await act();
    }
  }

  async waitFor(
    what: "redundant" | "served" | (() => boolean),
    within: number | string = WAIT_MS,
  ): Promise<void> {
    const withinMs = parseOptions(SPAN, within, HINT);
    const isSo = {
      redundant: () => this.#rig.isRedundant(),
      served: () => isServed(this.#rig),
    };
    const condition = typeof what === "function" ? what : isSo[what];
    if (await this.#advance(condition, this.#rig.now() + withinMs * 1_000)) return;
    const wanted = typeof what === "function" ? "in the awaited state" : what;
    const said = describeHosts(this.#rig);
    throw new HarnessError("NO_CONVERGENCE", `not ${wanted} within ${withinMs} ms: ${said}`, {
      hint: `Read the hosts' logs in ${this.folder}.`,
    });
  }

  async inject(fault: HandFault): Promise<Injected> {
    const { forMs: span, ...spec } = parseOptions(handFaultSchema, fault, HINT);
    // The schema defaults to 0, but a fault without a duration lasts until it is healed.
    const forMs = fault.forMs === undefined ? null : (span ?? null);
    const step = {
      ...spec,
      forMs: forMs ?? 0,
      atMs: this.#elapsedMs(),
      when: null,
      intoWriteUs: null,
    };
    // The same fields under the plan's names; which of them a fault takes was just checked.
    const active = await inject(step as Parameters<typeof inject>[0], this.#rig, {
      images: this.#images,
    });
    const injected = this.#note(step as PlanStep, spec.fault, active);
    if (forMs === null) return injected;
    const after = (ms: number): Micros => active.at + ms * 1_000;
    for (const part of active.parts ?? [])
      this.#due.push({ at: after(part.afterMs), act: () => part.heal() });
    this.#due.push({ at: after(active.healAfterMs ?? forMs), act: () => injected.heal() });
    return injected;
  }

  async operate(command: HandOperator): Promise<Proof> {
    const step = {
      ...parseOptions(handOperatorSchema, command, HINT),
      atMs: this.#elapsedMs(),
      when: null,
    };
    const active = await commandHost(step, this.#rig);
    const noted = this.#note(step, step.operator, active);
    const deadline = this.#rig.now() + ANSWER_WITHIN_US + 1_000 * this.#plan.topology.bootDelayMs;
    await this.#rig.waitFor(() => active.isSettled?.() ?? true, deadline);
    await noted.heal();
    return active.proof();
  }

  async audit(): Promise<CheckResult> {
    try {
      await this.#rig.quiesce();
      return checkDisks(this.#rig);
    } finally {
      await this.#rig.release();
    }
  }

  async finish(converge: "redundant" | "served" = "redundant"): Promise<Verdict> {
    this.#plan = {
      ...this.#plan,
      steps: this.#steps,
      converge: converge === "served" ? "service" : this.#redundantWord(),
    };
    const rig = this.#rig;
    await this.#advance(() => this.#due.length === 0, Number.MAX_SAFE_INTEGER);
    // Silent disk damage cannot be repaired until the host reads the disk again.
    for (const { fault, heal } of this.#healing) if (isSilentOnDisk(fault)) await heal();
    const deadline = rig.now() + patienceUs(this.#plan);
    const convergedAt = await waitForConvergence(rig, this.#plan, deadline);
    const found = { converge: this.#plan.converge, hosts: describeHosts(rig) };
    if (convergedAt === null) rig.report("not-converged", found);
    else rig.report("converged", { ...found, convergedAtUs: convergedAt });
    const mustBeEqual = convergedAt !== null && converge !== "served";
    await recordAudit(rig, { name: "divergence", mustBeEqual });
    await rig.release();
    for (const { heal } of this.#healing) await heal();
    await this.#workload?.finish(rig.now() + finalReadsUs(this.#plan.topology));
    await recordAudit(rig, { name: "divergence-at-end", mustBeEqual });
    await this.#end();
    return this.#judge();
  }

  async close(): Promise<void> {
    if (this.#isEnded) return;
    await this.#end();
    this.#record.close(this.#documentOf({ ...NOTHING_JUDGED, verdict: "unknown" }), {});
  }

  async #end(): Promise<void> {
    this.#isEnded = true;
    this.#rig.report("teardown", {});
    const left = await this.#rig.teardown();
    if (left.length === 0) return;
    throw new HarnessError("LEFTOVERS", `still running: ${left.join("; ")}`, {
      hint: "Stop these processes manually before the next run.",
    });
  }

  #judge(): Verdict {
    writeDocument(join(this.folder, RUN_FILES.plan), this.#plan);
    const { historyPath } = this.#record;
    // Without load there were no clients.
    const lines =
      this.#rig.history ?? (existsSync(historyPath) ? readHistory(historyPath).lines : []);
    const judged = judge(evidenceOf(this.#plan, lines, this.#record.events()));
    const document = this.#documentOf(judged);
    this.#record.close(document, {});
    return { ...document, folder: this.folder };
  }

  #documentOf(judged: ReturnType<typeof judge>): VerdictDocument {
    const head = { ...identityOf(this.#plan), proxy: this.#rig.proxy };
    const replay = SUITE_REPLAY;
    return { ...head, commit: this.#commit, replay, ...judged, broken: null };
  }

  #note(step: PlanStep, name: string, active: ActiveFault): Injected {
    const { target, at } = active;
    const number = this.#steps.push(step);
    const head = { fault: name, target, atInjectUs: at, step: number };
    this.#rig.report("fault", { ...head, state: "injected" });
    let isHealed = false;
    const heal = async (): Promise<void> => {
      if (isHealed) return;
      isHealed = true;
      this.#rig.report("proof", { ...head, ...active.proof() });
      await active.heal();
      this.#rig.report("fault", { ...head, state: "healed" });
    };
    this.#healing.push({ fault: name, heal });
    return { target, at, proof: () => active.proof(), heal };
  }

  #redundantWord(): Plan["converge"] {
    if (!has(this.#rig, "pair")) return "redundant";
    const { quorum, peerLoss } = this.#plan.topology;
    return quorum === "none" && peerLoss === "preferred" ? "pre-elected" : "duplex";
  }

  #elapsedMs(): number {
    return Math.round(this.#rig.now() / 1_000);
  }
}
