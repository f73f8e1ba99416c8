/**
 * Decides whether an application has stopped serving a read of a `.http` request file, after
 * the read-back. The probe only writes, so it misses an application that takes writes
 * again but can no longer read them, as after one corrupt file among many.
 */
import { counted } from "../../../check/shared/wording.ts";
import { UNREADABLE } from "../../../record/read-back-codes.ts";
import type { RequestDetails } from "../../../record/request-details.ts";
import { messageOf } from "../../../support/errors.ts";
import type { Write } from "../sending/application.ts";
import { Search } from "../sending/search.ts";
import { writeAndRead } from "./capacity.ts";
import type { ReadBack } from "./missing-writes.ts";

export interface FailingRead {
  /** For the history's read of `FAILING_READ_KEY`. */
  readonly error?: string;
  /** When a listing began to fail. The checker compares that with the faults. */
  readonly failedBetween?: RequestDetails["failedBetween"];
  /** The ids of writes that the application fails to read, although it reads a newer one. */
  readonly destroyed?: ReadonlySet<number>;
}

/**
 * Empty if the read works, or if writes fail too: the probe has then measured the outage.
 *
 * @param search has waited `drainMs` for the writes
 */
export async function failingReadOf(
  search: Search,
  writes: readonly Write[],
  how: ReadBack,
): Promise<FailingRead> {
  const { reader, read, drainMs } = how;
  const suspects = search.unserved(writes);
  if (suspects.length === 0 || reader.isClosed()) return {};
  const again = new Search(reader, read);
  const newWrite = await again.addOne();
  if (newWrite === null) return {};
  await again.look(suspects);
  const unserved = again.unserved(suspects);
  if (unserved.length === 0 || reader.isClosed()) return {};
  const isListing = read.by === "listing";
  // A read without any reply may only be slow.
  if (
    !isListing &&
    again.counts.has(newWrite.id) &&
    unserved.every(({ id }) => again.rejected.has(id))
  )
    return { destroyed: new Set(unserved.map(({ id }) => id)) };
  const acknowledged = unserved.filter(({ isOpen }) => !isOpen);
  const [first] = acknowledged;
  if (first === undefined) return {};
  const error = JSON.stringify(again.errors.get(first.id));
  const seen = `writes succeed, but the read of ${counted(acknowledged.length, "acknowledged write")} still fails after ${drainMs / 1_000} s (--workload-option drainMs): ${error}`;
  if (!isListing) return { error: `${seen}. It worked before the faults` };

  // A listing may also fail because the load has made it too long.
  const failedBetween = how.watches.get(read)?.failedBetween;
  if (failedBetween !== undefined) return { error: `${UNREADABLE}${seen}`, failedBetween };
  how.onProgress("the read keeps failing: testing it on a fresh copy, without a fault");
  try {
    await how.withCopy((copy) => writeAndRead(copy, reader.application.writesSent, how));
    return { error: `${seen}. It works on a fresh copy with as many writes` };
  } catch (failure: unknown) {
    const [why] = messageOf(failure).split("\n");
    return {
      error: `${UNREADABLE}${seen}. The listing may have grown too long (${why}). Read by id to decide`,
    };
  }
}
