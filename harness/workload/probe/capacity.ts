/**
 * Chooses a rate of requests that an application sustains with room to spare. It measures the
 * throughput of 1, 2, 4 and more clients that each wait for their reply, so it builds no backlog.
 * These requests come before the warm-up, and are not part of the history.
 */

import { isRateLimited } from "../../check/clients/rate-limit.ts";
import type { Micros } from "../../record/types.ts";
import type { Clock, SystemSession } from "../../rig/connection.ts";

/**
 * At half its capacity, an application clears an outage's backlog in as long as the outage took.
 */
const SPARE_FACTOR = 2;
/** A slower probe could miss a failover. */
const RATE_MIN = 1;
/** The lowest value of `--rate`. Under an emulator, a request of many statements takes seconds. */
const EMULATED_RATE_MIN = 0.1;
/** Above ten, rates are multiples of five, so that runs on one machine tend to agree. */
const ROUNDED = { above: 10, to: 5 } as const;
/** A trial lasts this long, and until each client has had two replies. */
const TRIAL = { us: 250_000, requestsPerClient: 2 } as const;
const CLIENTS_MAX = 64;
/** If doubling the clients raises throughput by less than this factor, they only queue. */
const GAIN_MIN = 1.25;
/** One trial without a gain may be chance, such as a cache that was still cold. */
const FLAT_TRIALS = 2;

export interface RateSearch {
  /** Each `ping` sends one request. */
  readonly session: SystemSession;
  /** Requests a second. */
  readonly rateMax: number;
  readonly clientsMax?: number;
  /** Until then, an application that serves nothing may still be warming up. */
  readonly deadline: Micros;
  readonly isClosed: () => boolean;
}

/**
 * Returns requests a second. If nothing was served it returns the maximum, and the baseline phase
 * then reports the failure.
 */
export async function chooseRate(clock: Clock, search: RateSearch): Promise<number> {
  const { rateMax, clientsMax = CLIENTS_MAX, deadline, isClosed } = search;
  let best = await throughputOf(1, clock, search);
  while (best === 0) {
    if (clock.now() >= deadline || (await clock.until(isClosed, clock.now() + TRIAL.us)))
      return rateMax;
    best = await throughputOf(1, clock, search);
  }
  let flatTrials = 0;
  for (let clients = 2; clients <= clientsMax && flatTrials < FLAT_TRIALS; clients *= 2) {
    if (best >= SPARE_FACTOR * rateMax) break;
    const throughput = await throughputOf(clients, clock, search);
    flatTrials = throughput < GAIN_MIN * best ? flatTrials + 1 : 0;
    best = Math.max(best, throughput);
  }
  return best >= SPARE_FACTOR * rateMax ? rateMax : Math.min(rateMax, rateFor(best));
}

/**
 * Warms an application under an emulator until it gets no faster, and returns the requests a second
 * that it then serves. One client does that, since the load opens no more writes than it needs
 * (open-writes.ts).
 */
export async function warmUp(clock: Clock, search: RateSearch): Promise<number> {
  const { deadline, isClosed } = search;
  let best = 0;
  let flat: number[] = [];
  while (flat.length < FLAT_TRIALS && clock.now() < deadline && !isClosed()) {
    const throughput = await throughputOf(1, clock, search, 1);
    if (throughput === 0) await clock.until(isClosed, clock.now() + TRIAL.us);
    flat = throughput < GAIN_MIN * best ? [...flat, throughput] : [];
    best = Math.max(best, throughput);
  }
  return flat.length === 0 ? best : Math.max(...flat);
}

/** The writes that must be open at once to sustain `rate`, if one client reaches `throughput`. */
export function openWritesFor(rate: number, throughput: number): number {
  return Math.min(CLIENTS_MAX, Math.ceil((SPARE_FACTOR * rate) / throughput));
}

/** The rate for an application that serves at most `throughput` requests a second. */
export function rateFor(throughput: number, isEmulated = false): number {
  const rate = throughput / SPARE_FACTOR;
  if (isEmulated && rate < RATE_MIN) return Math.max(EMULATED_RATE_MIN, Math.floor(10 * rate) / 10);
  const step = rate > ROUNDED.above ? ROUNDED.to : 1;
  return Math.max(RATE_MIN, step * Math.floor(rate / step));
}

/** For a probe whose rate has turned out to be too high. */
export function slowerPeriodUs(periodUs: number, isEmulated = false): number {
  const tenths = Math.round(10_000_000 / periodUs);
  return 1_000_000 / rateFor(tenths / 10, isEmulated);
}

/** Requests served a second. A client stops at its first failure, so none is flooded with errors. */
async function throughputOf(
  clients: number,
  clock: Clock,
  search: RateSearch,
  requestsMin: number = TRIAL.requestsPerClient,
): Promise<number> {
  const { session, rateMax, isClosed } = search;
  const began = clock.now();
  const enough = (SPARE_FACTOR * rateMax * TRIAL.us) / 1_000_000;
  let served = 0;
  let limited = 0;
  let running = clients;
  let endedAt = began;
  const send = (count: number): void =>
    session.invoke("ping", [], (ending) => {
      const { kind } = ending;
      if (isRateLimited(ending)) limited += 1;
      endedAt = clock.now();
      if (kind === "ok") served += 1;
      const isOver = served >= enough || endedAt - began >= TRIAL.us;
      const isDone = kind !== "ok" || isClosed() || (isOver && count >= requestsMin);
      if (isDone) running -= 1;
      else send(count + 1);
    });
  for (let client = 0; client < clients; client += 1) send(1);
  // Each request ends by its timeout.
  await clock.until(() => running === 0, Number.POSITIVE_INFINITY);
  // An application that enforces a limit has started, so there is nothing to wait for.
  if (served === 0 && limited > 0) return RATE_MIN;
  // A few quick replies before a refusal, as from a rate limit, show no capacity beyond themselves.
  const spanUs = served >= enough ? endedAt - began : Math.max(TRIAL.us, endedAt - began);
  return (1_000_000 * served) / Math.max(1, spanUs);
}
