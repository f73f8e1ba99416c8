/**
 * Puts the results of a request file's final reads into the history, as key-value operations. Each
 * write gets one `read` of the key `<id>`, which returns the id unless one of the file's reads
 * misses it. If the file's only read is a listing, one `list` stands for all writes.
 */
import {
  DESTROYED,
  FAILING_READ_KEY,
  NEW_WRITE_KEY,
  UNREADABLE,
} from "../../../record/read-back-codes.ts";
import type { ReadDescription, RequestDetails } from "../../../record/request-details.ts";
import type { Ending, SystemSession } from "../../../rig/connection.ts";
import { type Choice, readBack } from "../../history/choice.ts";
import type { Slot } from "../../history/recorder.ts";
import type { Application, Write } from "../sending/application.ts";
import type { Answer, Findings } from "./final-reads.ts";

export interface ReadWrites {
  readonly application: Application;
  readonly acknowledged: readonly Write[];
  readonly open: readonly Write[];
  /** Present if the writes are appends to this key. `ids` are those of all of them. */
  readonly list: { readonly key: string; readonly ids: readonly number[] } | undefined;
}

export function recordFindings(slot: Slot, all: readonly Findings[], writes: ReadWrites): void {
  const { application, acknowledged, open, list } = writes;
  for (const { read, failing } of all) {
    const { error, failedBetween } = failing;
    if (error === undefined) continue;
    const named = all.length > 1 ? withName(read.name, error) : error;
    const ending = { kind: "fail", error: named } as const;
    record(slot, readBack("read", FAILING_READ_KEY), ending, failedBetween && { failedBetween });
  }
  if (all.some(({ isStalled }) => isStalled))
    record(slot, readBack("read", NEW_WRITE_KEY), { kind: "ok", value: null });
  let once: RequestDetails = { reads: describeReads(application) };
  if (list !== undefined && all[0] !== undefined) {
    record(slot, readBack("list", list.key), listEnding(all[0], list.ids, acknowledged), once);
    return;
  }
  for (const write of [...acknowledged, ...open]) {
    const answers = all.flatMap(({ read, answerFor }) => {
      const answer = answerFor(write);
      return answer === undefined ? [] : { name: read.name, ...answer };
    });
    if (answers.length === 0) continue;
    const shown = Object.fromEntries(answers.map(({ name, count }) => [name, count]));
    const ending = readEnding(write, answers, all.length > 1);
    const partlyShown = answers.filter(({ isPartial }) => isPartial).map(({ name }) => name);
    const details = { ...once, shown, ...(partlyShown.length > 0 && { partlyShown }) };
    record(slot, readBack("read", String(write.id)), ending, details);
    once = {};
  }
}

function describeReads(application: Application): ReadDescription[] {
  return application.file.reads.map((read) => {
    const { isEarly, isLeftOut } = application.habitsOf(read);
    const { name, at, by } = read;
    return { name, at, by, ...(isEarly && { isEarly }), ...(isLeftOut && { isLeftOut }) };
  });
}

/** Repeats an id once for each copy of its write, to expose duplicates. */
function listEnding(
  { answerFor }: Findings,
  ids: readonly number[],
  acknowledged: readonly Write[],
): Ending {
  const error = acknowledged.map((write) => answerFor(write)?.error).find(Boolean);
  if (error !== undefined) return { kind: "fail", error };
  const picked = new Map();
  const value = ids.flatMap((id) =>
    Array<string>(answerFor({ id, picked })?.count ?? 0).fill(String(id)),
  );
  return { kind: "ok", value };
}

/** One read that misses an acknowledged write decides, even if another gave no answer. */
function readEnding(
  { id, isOpen }: Write,
  answers: readonly (Answer & { readonly name: string })[],
  isNamed: boolean,
): Ending {
  const isMissed = answers.some(({ count, error }) => count === 0 && error === undefined);
  const failures = answers.filter(({ error }) => error !== undefined);
  const { name = "", error } = failures.find(({ count }) => count === 0) ?? failures[0] ?? {};
  if (error === undefined || (isMissed && !isOpen))
    return { kind: "ok", value: isMissed ? null : String(id) };
  return { kind: "fail", error: isNamed ? withName(name, error) : error };
}

/** An error's code stays at its start. */
function withName(name: string, error: string): string {
  const code = [UNREADABLE, DESTROYED].find((prefix) => error.startsWith(prefix)) ?? "";
  return `${code}${name}: ${error.slice(code.length)}`;
}

/** Adds an operation whose result is already known to the history. */
function record(slot: Slot, choice: Choice, ending: Ending, details?: RequestDetails): void {
  const close = (): void => undefined;
  const invoke: SystemSession["invoke"] = (_method, _args, done) =>
    done(details === undefined ? ending : { ...ending, details });
  slot.start(choice, { isOpen: () => true, invoke, close }, close);
}
