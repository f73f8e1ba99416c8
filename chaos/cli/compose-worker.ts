/**
 * The entry point of the controller: the container that drives the cluster in a run with
 * `--bed compose`. The `faultline` process outside Docker calls it by RPC over stdin and stdout
 * (chaos/run/compose/protocol.ts). It exits when stdin closes.
 */

import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { STATE, volumeOf } from "../../harness/bed/compose/layout.ts";
import { packFiles } from "../../harness/bed/compose/packed-files.ts";
import { connectRpc } from "../../harness/bed/compose/rpc.ts";
import { pause } from "../../harness/bed/process/deadline.ts";
import { faultsOf } from "../../harness/check/shared/events.ts";
import { loadGuest } from "../../harness/guests/registry.ts";
import { factsOfMachine } from "../../harness/record/origin.ts";
import type { Address } from "../../harness/rig/connection.ts";
import type { Rig } from "../../harness/rig/rig.ts";
import { addSecretPattern, onSecret } from "../../harness/support/secrets.ts";
import { serveRelay } from "../../harness/workload/clients/service-relay.ts";
import { loadWorkload } from "../../harness/workload/registry.ts";
import { SENT_INPUTS_VARIABLE } from "../../harness/workload/requests/syntax/inputs.ts";
import { invariant } from "../../node/core/invariant.ts";
import { bedStarter } from "../run/beds.ts";
import { withApplicationErrors } from "../run/compose/application-logs.ts";
import { EarlyProofs } from "../run/compose/early-proofs.ts";
import { entranceOf } from "../run/compose/kept-project.ts";
import type { CallerCalls, WorkerCalls } from "../run/compose/protocol.ts";
import { servingHostOf, workerServices } from "../run/compose/services.ts";
import { type KeptProject, type LeftBehind, runScenario } from "../run/run.ts";
import { openCluster } from "../run/suite/cluster.ts";
import type { ClusterDriver, Injected } from "../run/suite/contract.ts";
import {
  type PointJob,
  type PointResult,
  runPoint,
} from "../uses/distance/measurement/run-point.ts";

const RUN_FOLDER = join(STATE, "runs", "latest");
const UPDATE_EVERY_MS = 20;
/** In memory, and outside the record, since it may hold secrets. */
const SENT_INPUTS = "/tmp/requests.json";
const CONNECT_WITHIN_MS = 1_000;

const { env } = process;
/** The argument names a guest that is a compose service. */
const service = await loadGuest(process.argv[2], "/");
/** A service's disks are too large to send, and may hold its secrets. */
const recordedDisks = service === undefined ? ["a", "b", "q1", "q2"] : [];
const interruption = new AbortController();
const { signal } = interruption;
const onProgress: CallerCalls["progress"] = (...told) => void caller.progress(...told);
const faults: Injected[] = [];
let cluster: ClusterDriver | null = null;
let running: Rig | null = null;
let earlyProofs: EarlyProofs | null = null;
let servedAtMs = 0;
let eventsSent = 0;
let wait = { isOver: false };

/**
 * Pushes the cluster's state to the caller, which replies whether its `waitFor` condition holds.
 */
async function update(of: ClusterDriver): Promise<void> {
  const asked = wait;
  const newEvents = of.events().slice(eventsSent);
  eventsSent += newEvents.length;
  const proofs = faults.map((fault) => fault.proof());
  const holds = await caller.update({
    now: of.now(),
    hosts: of.hosts(),
    vms: of.vms(),
    newEvents,
    proofs,
  });
  asked.isOver ||= holds;
}

/** Runs a call on the open cluster. The caller gets the new state before the call's result. */
async function withCluster<Result>(act: (open: ClusterDriver) => Promise<Result>): Promise<Result> {
  const open = cluster;
  invariant(open !== null, "a cluster is opened before it is used");
  try {
    return await act(open);
  } finally {
    await update(open);
  }
}

async function startApplication(rig: Rig): Promise<void> {
  running = rig;
  const application = await caller.startApplication();
  servedAtMs = rig.now() / 1_000;
  if (application !== null) rig.report("application", application);
  const service = await caller.receiver();
  if (service !== undefined) rig.report("write-receiver", { service });
}

/** Lets the clients run commands in the services of a compose file. */
function offerServices(): void {
  if (service === undefined) return;
  serveRelay((nativeHost) => workerServices(caller, running, nativeHost));
}

function accepts({ address: host, port }: Address): Promise<boolean> {
  const socket = connect({ host, port, family: 4, signal: AbortSignal.timeout(CONNECT_WITHIN_MS) });
  return once(socket, "connect")
    .then(Boolean, () => false)
    .finally(() => socket.destroy());
}

const calls: WorkerCalls<PointJob, PointResult> = {
  async run(plan, { commit, replay, maySendNatively, isKept }) {
    offerServices();
    const setup = { isNative: false };
    const onSend = (): void => {
      setup.isNative = true;
    };
    const loadOfGuest = maySendNatively ? { ...plan.workload.spec, onSend } : undefined;
    const startBed = bedStarter("compose", { env, startApplication, loadOfGuest });
    const isSetupInDoubt = (): boolean =>
      setup.isNative &&
      !running?.events().some(({ what }) => what === "no-baseline" || what === "fault");
    const keep = async (rig: Rig | KeptProject, { verdict }: LeftBehind): Promise<void> => {
      // The caller may have to start such a run again.
      if ("guide" in rig || isSetupInDoubt()) return;
      await rig.release();
      await caller.keep({ verdict, entrance: entranceOf(rig) });
    };
    const beforeLoad = async (rig: Rig): Promise<void> => {
      if (service === undefined) return;
      earlyProofs = new EarlyProofs(rig, plan, signal);
      await caller.beforeLoad({ host: servingHostOf(rig) ?? "", tookMs: servedAtMs });
    };
    const outcome = await runScenario(plan, {
      beforeLoad,
      startBed: async (spec, run) =>
        withApplicationErrors(await startBed(spec, run), () => caller.readErrors()),
      runRoot: STATE,
      startedAt: new Date(),
      commit,
      environment: factsOfMachine(),
      replayOf: () => replay,
      onProgress,
      signal,
      ...(isKept && { keep }),
    });
    return { ...outcome, isSetupInDoubt: isSetupInDoubt() };
  },
  measure(job) {
    const context = { env, signal, onProgress, startApplication };
    return runPoint(job, RUN_FOLDER, context, (result) => void caller.answer(result));
  },
  async open(options) {
    offerServices();
    const open = await openCluster({ ...options, out: STATE, onProgress }, env, startApplication);
    cluster = open;
    void (async () => {
      for (; ; await pause(UPDATE_EVERY_MS)) await update(open);
    })();
    return open.clients;
  },
  call: (method, args) =>
    withCluster((open) => Reflect.apply(open[method], open, args) as Promise<unknown>),
  waitFor(what, withinMs) {
    wait = { isOver: false };
    const condition = what === "caller" ? () => wait.isOver : what;
    return withCluster((open) => open.waitFor(condition, withinMs ?? undefined));
  },
  inject: (fault) =>
    withCluster(async (open) => {
      const injected = await open.inject(fault);
      return { id: faults.push(injected) - 1, target: injected.target, at: injected.at };
    }),
  heal: (id) => withCluster(async () => faults[id]?.heal()),
  addSecrets(patterns) {
    for (const pattern of patterns) addSecretPattern(pattern);
  },
  async loadRequests(workload, inputs) {
    if (inputs !== null) {
      writeFileSync(SENT_INPUTS, JSON.stringify(inputs), { mode: 0o600 });
      // The clients' process inherits it.
      env[SENT_INPUTS_VARIABLE] = SENT_INPUTS;
    }
    await loadWorkload(workload, "/");
  },
  prove(load) {
    invariant(earlyProofs !== null, "a proof is sent only to a guest that is up");
    return earlyProofs.prove(load);
  },
  accepts,
  reportStart: (start) => running?.report("started", start),
  reportExit(exit, lines) {
    const isJob = exit.status === 0 && exit.isCrash !== true;
    if (isJob && faultsOf(running?.events() ?? []).length === 0) return;
    for (const line of lines) running?.report("log", { process: exit.process, line });
    running?.report("exit", exit);
  },
  interrupt: () => interruption.abort(),
  record: () => [
    ...(existsSync(RUN_FOLDER) ? packFiles(RUN_FOLDER, "") : []),
    ...recordedDisks.flatMap((name) => packFiles(volumeOf(name), "disks/")),
  ],
};

const caller = connectRpc<CallerCalls, typeof calls>(calls, process.stdin, process.stdout);
onSecret((pattern) => void caller.addSecret(pattern));
process.stdin.on("end", () => process.exit(0));
