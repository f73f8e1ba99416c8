/** Generates the history of a request file, with the truth about what the application stored. */
import { asRunEvent } from "../../../../harness/record/events.ts";
import type { ReadDescription } from "../../../../harness/record/request-details.ts";
import type { HistoryLine, RunEvent } from "../../../../harness/record/types.ts";
import { forkRandom, type Random } from "../../../../harness/workload/random/forked-random.ts";

interface Attempt {
  readonly from: number;
  readonly to: number;
  readonly end: "ok" | "fail" | "info";
}

export interface Stored {
  readonly id: string;
  readonly attempts: readonly Attempt[];
  /** For each read, when each copy of the write reached its store. */
  readonly deliveredAt: Readonly<Record<string, readonly number[]>>;
}

interface Setting {
  readonly reads: readonly (Pick<ReadDescription, "name" | "at" | "by"> & {
    readonly mentions: number;
  })[];
  readonly faults: readonly number[];
  readonly readAt: number;
  readonly retries: boolean;
  readonly bug: "none" | "half-done" | "no-key" | "slow-queue";
}

export interface Run extends Setting {
  readonly writes: readonly Stored[];
  readonly lines: readonly HistoryLine[];
  readonly events: readonly RunEvent[];
}

const PERIOD = 10;
/** About six writes are open at a time. */
const DURATION_MAX = 12 * PERIOD;

export function generate(seed: number, size: { faults: number; writes: number }): Run {
  const random = forkRandom(seed, "requests");
  const length = size.writes * PERIOD;
  const reads = Array.from({ length: 1 + random.below(4) }, (_, index) => ({
    name: `read-${index}`,
    at: `a.http:${index}`,
    by: pick(random, ["id", "id", "listing", "reply"] as const),
    mentions: 1 + random.below(3),
  }));
  // Faults come at odd times and all else at even ones. The first write ends before any fault.
  const step = 2 * Math.floor(length / size.faults / 2);
  const faults = Array.from(
    { length: size.faults },
    (_, index) => DURATION_MAX + 21 + index * step,
  );
  const setting: Setting = {
    reads,
    faults,
    readAt: length + 100 * DURATION_MAX,
    retries: random.below(2) === 0,
    bug: pick(random, ["none", "half-done", "no-key", "slow-queue"] as const),
  };
  const writes = Array.from({ length: size.writes }, (_, index) => store(index, setting, random));
  const events = faults.map((at) => {
    const fields = { state: "injected", fault: "kill", target: "a", atInjectUs: at };
    return asRunEvent({ at, source: "harness", what: "fault", ...fields });
  });
  return { ...setting, writes, events, lines: linesOf(writes, setting) };
}

function pick<Item>(random: Random, items: readonly Item[]): Item {
  return items[random.below(items.length)] as Item;
}

function store(index: number, setting: Setting, random: Random): Stored {
  const { reads, faults, retries, bug, readAt } = setting;
  const attempts: Attempt[] = [];
  const deliveredAt: Record<string, number[]> = Object.fromEntries(
    reads.map((it) => [it.name, []]),
  );
  let isKnown = false;
  for (let from = index * PERIOD; attempts.length < 4; ) {
    const to = from + 2 + 2 * random.below(DURATION_MAX / 2);
    const isHit = faults.some((at) => from <= at && at < to);
    const end = isHit ? pick(random, ["info", "info", "fail", "ok"] as const) : "ok";
    attempts.push({ from, to, end });
    const arrives = end === "ok" || (end === "info" && random.below(3) > 0);
    for (const { name } of arrives && (!isKnown || bug === "no-key") ? reads : []) {
      if (end === "info" && bug === "half-done" && random.below(4) === 0) continue;
      const isStuck = isHit && bug === "slow-queue" && random.below(8) === 0;
      deliveredAt[name]?.push(isStuck ? readAt + 1 : to + random.below(10 * DURATION_MAX));
    }
    isKnown ||= arrives;
    if (end === "ok" || !retries || attempts[0]?.end === "fail") break;
    from = to + 2 * random.below(PERIOD);
  }
  return { id: String(1_000 + index), attempts, deliveredAt };
}

function linesOf(writes: readonly Stored[], { reads, readAt }: Setting): readonly HistoryLine[] {
  const lines: object[] = [];
  const add = (invoke: object, end: object): void => {
    const common = { op: lines.length, process: lines.length };
    lines.push({ type: "invoke", ...common, ...invoke }, { ...common, ...end });
  };
  const isList = reads.length === 1 && reads[0]?.by === "listing";
  for (const { id, attempts } of writes)
    for (const [index, { from, to, end }] of attempts.entries()) {
      const call = isList ? { f: "append", key: "writes" } : { f: "write", key: id };
      const role = index === 0 ? { role: "probe" } : { role: "load", isRetry: true };
      add(
        { at: from, value: id, ...call, ...role },
        { at: to, type: end, value: null, error: "TIMEOUT" },
      );
    }
  const copies = ({ deliveredAt }: Stored, name: string): number =>
    (deliveredAt[name] ?? []).filter((at) => at <= readAt).length;
  let once: object = { reads };
  const readBack = (f: string, key: string, value: unknown, details: object): void => {
    const end = { at: readAt, type: "ok", value, details: { ...once, ...details } };
    add({ at: readAt, f, key, role: "readback" }, end);
    once = {};
  };
  const listed = () => writes.flatMap((it) => Array<string>(copies(it, "read-0")).fill(it.id));
  if (isList) readBack("list", "writes", listed(), {});
  for (const write of isList ? [] : writes) {
    const ends = write.attempts.map(({ end }) => end);
    const asked = reads.filter(({ by }) => by !== "reply" || ends.includes("ok"));
    if (ends[0] === "fail" || asked.length === 0) continue;
    const shown = asked.map(
      ({ name, by, mentions }) =>
        [name, copies(write, name) * (by === "listing" ? 1 : mentions)] as const,
    );
    const value = shown.every(([, count]) => count > 0) ? write.id : null;
    readBack("read", write.id, value, { shown: Object.fromEntries(shown) });
  }
  return lines as HistoryLine[];
}
