/**
 * The probe is the client that measures downtime. It writes a new key in each slot of a fixed
 * timetable, regardless of earlier results. It is an open loop, because a closed one would stall
 * along with the system that it measures.
 */

import { isRateLimited } from "../../check/clients/rate-limit.ts";
import { type Micros, NOT_SENT } from "../../record/types.ts";
import type { Burst, LoneCommand, ProbeStatus } from "../../rig/client.ts";
import type { Clock, SystemSession } from "../../rig/connection.ts";
import { type AgedQueue, createAgedQueue } from "../aged-queue.ts";
import type { Ending } from "../contract.ts";
import { type Choice, outcomeOf } from "../history/choice.ts";
import { createSlotPool } from "../history/recorder.ts";
import { type Loop, type Seat, startTimetable } from "../pacing/loops.ts";
import type { Backlog } from "./backlog.ts";
import { BurstPacer } from "./burst.ts";
import { Crowd } from "./crowd.ts";
import { type LoneSender, LoneWriter } from "./lone-writer.ts";
import { OpenWrites } from "./open-writes.ts";
import { ReadDelay } from "./read-delay.ts";
import { SteadinessMeter, windowSize } from "./steadiness.ts";

export interface Probe extends Loop {
  /** Keys that may exist, oldest first. Excludes keys whose write is in flight or failed. */
  readonly live: AgedQueue<string>;
  /** Operations that have succeeded. */
  replies(): number;
  status(): ProbeStatus;
  /** `calm` is the baseline before the first fault. It shows how many failures are normal. */
  phase(name: "calm" | "fault"): void;
  /** Starts or stops the clients that write beside the timetable (crowd.ts). */
  crowd(isOn: boolean): void;
  lone(command: LoneCommand): void;
  /** Starts a new timetable. */
  setPeriod(periodUs: number): void;
}

export interface ProbeOptions extends Pick<LoneSender, "aimedAt"> {
  readonly seat: Seat;
  readonly connections: number;
  readonly periodUs: number;
  readonly burst?: Burst | undefined;
  /** Present where a request that times out stays with the system, as an HTTP request does. */
  readonly backlog?: Backlog | undefined;
  /** The most writes that may be open (open-writes.ts). Default: any number. */
  readonly openMax?: number | undefined;
  /** The clients' timeout. Absent if they only ping, since a crowd would then show nothing. */
  readonly crowdTimeoutUs?: Micros | undefined;
  /** The most clients of the crowd. */
  readonly crowdMax?: number | undefined;
  /** The operation of each slot. */
  readonly choose: (slot: number) => Choice;
  /** Called on each wake-up with its lateness. */
  readonly late?: (lateUs: Micros) => void;
  readonly ended?: (ending: Ending) => void;
}

export const PROBE_PERIOD_US = 2_000;
const VALUE_SIZE = 8;

export function probeWrite(prefix: string, slot: number): Choice {
  const value = String(slot % 10 ** VALUE_SIZE).padStart(VALUE_SIZE, "0");
  return { f: "write", key: `${prefix}p${slot}`, value, role: "probe" };
}

/** A stand-in session for the requests that `backlog` holds back, so that they count as failed. */
const HELD_BACK: SystemSession = {
  isOpen: () => true,
  invoke: (_method, _args, done) => done({ kind: "fail", error: NOT_SENT }),
  close: () => undefined,
};

/**
 * A store that the load has filled is right to refuse a write, so that refusal counts as service.
 * The check `recovery` still requires an acknowledged write after each fault.
 */
function isServed(ending: Ending): boolean {
  return ending.kind === "ok" || outcomeOf(ending) === "full";
}

/** The probe sends nothing until one of its connections has opened. */
export function startProbe(clock: Clock, options: ProbeOptions): Probe {
  const { periodUs, backlog, late, ended, crowdTimeoutUs } = options;
  const meter = new SteadinessMeter(periodUs);
  const open = options.openMax === undefined ? null : new OpenWrites(clock, options.openMax);
  const { live, hasOpened, send, close, lone } = openSender(clock, options, open);
  let replies = 0;
  const reads = new ReadDelay();
  const causes = { rateLimited: 0, timedOut: 0 };
  const burst = new BurstPacer(clock, options.burst);
  // Its writes are no probes: they would distort the availability and the latencies.
  const crowd = crowdTimeoutUs
    ? new Crowd(clock, crowdTimeoutUs, (end) => send("load", end), options.crowdMax)
    : null;
  const issue = (): void => {
    if (!hasOpened() || lone.isPaused || open?.skipsSlot() === true) return;
    const sentAt = clock.now();
    const isAdmitted = backlog?.admit(sentAt, meter.periodUs) ?? true;
    const measure = meter.sent(sentAt);
    burst.sent();
    send(isAdmitted ? "probe" : "held back", (ending) => {
      const now = clock.now();
      if (ending.kind === "ok") replies += 1;
      if (isRateLimited(ending)) causes.rateLimited += 1;
      if (ending.kind !== "ok" && ending.error === "TIMEOUT") causes.timedOut += 1;
      measure(isServed(ending), now);
      reads.ended(ending);
      if (isAdmitted) backlog?.ended(ending, sentAt, now);
      if (backlog !== undefined && meter.status(now).isSteady) backlog.clear();
      ended?.(ending);
      if (burst.ended(ending)) issue();
    });
  };
  let stopTimetable = startTimetable(clock, periodUs, issue, late);
  return {
    live,
    replies: () => replies,
    status: () => ({
      ...unlessBehind(meter.status(clock.now()), open),
      ...causes,
      backlogUs: (backlog?.drainUs(meter.periodUs) ?? 0) + reads.us,
      ...(crowd && { crowd: crowd.state() }),
      ...(lone.isPaused && { lone: lone.status() }),
    }),
    phase: (name) => (name === "calm" ? meter.beginBaseline() : meter.endBaseline()),
    crowd(isOn) {
      if (isOn) meter.expectOutage();
      crowd?.[isOn ? "start" : "stop"]();
    },
    lone(command) {
      if (command === "pause") meter.expectOutage();
      lone.take(command);
    },
    setPeriod(newPeriodUs) {
      stopTimetable();
      meter.periodUs = newPeriodUs;
      stopTimetable = startTimetable(clock, newPeriodUs, issue, late);
    },
    stop() {
      burst.stop();
      crowd?.stop();
      stopTimetable();
    },
    close,
  };
}

/** Service is not steady while the probe has to skip slots. */
function unlessBehind(
  status: ReturnType<SteadinessMeter["status"]>,
  open: OpenWrites | null,
): typeof status {
  const { settledTo, periodUs } = status;
  const isBehind = open !== null && settledTo - open.skippedAt < windowSize(periodUs) * periodUs;
  return isBehind ? { ...status, isSteady: false } : status;
}

type Purpose = "probe" | "load" | "held back";

interface Sender extends Pick<Probe, "live" | "close"> {
  readonly hasOpened: () => boolean;
  readonly lone: LoneWriter;
  /** Sends the next operation. */
  readonly send: (as: Purpose, ended: (ending: Ending) => void) => void;
}

function openSender(clock: Clock, options: ProbeOptions, open: OpenWrites | null): Sender {
  const { seat, connections } = options;
  const live = createAgedQueue<string>();
  const slots = createSlotPool(seat.recorder);
  let hasOpened = false;
  let slot = 0;
  let inFlight = 0;
  let endedAt: Micros = 0;
  const opened = (): void => {
    hasOpened = true;
  };
  const sessions = Array.from({ length: connections }, () => seat.dial({ opened }));
  const choose = (): Choice => {
    slot += 1;
    return options.choose(slot - 1);
  };
  const send = (as: Purpose, ended: (ending: Ending) => void, choice = choose()): void => {
    const own = as === "held back" ? HELD_BACK : nextOpen(sessions, slot - 1);
    const session = as === "probe" && own !== null ? (open?.through(own) ?? own) : own;
    inFlight += 1;
    slots.start(as === "load" ? { ...choice, role: as } : choice, session, (ending) => {
      if (choice.f === "write" && ending.kind !== "fail") live.push(choice.key);
      inFlight -= 1;
      endedAt = clock.now();
      ended(ending);
    });
  };
  const lone = new LoneWriter(clock, {
    choose,
    send: (choice, ended) => send("load", ended, choice),
    idleSince: () => (inFlight === 0 ? endedAt : null),
    aimedAt: options.aimedAt,
  });
  const close = (): void => {
    open?.close();
    for (const session of sessions) session.close();
  };
  return { live, hasOpened: () => hasOpened, send, close, lone };
}

function nextOpen(sessions: readonly SystemSession[], turn: number): SystemSession | null {
  for (let step = 0; step < sessions.length; step += 1) {
    const session = sessions[(turn + step) % sessions.length];
    if (session?.isOpen() === true) return session;
  }
  return null;
}
