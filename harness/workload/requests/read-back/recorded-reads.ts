/**
 * Puts the answers of a request file's final reads into the history. Each write gets one `read` of
 * the key `<id>`, or if the file's only read is a listing, one `list` stands for all. Checkers use
 * the `answers` in their details. Their values only summarize those, for other tools.
 */
import {
  type Answers,
  FinalReads,
  isMiss,
  isThere,
  isUnanswered,
  type Reading,
} from "../../../check/requests/readings.ts";
import { UNREADABLE } from "../../../record/read-back-codes.ts";
import type { ReadAnswer, RequestDetails } from "../../../record/request-details.ts";
import type { Ending, SystemSession } from "../../../rig/connection.ts";
import { type Choice, readBack } from "../../history/choice.ts";
import type { Slot } from "../../history/recorder.ts";
import type { Write } from "../sending/application.ts";
import type { Examples } from "./examples.ts";
import type { ReadBack } from "./final-reads.ts";

interface Besides {
  /** Present if the writes are appends to that key. */
  readonly listKey: string | undefined;
  readonly exchanges: Examples;
  readonly hasEndedLogin: boolean;
}

export function recordAnswers(
  slot: Slot,
  done: ReadBack,
  writes: readonly Write[],
  { listKey, exchanges, hasEndedLogin }: Besides,
): void {
  const reads = done.inquiries.map((inquiry) => done.describe(inquiry));
  const once = {
    reads,
    ...(Object.keys(exchanges).length > 0 && { exchanges }),
    ...(hasEndedLogin && { hasEndedLogin }),
  };
  const answers = answersOf(done);
  const finalReads = new FinalReads(reads, answers);
  const all = writes.map(({ id, isOpen }) => {
    const sending = { isAcknowledged: !isOpen, isRetried: false };
    return { id: String(id), isOpen, readings: finalReads.readingsOf(String(id), sending) };
  });
  const asked = all.filter(({ readings }) => readings.length > 0);
  if (listKey !== undefined || asked.length === 0) {
    const failure = failureIn(asked.flatMap(({ isOpen, readings }) => (isOpen ? [] : readings)));
    const value = asked.flatMap(({ id, readings }) =>
      Array<string>(shownIn(readings[0]) ?? 0).fill(id),
    );
    const details = { ...once, answers: Object.fromEntries(answers) };
    record(slot, readBack("list", listKey ?? "writes"), failure ?? { kind: "ok", value }, details);
    return;
  }
  for (const [index, { id, readings }] of asked.entries()) {
    const shown = Object.fromEntries(readings.map((it) => [it.read.name, shownIn(it)]));
    const partlyShown = readings.flatMap((it) => (it.showing === "part" ? it.read.name : []));
    const missed = readings.some(isMiss) ? ({ kind: "ok", value: null } as const) : undefined;
    record(slot, readBack("read", id), missed ?? failureIn(readings) ?? { kind: "ok", value: id }, {
      ...(index === 0 && once),
      answers: { [id]: answers.get(id) ?? {} },
      shown,
      ...(partlyShown.length > 0 && { partlyShown }),
    });
  }
}

function answersOf(done: ReadBack): ReadonlyMap<string, Answers> {
  const answers = new Map<string, Record<string, ReadAnswer>>();
  for (const inquiry of done.inquiries) {
    const { read, habits } = inquiry;
    // An application that has lost a write may give its number to the next.
    const asked = done.askedOf(inquiry).toSorted((left, right) => left.id - right.id);
    const mayReuse = (read.by === "reply" || read.by === "step") && !habits.sharesAddresses;
    const addressed = mayReuse
      ? [...asked, ...done.newWrites].filter((write) => inquiry.canAsk(write))
      : [];
    const owners = new Map(addressed.map((write) => [inquiry.addressOf(write), write]));
    for (const write of asked) {
      const answer = inquiry.answers.get(write.id);
      if (answer === undefined) continue;
      const owner =
        addressed.length > 0 && inquiry.canAsk(write)
          ? owners.get(inquiry.addressOf(write))
          : write;
      const isReused = owner !== write && answer.count === 0;
      const own = answers.get(String(write.id)) ?? {};
      own[read.name] = isReused ? { ...answer, isReused } : answer;
      answers.set(String(write.id), own);
    }
  }
  return answers;
}

function shownIn(reading: Reading | undefined): number | null {
  if (reading === undefined || isUnanswered(reading)) return null;
  if (!isThere(reading)) return 0;
  return Math.max(1, (reading.read.by === "listing" ? reading.copies : reading.answer?.count) ?? 1);
}

function failureIn(readings: readonly Reading[]): Ending | undefined {
  const { showing, error } = readings.find(isUnanswered) ?? {};
  if (showing === undefined) return undefined;
  return { kind: "fail", error: `${showing === "unreadable" ? UNREADABLE : ""}${error}` };
}

/** Adds an operation whose result is already known to the history. */
function record(slot: Slot, choice: Choice, ending: Ending, details: RequestDetails): void {
  const close = (): void => undefined;
  const invoke: SystemSession["invoke"] = (_method, _args, done) => done({ ...ending, details });
  slot.start(choice, { isOpen: () => true, invoke, close }, close);
}
