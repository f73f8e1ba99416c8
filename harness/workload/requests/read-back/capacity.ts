/**
 * Decides whether a listing, a read that returns all writes, has reached a size limit.
 * missing-writes.ts asks when a new write does not show in it. A size limit and a hung worker look
 * the same, so the same number of writes goes to a fresh copy of the system that no fault has hit.
 */
import { messageOf } from "../../../support/errors.ts";
import { firstWrite } from "../proof/proof.ts";
import type { Write } from "../sending/application.ts";
import { entriesIn, type Listing, nextId } from "../sending/ids.ts";
import { inParallel, RETRY_MS, type Reader, Search } from "../sending/search.ts";
import type { Read } from "../syntax/request.ts";

/** Lends a reader of a fresh copy of the system. Rejects if no copy can be started. */
export type WithCopy = <Result>(use: (copy: Reader) => Promise<Result>) => Promise<Result>;

export type Capacity =
  | { readonly kind: "has-room" | "full" }
  | { readonly kind: "undecided"; readonly why: string };

/** The entries that a listing has shown without a fault, and whether that was its limit. */
const measured = new WeakMap<Read, { readonly entries: number; readonly isLimit: boolean }>();

/** Writes beyond the listing's size, so that an occasional dropped write does not decide. */
const EXTRA_WRITES = 10;

export interface Trial {
  readonly read: Read;
  readonly withCopy: WithCopy;
  readonly readyMs: number;
  readonly onProgress: (line: string) => void;
}

export async function capacityOf(listing: Listing, trial: Trial): Promise<Capacity> {
  const entries = entriesIn(listing);
  let known = measured.get(trial.read);
  if (known === undefined || (known.entries <= entries && !known.isLimit)) {
    trial.onProgress(
      "a new write is not listed: testing the read on a fresh copy, without a fault",
    );
    try {
      const shown = await trial.withCopy((copy) => fill(copy, listing, trial));
      known = { entries: shown, isLimit: shown <= entries };
    } catch (error: unknown) {
      return { kind: "undecided", why: messageOf(error).split("\n")[0] ?? "" };
    }
    measured.set(trial.read, known);
  }
  return { kind: known.entries > entries ? "has-room" : "full" };
}

/** Writes more than the listing holds, and returns the entries that the copy then shows. */
async function fill(copy: Reader, listing: Listing, trial: Trial): Promise<number> {
  const { search, writes } = await writeAndRead(copy, listing.counts.size + EXTRA_WRITES, trial);
  // The copy has no duplicates, which would otherwise make the other listing seem the longer.
  return search.notFound(writes).length === 0
    ? Math.max(entriesIn(search.listing), entriesIn(listing) + 1)
    : entriesIn(search.listing);
}

/**
 * Stores `wanted` writes in a fresh copy, and looks for them.
 * @throws Error if the copy does not take them, or its read fails
 */
export async function writeAndRead(
  copy: Reader,
  wanted: number,
  trial: Trial,
): Promise<{ readonly search: Search; readonly writes: readonly Write[] }> {
  const { application, via, lagMs } = copy;
  const writes: Write[] = [(await firstWrite(copy, trial.readyMs)) ?? []].flat();
  let acknowledgedAt = copy.now();
  let hasGivenUp = false;
  const mayGoOn = (): boolean => !copy.isClosed() && copy.now() <= acknowledgedAt + trial.readyMs;
  await inParallel(Array.from({ length: wanted }), async () => {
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
  });
  if (writes.length < wanted) throw new Error(`a fresh copy took only ${writes.length} writes`);
  const search = new Search(copy, trial.read);
  await search.drain(writes, lagMs);
  const [error] = search.errors.values();
  if (error !== undefined || copy.isClosed()) throw new Error(`on a fresh copy: ${error}`);
  return { search, writes };
}
