/**
 * An application on a virtual clock, run through the real probe, baseline, recovery and checks.
 * Its workers take requests from one unbounded queue, and never notice that a client has given up.
 */

import { type Plan, planRun } from "../../../chaos/plan/plan.ts";
import { scenarioFrom } from "../../../chaos/plan/scenario.ts";
import { evidenceOfRun } from "../../../chaos/run/judge-run.ts";
import { takeBaseline } from "../../../chaos/run/steps/baseline.ts";
import type { Injection } from "../../../chaos/run/steps/injections.ts";
import { awaitRecovery } from "../../../chaos/run/steps/recovery.ts";
import { checkConvergence } from "../../../chaos/run/verdict/steps.ts";
import { checkRecovery } from "../../../harness/check/recovery/recovery.ts";
import { operationsOf } from "../../../harness/check/shared/operations.ts";
import { composeVerdict } from "../../../harness/check/verdict.ts";
import type { HistoryLine, Micros, RunEvent } from "../../../harness/record/types.ts";
import { type Clock, type Ending, TIMEOUT_MS } from "../../../harness/rig/connection.ts";
import type { Rig, Workload } from "../../../harness/rig/rig.ts";
import { PING } from "../../../harness/workload/clients/http.ts";
import { createRecorder } from "../../../harness/workload/history/recorder.ts";
import { Backlog } from "../../../harness/workload/probe/backlog.ts";
import { chooseRate, rateFor } from "../../../harness/workload/probe/capacity.ts";
import { startProbe } from "../../../harness/workload/probe/probe.ts";
import { forkRandom } from "../../../harness/workload/random/forked-random.ts";

export const DEADLINE_MS = 20_000;
const START_MS = 120_000;
const RATE_MAX = 50;

/** `refuse` loses the queue, as a restart does. `freeze` keeps it, and adds to it. */
export const OUTAGES = ["refuse", "freeze", "error", "every other fails"] as const;

export interface Model {
  readonly seed: number;
  readonly workers: number;
  /** A request occupies a worker for this long, give or take a fifth. */
  readonly workMs: number;
  /** Added to each reply. */
  readonly latencyMs: number;
  /** Until then it replies with errors, except to its first request. */
  readonly warmUpMs: number;
  readonly outage: (typeof OUTAGES)[number];
  /** Infinity: it stays down. */
  readonly outageMs: number;
  /** As `--rate`. */
  readonly rate?: number;
  /** It refuses the requests of each second beyond these. */
  readonly rateLimit?: number;
  /** Of its refusals. Default 503. */
  readonly status?: number;
  /** It logs this line at the fault. */
  readonly logs?: string;
  /** As without `--deadline`. */
  readonly isDeadlineOpen?: boolean;
  /**
   * Its requests contend for a lock. They get it in random order, and each takes this many times as
   * long while over ten are waiting.
   */
  readonly contention?: number;
}

export function virtualClock(): Clock {
  /** The latest first. */
  const timers: { readonly at: Micros; readonly act: () => void }[] = [];
  let now = 0;
  return {
    isReal: false,
    now: () => now,
    after(span, act) {
      const at = now + Math.ceil(span);
      timers.splice(timers.findLastIndex((timer) => timer.at > at) + 1, 0, { at, act });
    },
    async until(condition, deadline) {
      while (!condition()) {
        const next = timers.at(-1);
        if (next === undefined || next.at > deadline) {
          now = Math.max(now, deadline);
          return false;
        }
        timers.pop();
        now = next.at;
        next.act();
      }
      return true;
    },
  };
}

class Application {
  isDown = false;
  longestQueue = 0;
  readonly #model: Model;
  readonly #clock: Clock;
  readonly #random: { below(limit: number): number };
  readonly #queue: ((ending: Ending) => void)[] = [];
  readonly #requestsBySecond = new Map<number, number>();
  #busyWorkers = 0;
  #requests = 0;

  constructor(model: Model, clock: Clock) {
    this.#model = model;
    this.#clock = clock;
    this.#random = forkRandom(model.seed, "work");
  }

  /** As a client sees it, with its timeout. */
  request(done: (ending: Ending) => void): void {
    let isOver = false;
    const end = (ending: Ending): void => {
      if (isOver) return;
      isOver = true;
      done(ending);
    };
    const reply = (ending: Ending): void =>
      this.#clock.after(1_000 * this.#model.latencyMs, () => end(ending));
    this.#clock.after(1_000 * TIMEOUT_MS, () => end({ kind: "info", error: "TIMEOUT" }));
    if (this.#refuses()) reply({ kind: "fail", error: `status ${this.#model.status ?? 503}` });
    else this.longestQueue = Math.max(this.longestQueue, this.#queue.push(reply));
    this.#work();
  }

  setDown(isDown: boolean): void {
    this.isDown = isDown;
    if (isDown && this.#model.outage === "refuse")
      for (const reply of this.#queue.splice(0)) reply({ kind: "info", error: "ECONNRESET" });
    this.#work();
  }

  #refuses(): boolean {
    const { warmUpMs, outage, rateLimit = Infinity } = this.#model;
    const second = Math.floor(this.#clock.now() / 1_000_000);
    const inThisSecond = (this.#requestsBySecond.get(second) ?? 0) + 1;
    this.#requestsBySecond.set(second, inThisSecond);
    this.#requests += 1;
    if (inThisSecond > rateLimit) return true;
    if (!this.isDown) return this.#requests > 1 && this.#clock.now() < 1_000 * warmUpMs;
    return outage === "every other fails" ? this.#requests % 2 === 0 : outage !== "freeze";
  }

  #work(): void {
    const { workers, workMs, outage, contention } = this.#model;
    while (this.#busyWorkers < workers && !(this.isDown && outage === "freeze")) {
      const isContended = contention !== undefined && this.#queue.length > 10;
      const [reply] = this.#queue.splice(
        isContended ? this.#random.below(this.#queue.length) : 0,
        1,
      );
      const takesMs = isContended ? contention * workMs : workMs;
      if (reply === undefined) return;
      this.#busyWorkers += 1;
      this.#clock.after(takesMs * (800 + this.#random.below(400)), () => {
        this.#busyWorkers -= 1;
        reply({ kind: "ok", value: null });
        this.#work();
      });
    }
  }
}

function planOf({ rate, isDeadlineOpen = false }: Model): Plan {
  const steps = [{ atMs: 0, fault: "pause-host", on: "a", forMs: 1_000 }];
  const fields = { system: "etcd", steps, converge: "redundant", calmMs: 1_500 };
  const plan = planRun(scenarioFrom("model", fields), { seed: 1, bed: "local" });
  const workload = { ...plan.workload, choosesRate: rate === undefined };
  return { ...plan, workload, deadlineMs: DEADLINE_MS, isDeadlineOpen };
}

async function startLoad(model: Model, application: Application, clock: Clock) {
  const lines: HistoryLine[] = [];
  const recorder = createRecorder((line) => lines.push(line), clock.now);
  const session = {
    isOpen: () => true,
    invoke: (_method: string, _args: unknown, done: (ending: Ending) => void) =>
      application.request(done),
    close: () => undefined,
  };
  const search = { session, rateMax: RATE_MAX, deadline: 1_000 * START_MS, isClosed: () => false };
  const rate = model.rate ?? (await chooseRate(clock, search));
  const probe = startProbe(clock, {
    seat: {
      recorder,
      dial({ opened }) {
        opened?.();
        return session;
      },
    },
    connections: 1,
    periodUs: 1_000_000 / rate,
    backlog: new Backlog(1_000 * TIMEOUT_MS, clock.now()),
    choose: () => PING,
  });
  const workload: Workload = {
    async phase(name) {
      probe.phase(name);
      recorder.phase(name);
    },
    inFlightWrites: () => recorder.inFlightWrites(),
    probeStatus: () => probe.status(),
    warmUpWithinMs: START_MS,
    slowDown: () => probe.setPeriod(1e6 / rateFor(Math.round(1e6 / probe.status().periodUs))),
    async finish(deadline) {
      probe.stop();
      await clock.until(() => recorder.inFlight() === 0, deadline);
    },
  };
  return { workload, lines, periodUs: () => probe.status().periodUs };
}

/** The fault is healed after a second, and the application needs `outageMs` more. */
export async function runModel(model: Model) {
  const clock = virtualClock();
  const application = new Application(model, clock);
  const plan = planOf(model);
  const events: RunEvent[] = [];
  const report = (what: string, fields: object): void =>
    void events.push({ at: clock.now(), source: "harness", what, ...fields } as RunEvent);
  const members = {
    now: clock.now,
    waitFor: clock.until.bind(clock),
    report,
    events: () => events,
    readLogs: async () => [{ at: fault.atInjectUs, process: "a", text: model.logs ?? "" }],
  };
  const state = { isRedundant: () => true, hosts: () => [], topology: { hosts: [] } };
  const rig = { ...members, ...state } as unknown as Rig;
  const { workload, lines, periodUs } = await startLoad(model, application, clock);
  const onProgress = (): void => undefined;
  await takeBaseline({ rig, load: plan.workload, workload, onProgress }, 0);

  const fault = { fault: "pause-host", target: "a", step: 1, atInjectUs: clock.now() };
  application.setDown(true);
  report("fault", { ...fault, state: "injected" });
  await clock.until(() => false, clock.now() + 1_000_000);
  report("fault", { ...fault, state: "healed" });
  if (Number.isFinite(model.outageMs))
    clock.after(1_000 * model.outageMs, () => application.setDown(false));
  const injections = { all: [{ at: fault.atInjectUs } as Injection], open: () => [] };
  await awaitRecovery({ rig, plan, injections, workload, onProgress });
  await workload.finish(clock.now() + 1_000 * TIMEOUT_MS);

  const evidence = evidenceOfRun(plan, { lines, events });
  const { check, recovery } = checkRecovery(
    { lines, operations: operationsOf(lines), events },
    { convergedAt: evidence.watchedTo, probePeriodUs: periodUs() },
  );
  const checks = [check, checkConvergence(evidence)];
  return {
    verdict: composeVerdict(checks),
    why: checks.map(({ why }) => why).join("; "),
    rate: 1_000_000 / periodUs(),
    faultAtMs: fault.atInjectUs / 1_000,
    downtimeMs: recovery[0]?.measuredMs ?? null,
    longestQueue: application.longestQueue,
  };
}
