/**
 * Tries a listing, a read that returns all writes, on a fresh copy of the system that no fault has
 * hit. After the faults, a size limit looks like a hung worker, and a listing that has grown too
 * long like one that is broken. The copy tells them apart.
 */
import pMap from "p-map";
import type { ReadNotes } from "../../../record/request-details.ts";
import { messageOf } from "../../../support/errors.ts";
import { nextId } from "../ids.ts";
import { firstWrite } from "../proof/first-write.ts";
import { awaitShown } from "../sending/drain.ts";
import { entriesIn, Inquiry } from "../sending/inquiry.ts";
import { IN_FLIGHT, RETRY_MS, type Reader } from "../sending/reader.ts";
import type { Write } from "../sending/write.ts";
import type { Read } from "../syntax/request.ts";

/** Lends a reader of a fresh copy of the system. Rejects if no copy can be started. */
export type WithCopy = <Result>(use: (copy: Reader) => Promise<Result>) => Promise<Result>;

export interface Trial {
  readonly withCopy: WithCopy;
  readonly readyMs: number;
  readonly onProgress: (line: string) => void;
}

/** The entries that a listing has shown without a fault, and whether that was its limit. */
const measured = new WeakMap<Read, { readonly entries: number; readonly isLimit: boolean }>();

/** Writes beyond the listing's size, so that an occasional dropped write does not decide. */
const EXTRA_WRITES = 10;

/** @param writes how many to send. Default: a few more than the listing shows */
export async function tryOnCopy(
  { read, listing }: Inquiry,
  writes: number | undefined,
  trial: Trial,
): Promise<NonNullable<ReadNotes["onCopy"]>> {
  const known = measured.get(read);
  const listed = entriesIn(listing);
  if (writes === undefined && known !== undefined && (known.isLimit || known.entries > listed))
    return { entries: known.entries };
  trial.onProgress(`testing ${read.name} on a fresh copy, without a fault`);
  try {
    const wanted = writes ?? listing.counts.size + EXTRA_WRITES;
    const { entries, isWhole } = await trial.withCopy((copy) => fill(copy, read, wanted, trial));
    // The copy has no duplicates, which would otherwise make the other listing seem the longer.
    const reached = isWhole ? Math.max(entries, listed + 1) : entries;
    measured.set(read, { entries: reached, isLimit: reached <= listed });
    return { entries: reached };
  } catch (error: unknown) {
    return { error: messageOf(error).split("\n")[0] ?? "" };
  }
}

/** @throws Error if the copy does not take the writes, or its read fails */
async function fill(
  copy: Reader,
  read: Read,
  wanted: number,
  { readyMs }: Trial,
): Promise<{ readonly entries: number; readonly isWhole: boolean }> {
  const { application, via } = copy;
  const writes: Write[] = [(await firstWrite(copy, readyMs)) ?? []].flat();
  let acknowledgedAt = copy.now();
  const mayGoOn = (): boolean => !copy.isClosed() && copy.now() <= acknowledgedAt + readyMs;
  let hasGivenUp = false;
  const writeOne = async (): Promise<void> => {
    if (hasGivenUp) return;
    do {
      const write = await application.write(via, nextId());
      if (write.failure === null) {
        writes.push(write);
        acknowledgedAt = copy.now();
        return;
      }
      await copy.pause(RETRY_MS);
    } while (mayGoOn());
    hasGivenUp = true;
  };
  await pMap(Array.from({ length: wanted }), writeOne, { concurrency: IN_FLIGHT });
  if (writes.length < wanted) throw new Error(`a fresh copy took only ${writes.length} writes`);
  const inquiry = new Inquiry(copy, read);
  await awaitShown({ reader: copy, inquiries: [inquiry] }, writes);
  const { error } = inquiry.answersFor(writes).find((answer) => answer.error) ?? {};
  if (error !== undefined || copy.isClosed()) throw new Error(`on a fresh copy: ${error}`);
  const isWhole = writes.every((write) => inquiry.shows(write));
  return { entries: entriesIn(inquiry.listing), isWhole };
}
