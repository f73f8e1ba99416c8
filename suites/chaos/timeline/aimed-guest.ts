/** The real aimer, probe pause and flush tap around a modelled guest, in virtual time. */
import { withFailovers } from "../../../chaos/plan/failovers.ts";
import { isFaultStep } from "../../../chaos/plan/steps.ts";
import { Aimer } from "../../../chaos/run/steps/aim/aim.ts";
import type { SeriesRun } from "../../../chaos/run/steps/series.ts";
import { asRunEvent } from "../../../harness/record/events.ts";
import type { RunEvent } from "../../../harness/record/types.ts";
import { LoneWriter } from "../../../harness/workload/probe/lone-writer.ts";
import type { FlushWatch } from "../../../node/core/machine/flush-watch.ts";
import { BLOCK_SIZE } from "../../../node/core/units.ts";
import { FlushTap } from "../../../node/native/flush-tap.ts";
import { shortPlan } from "../slow/scenario-text.ts";
import { virtualClock } from "./model-application.ts";

/** A number computes for that many ms. A name commits, with the write's id unless it ends in `-`. */
export type WriteStep = number | "reply" | "fail" | (string & {});

export interface ModelGuest {
  readonly write: readonly WriteStep[];
  /** Replaces `write` after the first crash. */
  readonly laterWrite?: readonly WriteStep[];
  /** The period of a timer's commits. */
  readonly idleMs?: number;
  readonly seed?: number;
  readonly step?: object;
  readonly canWatch?: boolean;
  /** What spoils the first hold. */
  readonly mishap?: "no redundancy" | "expiry";
}

const FLUSH_US = 1_000;
const POLL_US = 500;
const CROWD_PERIOD_US = 700_000;

/** `crashes` has, for each aimed step, the last durable commit of a write, or `random`. */
export async function aimAt(guest: ModelGuest, failovers: number) {
  const step = { atMs: 0, fault: "kill-host", on: "active", ...guest.step };
  const plan = withFailovers({ ...shortPlan({ steps: [step] }), seed: guest.seed ?? 1 }, failovers);
  const { clock, events, state, report, tap, write } = startGuest(guest);
  let nextId = 1_000_000;
  const crashes: string[] = [];
  const aimedAt: unknown[] = [];
  const mishap = () => (crashes.length === 0 ? guest.mishap : undefined);
  const lone = new LoneWriter(clock, {
    choose: () => ({ f: "write", key: "", value: String(++nextId), role: "probe" }),
    send: ({ value }, ended) => write(value as string, ended),
    idleSince: () => (state.inFlight === 0 ? 0 : null),
    aimedAt: ({ value }) => aimedAt.push(value),
  });
  const crowd = { isOn: false };
  repeat(clock, POLL_US, () => undefined);
  repeat(clock, CROWD_PERIOD_US, () => crowd.isOn && write("other", () => undefined));
  const rig = {
    topology: { hosts: ["a", "b"] },
    now: () => clock.now(),
    events: () => events,
    report,
    hosts: () => [{ host: "a", runs: true }],
    resolve: (word: string) => (word === "active" ? "a" : "b"),
    isRedundant: () => mishap() !== "no redundancy",
    alive: () => true,
    async watchFlushes(_host: string, watch: FlushWatch | null) {
      tap.watch(watch);
      return guest.canWatch ?? true;
    },
  };
  const workload = {
    probeStatus: () => ({ crowd: crowd.isOn ? "full" : "off", lone: lone.status() }),
    lone: lone.take.bind(lone),
    crowd(isOn: boolean) {
      crowd.isOn = isOn;
    },
  };
  const injections = {
    waitFor: clock.until.bind(clock),
    until: (at: number) => clock.until(() => false, at),
  };
  const aimer = new Aimer({ rig, plan, injections, workload } as unknown as SeriesRun);
  for (const [index, planned] of plan.steps.entries()) {
    if (!isFaultStep(planned) || planned.isAimed !== true) continue;
    const isHeld = await aimer.hold(planned, index + 1);
    if (mishap() === "expiry") report("flush-hold-expired", {});
    crashes.push(isHeld ? state.durable : "random");
    if (isHeld) aimer.finish(clock.now());
    await injections.until(clock.now() + 3_000_000);
    state.steps = guest.laterWrite ?? guest.write;
  }
  const isLeftRunning = !lone.isPaused && !crowd.isOn && state.inFlight === 0;
  return { crashes, events, isLeftRunning, aimedAt, texts: state.texts };
}

function repeat(clock: ReturnType<typeof virtualClock>, periodUs: number, act: () => unknown) {
  clock.after(periodUs, () => {
    act();
    repeat(clock, periodUs, act);
  });
}

function startGuest(guest: ModelGuest) {
  const clock = virtualClock();
  const events: RunEvent[] = [];
  const state = {
    durable: "nothing",
    written: "nothing",
    inFlight: 0,
    texts: [] as string[],
    steps: guest.write,
  };
  const report = (what: string, fields: object): void =>
    void events.push(asRunEvent({ at: clock.now(), source: "host a", what, ...fields }));
  const disk = {
    size: 0,
    read: () => undefined,
    write(_offset: number, bytes: Uint8Array, done: () => void) {
      const [name = ""] = Buffer.from(bytes).toString().split(" ");
      if (name !== "idle") state.written = name;
      done();
    },
    flush(done: () => void) {
      state.durable = state.written;
      clock.after(FLUSH_US, done);
    },
  };
  const tap = new FlushTap(disk, report);
  const commit = (text: string, done: () => void): void =>
    tap.write(BLOCK_SIZE * (state.texts.push(text) - 1), Buffer.from(text), () => tap.flush(done));
  const write = (id: string, ended: (ending: { kind: "ok" | "info" }) => void, index = 0): void => {
    const next = (): void => write(id, ended, index + 1);
    const step = state.steps[index];
    if (index === 0) {
      state.inFlight += 1;
      state.written = "nothing";
      state.durable = "nothing";
    }
    if (typeof step === "number") clock.after(1_000 * step, next);
    else if (step === "reply" || step === "fail") {
      state.inFlight -= 1;
      ended({ kind: step === "reply" ? "ok" : "info" });
      next();
    } else if (step !== undefined) commit(step.endsWith("-") ? step : `${step} ${id}`, next);
  };
  if (guest.idleMs !== undefined)
    repeat(clock, 1_000 * guest.idleMs, () => commit("idle", () => undefined));
  return { clock, events, state, report, tap, write };
}
