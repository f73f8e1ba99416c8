/** Puts the answers of a request file's final reads into the history, without the user's other data. */
import {
  CONTAINER,
  isServed,
  TIME_MASK,
  VARYING,
  wholeOf,
} from "../../../check/requests/answers.ts";
import { Comparison } from "../../../check/requests/comparison.ts";
import { isIgnored, stepOfTable } from "../../../check/requests/tables.ts";
import { countsOf } from "../../../check/shared/stats.ts";
import { coverageOfRead } from "../../../check/writes/coverage.ts";
import { mapAnswers, packReads } from "../../../record/packed-reads.ts";
import type {
  ReadAnswer,
  ReadDescription,
  RecordedReadBack,
  ReplyValue,
  RequestDetails,
} from "../../../record/request-details.ts";
import type { SystemSession } from "../../../rig/connection.ts";
import { readBack } from "../../history/choice.ts";
import type { Slot } from "../../history/recorder.ts";
import type { Inquiry } from "../sending/inquiry.ts";
import { lineOf } from "../sending/quotes.ts";
import type { Reader } from "../sending/reader.ts";
import type { Write } from "../sending/write.ts";
import type { Writer } from "../sending/writer.ts";
import type { ReadBack } from "./final-reads.ts";

/** One step of a JSON path that names a key. */
const KEY = /\.[\w-]+(?![\w(-])|\["(?:[^"\\]|\\.)*"\]/g;

export function recordOf(
  done: ReadBack,
  writer: Writer,
  reader: Reader,
): Omit<RecordedReadBack, "exchanges" | "totals"> {
  const readings = done.writes.flatMap((write) => done.readings.of(write));
  const reads = done.inquiries.map((inquiry) => {
    const sightings = writer.turns?.sightingsOf(inquiry.read);
    const read = {
      ...done.describe(inquiry),
      answers: answersOf(done, inquiry),
      ...(sightings && { sightings }),
    };
    const latest = sightings && new Comparison(read);
    const differing = readings
      .filter((it) => (it.read.source ?? it.read).name === read.name)
      .flatMap(({ damage, read: { table } }) =>
        damage.map(({ path }) =>
          table === undefined ? path : stepOfTable(table) + path.slice("$[*]".length),
        ),
      )
      .concat(
        sightings?.flatMap(
          ({ answer }) => latest?.findingOf(answer).damage.map(({ path }) => path) ?? [],
        ) ?? [],
      );
    return withoutKeys(withoutTexts(withoutOwnValues(read), new Set(differing)), differing);
  });
  const { writes } = reader.application.file;
  return {
    ...packReads(reads),
    write: writes.map((request) => ({ request: lineOf(request, reader), at: request.at })),
    ownWrites: done.ownWrites.map((write) => ({
      id: `${write.id}`,
      ...done.progressOf(write),
      at: Math.floor(1_000 * (write.atMs ?? done.readAtMs)),
    })),
    retriedToEnd: writer.retriedToEnd.map(({ id }) => `${id}`),
    readAt: Math.floor(1_000 * done.readAtMs),
  };
}

export function recordReadBack(slot: Slot, details: RequestDetails): void {
  const close = (): void => undefined;
  const invoke: SystemSession["invoke"] = (_method, _args, done) =>
    done({ kind: "ok", value: null, details });
  slot.start(readBack("read", "replies"), { isOpen: () => true, invoke, close }, close);
}

function answersOf(done: ReadBack, inquiry: Inquiry): ReadDescription["answers"] {
  const { read, habits } = inquiry;
  const asked = done.askedOf(inquiry);
  // An application that has lost a write may give its number to the next.
  const mayReuse = (read.by === "reply" || read.by === "step") && !habits.sharesAddresses;
  const hasAddress = (write: Write): boolean => mayReuse && inquiry.canAsk(write);
  const addressed = [...asked, ...done.tests.newWrites]
    .filter(hasAddress)
    .sort((left, right) => left.id - right.id);
  const owners = new Map(addressed.map((write) => [inquiry.addressOf(write), write.id]));
  const entries = asked.flatMap((write) => {
    const isReused = hasAddress(write) && owners.get(inquiry.addressOf(write)) !== write.id;
    return inquiry
      .answersFor([write])
      .map((it) => [write.id, isReused ? { ...it, isReused } : it] as const);
  });
  return Object.fromEntries(entries);
}

/**
 * Blanks the values that only one write has, at paths that vary in the proof, such as keys. No
 * comparison depends on them, and they would be most of the record.
 */
function withoutOwnValues(read: ReadDescription): ReadDescription {
  const { proof, notes } = read;
  const keyOf = ({ path, value }: ReplyValue): string => `${path}\n${value}`;
  const pathsIn = (references: readonly ReadAnswer[]): readonly string[] => {
    const owners = countsOf(references.flatMap(({ values }) => values.map(keyOf)));
    const own = references.flatMap(({ values }) => [
      ...new Set(values.filter((it) => owners.get(keyOf(it)) === 1).map(({ path }) => path)),
    ]);
    return [...countsOf(own)].flatMap(([path, count]) =>
      count === references.length && count > 1 ? path : [],
    );
  };
  const varying = new Set([...proof.stages.slice(1).flatMap(pathsIn), ...(notes.restless ?? [])]);
  const whole = wholeOf(read);
  const holders = countsOf(whole.flatMap(({ values }) => values.map(keyOf)));
  const isBlanked = (it: ReplyValue): boolean =>
    varying.has(it.path) && hasText(it) && (holders.get(keyOf(it)) ?? -1) < whole.length;
  return mapAnswers(read, (answer) => ({
    ...answer,
    values: answer.values.map((it) => (isBlanked(it) ? { ...it, value: VARYING } : it)),
  }));
}

/** Whether it is a text of the application's, and none that the write has sent. */
function hasText({ value, sent = [] }: ReplyValue): boolean {
  return value !== null && ![CONTAINER, VARYING, TIME_MASK, ...sent].includes(value);
}

/** Numbers each distinct text, except at the paths where some write differs. */
function withoutTexts(read: ReadDescription, differing: ReadonlySet<string>): ReadDescription {
  const numbers = new Map<string | null, string>();
  const numbered = (it: ReplyValue): ReplyValue => {
    if (!hasText(it) || differing.has(it.path)) return it;
    const value = numbers.get(it.value) ?? `#${numbers.size + 1}`;
    numbers.set(it.value, value);
    return { ...it, value };
  };
  const references = new Set([...read.proof.stages.flat(), ...read.controls.unwritten]);
  return mapAnswers(read, (answer) => {
    const { error: _error, found: _found, ...outline } = answer;
    // The reply for an absent or a cut write may break an `@expect`, and yet be right.
    const isUsual = references.has(answer) || (isServed(answer) && answer.isUndone);
    return { ...(isUsual ? outline : answer), values: answer.values.map(numbered) };
  });
}

/** An object's keys may be data, such as names. Numbers them, except in paths that the result names. */
function withoutKeys(read: ReadDescription, differing: readonly string[]): ReadDescription {
  if (read.by === "rows") return read;
  const { restless = [], growing = [], passing = [] } = read.notes;
  const { varying, ignored } = coverageOfRead(read, [new Comparison(read)], [], undefined);
  const named = [...new Set([differing, varying, ignored, restless, growing, passing].flat())];
  const steps = new Map<string, string>();
  const numbered = (key: string, offset: number, path: string): string => {
    const outer = path.slice(0, offset) + key;
    const isNamed = (): boolean => named.some((name) => isIgnored(name, [outer]));
    const step = steps.get(outer) ?? (isNamed() ? key : `["#${steps.size + 1}"]`);
    steps.set(outer, step);
    return step;
  };
  return mapAnswers(read, (answer) => ({
    ...answer,
    values: answer.values.map((it) =>
      it.path.startsWith("$") ? { ...it, path: it.path.replace(KEY, numbered) } : it,
    ),
  }));
}
