/**
 * The `Cluster` that `startCluster` returns to a user's test suite. The suite starts the load,
 * injects faults and calls `finish`, which applies the same checks as a scenario run. Each method
 * delegates to a `ScriptedSession` and its rig, the harness's handle on the cluster.
 */

import { resolve } from "node:path";
import * as v from "valibot";
import { commitOf, factsOfMachine } from "../../../harness/record/origin.ts";
import { revisionOf } from "../../../harness/record/project.ts";
import { SUITE_REPLAY } from "../../../harness/record/suite-replay.ts";
import type { StartContext } from "../../../harness/rig/definition.ts";
import { type SavedDisk, saveDisks } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { duration } from "../../../harness/support/input/quantities.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { vmsInTopology } from "../../../harness/vm/vm-view.ts";
import { faultsOf } from "../../faults/custom.ts";
import { isSilentOnDisk } from "../../faults/registry.ts";
import { parseOptions } from "../../plan/problems.ts";
import { handFaultSchemaOf, handOperatorSchema, nameOfStep } from "../../plan/steps.ts";
import { bedStarter } from "../beds.ts";
import { checkDisks } from "../compare-disks.ts";
import { openRunRecord } from "../run-record.ts";
import { ScriptedSession } from "../scripted-session.ts";
import { stepOf } from "../steps/by-hand.ts";
import { describeHosts, isServed } from "../steps/converge.ts";
import { writeBack } from "../steps/guest-up.ts";
import { patienceUs } from "../steps/spans.ts";
import type { Cluster, ClusterDriver, Host } from "./contract.ts";
import { loadsOf } from "./loads.ts";
import { type ClusterOptions, OUT_VARIABLE, planOf } from "./options.ts";

const HINT = "See docs/reference/suites.md.";
const STATE = v.picklist(["redundant", "served"]);
const SPAN = duration({ max: 365 * 86_400_000, fractions: true });

const WAIT_MS = 20_000;
/**
 * Timeout for an operator command. It allows for a VM boot, but not the guest's boot delay. Unit:
 * microseconds.
 */
const ANSWER_WITHIN_US = 10_000_000;
type Env = Readonly<Record<string, string | undefined>>;

/** As `startCluster`. `env` locates Toxiproxy and is passed to the processes. */
export async function openCluster(
  options: ClusterOptions,
  env: Env,
  startApplication?: StartContext["startApplication"],
): Promise<ClusterDriver> {
  const plan = planOf(options);
  const faults = faultsOf(plan.topology, options.faults);
  const root = packageRoot();
  const record = openRunRecord({
    root: resolve(options.out ?? env[OUT_VARIABLE] ?? ".faultline"),
    startedAt: new Date(),
    plan,
    environment: { ...factsOfMachine(), project: revisionOf({ cwd: process.cwd(), env }) },
  });
  const { hostCommand, onProgress = () => undefined } = options;
  const run = { runDir: record.folder, scenario: plan.scenario, plan, onProgress };
  const start = bedStarter(plan.bed, { env, hostCommand, mayBreakDisks: true, startApplication });
  const rig = await start(plan.topology, run);
  const origin = { commit: commitOf(root), replay: SUITE_REPLAY, checkers: options.checkers };
  const session = new ScriptedSession(rig, { plan, record, faults, onProgress, ...origin });
  const clients = rig.clients?.() ?? [];
  try {
    await session.untilRedundant();
    await writeBack(session);
    session.hasOwnClients = true;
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
): Omit<ClusterDriver, "clients"> {
  const { rig, injections } = session;
  const hostsOf = (vm?: string): readonly Host[] => rig.hosts(vm) as readonly Host[];
  return {
    folder: session.record.folder,
    hosts: () => hostsOf(),
    vms: () =>
      vmsInTopology(rig.topology).map((vm) => {
        return { vm, hosts: hostsOf(vm), clients: rig.clients?.(vm) ?? [] };
      }),
    events: () => rig.events(),
    now: () => rig.now(),
    ...loadsOf(session, options),
    async run(ms) {
      await injections.until(rig.now() + parseOptions(SPAN, ms, HINT) * 1_000);
    },
    waitFor: (what, within = WAIT_MS) => waitFor(session, what, within),
    async inject(fault) {
      const fields = parseOptions(handFaultSchemaOf(injections.faults), fault, HINT);
      const step = stepOf(fields, session.elapsedMs());
      const isTimed = fault.forMs !== undefined;
      const injection = await injections.inject(step, { images, isTimed });
      const { target, at } = injection;
      const proof = () => injections.proofOf(injection);
      return { target, at, proof, heal: () => injections.heal(injection) };
    },
    async operate(command) {
      const fields = parseOptions(handOperatorSchema, command, HINT);
      const sent = await injections.inject({ ...fields, atMs: session.elapsedMs(), when: null });
      const deadline = rig.now() + ANSWER_WITHIN_US + 1_000 * session.plan.topology.bootDelayMs;
      await injections.waitFor(() => sent.active.isSettled?.() ?? true, deadline);
      // A move between the sites first ships its backlog.
      const isOver = (): boolean => sent.active.proof().isInProgress !== true;
      if (!isOver()) await injections.waitFor(isOver, rig.now() + patienceUs(session.plan));
      await injections.heal(sent);
      return sent.active.proof();
    },
    audit: () => checkDisks(rig),
    recover: (converge = "redundant") => recover(session, converge),
    recordCalls: async (figures, periods) => rig.report("own-calls", { figures, periods }),
    async finish(converge = "redundant") {
      await recover(session, converge);
      return { ...(await session.judge(converge)), folder: session.record.folder };
    },
    close: () => session.abandon(),
  };
}

async function recover(session: ScriptedSession, converge: "redundant" | "served"): Promise<void> {
  const { injections } = session;
  parseOptions(STATE, converge, HINT);
  await injections.untilHealed();
  // Silent disk damage cannot be repaired until the heal makes the host read its disk again.
  for (const injection of injections.all) {
    if (isSilentOnDisk(nameOfStep(injection.step))) await injections.heal(injection);
  }
  await session.recover(converge);
}

async function waitFor(
  { rig, injections, record }: ScriptedSession,
  what: Parameters<Cluster["waitFor"]>[0],
  within: number | string,
): Promise<void> {
  const withinMs = parseOptions(SPAN, within, HINT);
  const isSo = { redundant: () => rig.isRedundant(), served: () => isServed(rig) };
  const condition = typeof what === "function" ? what : isSo[parseOptions(STATE, what, HINT)];
  if (await injections.waitFor(condition, rig.now() + withinMs * 1_000)) return;
  const wanted = typeof what === "function" ? "in the awaited state" : what;
  const message = `not ${wanted} within ${withinMs} ms: ${describeHosts(rig)}`;
  const states = rig.hosts().map(({ host, derived }) => `${JSON.stringify(derived)} for ${host}`);
  const seen = typeof what === "function" ? `In hosts(), derived is ${states.join(", ")}. ` : "";
  const hint = `${seen}Read the hosts' logs in ${record.folder}.`;
  throw new HarnessError("NO_CONVERGENCE", message, { hint });
}
