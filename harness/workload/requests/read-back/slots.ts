/**
 * Finds capacity that the faults took for good, such as the connections that a pool has leaked. The
 * probe misses that, since its rate leaves room to spare. An application's slots are the requests
 * that it serves at once without refusing any. They are counted, so no time decides the result.
 */

import { TOO_MANY_REQUESTS } from "../../../check/clients/rate-limit.ts";
import type { EventFields } from "../../../record/event-fields.ts";
import { messageOf } from "../../../support/errors.ts";
import { nextId } from "../ids.ts";
import { firstWrite } from "../proof/first-write.ts";
import type { Reader } from "../sending/reader.ts";
import type { RequestFile } from "../syntax/file.ts";
import type { WithCopy } from "./capacity.ts";

export interface SlotTrial {
  /** The most requests that may be sent at once. */
  readonly clients: number;
  /** How long slots may take to come back, as after a timeout. */
  readonly drainMs: number;
  readonly readyMs: number;
  readonly withCopy: WithCopy;
  readonly onProgress: (line: string) => void;
}

/**
 * The volleys that must succeed in a row. Too many requests can get by if they arrive apart, so the
 * fresh copy has the harder test, and the tested system several attempts.
 */
const ROUNDS = { glance: 5, tested: 20, fresh: 60 } as const;
const ATTEMPTS_MIN = 3;
const PAUSE_MS = 2_000;
/** Above the default size of common connection pools. */
const CLIENTS_MAX = 32;
const COUNT_WITHIN_MS = 30_000;

/** The slots of each file's application without a fault. Null if they cannot be counted. */
const freshSlots = new WeakMap<RequestFile, number | null>();

/** Null if the application refuses nothing, or has no countable limit. */
export async function compareSlots(
  reader: Reader,
  trial: SlotTrial,
): Promise<EventFields["capacity"] | null> {
  const { file } = reader.application;
  const clients = Math.min(trial.clients, CLIENTS_MAX);
  if (clients < 2 || freshSlots.get(file) === null) return null;
  const glance = await countSlots(reader, clients, ROUNDS.glance);
  if (glance === null || glance === clients) return null;
  if (!freshSlots.has(file)) freshSlots.set(file, await countOnCopy(clients, trial));
  const freshOf = (): number => Math.min(clients, freshSlots.get(file) ?? 0);
  const found = await awaitSlots(reader, freshOf(), trial);
  if (found === null) return null;
  // A machine that was busy for a while has spread the copy's requests, and so raised its count.
  if (found.slots < freshOf()) freshSlots.set(file, await countOnCopy(freshOf(), trial));
  return freshOf() === 0 ? null : { ...found, fresh: freshOf() };
}

/** The highest count until `wanted` is reached, or `drainMs` has passed. */
async function awaitSlots(
  reader: Reader,
  wanted: number,
  trial: SlotTrial,
): Promise<Omit<EventFields["capacity"], "fresh"> | null> {
  const began = reader.now();
  let slots = 0;
  for (let attempt = 1; ; attempt += 1) {
    const count = await countSlots(reader, wanted, ROUNDS.tested);
    if (count === null) return null;
    slots = Math.max(slots, count);
    const waitedMs = Math.round(reader.now() - began);
    const isFinal = attempt >= ATTEMPTS_MIN && waitedMs >= trial.drainMs;
    if (slots === wanted || isFinal) return { slots, waitedMs };
    if (attempt === 1)
      trial.onProgress(
        `waiting up to ${trial.drainMs / 1_000} s for lost capacity (--workload-option drainMs)`,
      );
    await reader.pause(PAUSE_MS);
  }
}

async function countOnCopy(clients: number, trial: SlotTrial): Promise<number | null> {
  trial.onProgress("some parallel writes are refused: comparing with a fresh copy");
  try {
    return await trial.withCopy(async (copy) => {
      await firstWrite(copy, trial.readyMs);
      return countSlots(copy, clients, ROUNDS.fresh);
    });
  } catch (error: unknown) {
    trial.onProgress(`the capacity was not compared: ${messageOf(error).split("\n")[0]}`);
    return null;
  }
}

/**
 * Sends volleys of writes, each as large as the number that the last one had served. Null if none
 * is served, or if a timeout or a rate limit says nothing about slots.
 */
async function countSlots(reader: Reader, clients: number, rounds: number): Promise<number | null> {
  const { application, via } = reader;
  const deadline = reader.now() + COUNT_WITHIN_MS;
  let size = clients;
  let cleanRounds = 0;
  while (size > 0 && cleanRounds < rounds) {
    if (reader.isClosed() || reader.now() > deadline) return null;
    const volley = Array.from({ length: size }, () => application.write(via, nextId()));
    const failed = (await Promise.all(volley)).filter(({ failure }) => failure !== null);
    if (failed.some(({ reply }) => reply === null || reply.status === TOO_MANY_REQUESTS))
      return null;
    size -= failed.length;
    cleanRounds = failed.length === 0 ? cleanRounds + 1 : 0;
  }
  return size === 0 ? null : size;
}
