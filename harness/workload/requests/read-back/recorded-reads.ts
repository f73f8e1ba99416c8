/** Puts the answers of a request file's final reads into the history, as one operation. */
import { VARYING } from "../../../check/requests/answers.ts";
import { countsOf } from "../../../check/shared/stats.ts";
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
import type { Write } from "../sending/write.ts";
import type { Writer } from "../sending/writer.ts";
import type { ReadBack } from "./final-reads.ts";

export function recordOf(
  done: ReadBack,
  writer: Writer,
  besides: Pick<RecordedReadBack, "exchanges" | "retriedToEnd">,
): RecordedReadBack {
  const reads = done.inquiries.map((inquiry) => {
    const read = { ...done.describe(inquiry), answers: answersOf(done, inquiry) };
    return withoutOwnValues(withTurns(read, writer));
  });
  const refusals = done.refusals.map(({ id }) => String(id));
  return { ...packReads(reads), refusals, readAt: Math.floor(1_000 * done.readAtMs), ...besides };
}

export function recordReadBack(slot: Slot, details: RequestDetails): void {
  const close = (): void => undefined;
  const invoke: SystemSession["invoke"] = (_method, _args, done) =>
    done({ kind: "ok", value: null, details });
  slot.start(readBack("read", "replies"), { isOpen: () => true, invoke, close }, close);
}

/** A read of an overwritten value has answered during the load. Its references are the early ones. */
function withTurns(read: ReadDescription, writer: Writer): ReadDescription {
  const inquiry = writer.turns?.inquiries.find((it) => it.read.name === read.name);
  if (inquiry === undefined) return read;
  const proven = [...read.proof.whole, ...(writer.turns?.baseline.get(inquiry) ?? [])];
  const controls = { ...read.controls, proven, fresh: [], young: [] };
  return { ...read, controls, answers: Object.fromEntries(inquiry.answers) };
}

function answersOf(done: ReadBack, inquiry: Inquiry): ReadDescription["answers"] {
  const { read, habits } = inquiry;
  const { newWrites, refused } = done.references;
  const asked = done.askedOf(inquiry, [...done.writes, ...refused]);
  // An application that has lost a write may give its number to the next.
  const mayReuse = (read.by === "reply" || read.by === "step") && !habits.sharesAddresses;
  const hasAddress = (write: Write): boolean => mayReuse && inquiry.canAsk(write);
  const addressed = [...asked, ...newWrites]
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
 * Blanks the values that only one write has, at paths where that is usual, such as times and keys.
 * No comparison depends on them, and they would be most of the record.
 */
function withoutOwnValues(read: ReadDescription): ReadDescription {
  const { proof, controls, answers, notes } = read;
  const keyOf = ({ path, value }: ReplyValue): string => `${path}\n${value}`;
  const references = [
    ...controls.proven,
    ...controls.fresh,
    ...controls.unwritten,
    ...proof.unwritten,
  ];
  const all = [...references, ...Object.values(answers)];
  const owners = countsOf(all.flatMap(({ values }) => values.map(keyOf)));
  const isOwn = (value: ReplyValue): boolean =>
    (owners.get(keyOf(value)) ?? 0) <= 1 && value.value !== null && !isKept(value);
  const varying = countsOf(
    references.flatMap(({ values }) => [...new Set(values.filter(isOwn).map(({ path }) => path))]),
  );
  const isBlanked = (value: ReplyValue): boolean =>
    isOwn(value) &&
    ((varying.get(value.path) ?? 0) > 1 || notes.restless?.includes(value.path) === true);
  const blanked = (answer: ReadAnswer): ReadAnswer => ({
    ...answer,
    values: answer.values.map((it) => (isBlanked(it) ? { ...it, value: VARYING } : it)),
  });
  return mapAnswers(read, blanked);
}

/** A value that the write has sent is compared as it is. */
function isKept({ value, sent }: ReplyValue): boolean {
  return value !== null && sent?.includes(value) === true;
}
