/**
 * Looks for the writes that one read of a `.http` request file must show after the faults.
 * `searchFor` waits for missing writes, and then finds out with one new write why they are
 * missing. A listing is a read that returns all writes, and may have a size limit.
 */
import { PROGRESS_EVERY_MS } from "../../read-back/read-progress.ts";
import type { Write } from "../sending/application.ts";
import { type Reader, Search } from "../sending/search.ts";
import { showsExpiredLogin } from "../syntax/login.ts";
import type { Read } from "../syntax/request.ts";
import { capacityOf, type Trial } from "./capacity.ts";
import type { ListingWatch } from "./listing-watch.ts";

/** What it means that a write was not found. */
export type Absence =
  /** Nothing suggests another reason. */
  | { readonly kind: "lost" }
  /** The application acknowledges writes that no longer appear. A queue may still hold them. */
  | { readonly kind: "stalled" }
  /** The read could not show the write, even if it is stored. */
  | { readonly kind: "unreadable"; readonly why: string };

export interface ReadBack extends Trial {
  readonly reader: Reader;
  /** How long to wait for a missing write after the last one has appeared. */
  readonly drainMs: number;
  /** The application's count of new logins before the first of the writes. */
  readonly renewalsBefore: number;
  /** Empty if the system can be copied. */
  readonly watches: ReadonlyMap<Read, ListingWatch>;
}

const LOST = { kind: "lost" } as const;
const ADVICE = "ask for a larger page, or read by id";

export async function searchFor(
  search: Search,
  writes: readonly Write[],
  how: ReadBack,
  onRead?: () => void,
): Promise<Absence> {
  const { application, via } = how.reader;
  const isComplete = (): boolean => search.notFound(writes).length === 0;
  await search.look(writes, onRead);
  if (isComplete() && how.read.by !== "listing") return LOST;
  // To a login that has expired, an application may show an empty list.
  const reply = search.last?.reply;
  const mayHaveExpired = search.errors.size === 0 || (reply && showsExpiredLogin(reply));
  if (mayHaveExpired && search.counts.size === 0 && !isComplete())
    await application.renewLogin(via);

  let newWrite = await search.addOne();
  if (isComplete()) return LOST;
  const early = await sizeLimitOf(search, newWrite, how);
  if (early?.isCertain) return { kind: "unreadable", why: early.why };

  const foundBefore = search.counts.size;
  await search.drain(writes, how.drainMs, progressReporter(how));
  if (isComplete()) return LOST;
  // The writes that came late may have filled the listing.
  const hasGrown = search.counts.size > foundBefore;
  if (hasGrown) newWrite = await search.addOne();
  else if (newWrite !== null) await search.look([newWrite]);
  const limit = hasGrown ? await sizeLimitOf(search, newWrite, how) : early;
  const why = limit?.why ?? (await blindnessOf(search, newWrite, how));
  if (why !== undefined) return { kind: "unreadable", why };
  const isStalled =
    newWrite !== null && !search.counts.has(newWrite.id) && !search.errors.has(newWrite.id);
  return isStalled ? { kind: "stalled" } : LOST;
}

function progressReporter({ reader, read, onProgress }: ReadBack) {
  let reportedAt = Number.NEGATIVE_INFINITY;
  return (missing: number, leftMs: number, unreadable: number): void => {
    if (reader.now() < reportedAt + PROGRESS_EVERY_MS) return;
    reportedAt = reader.now();
    const writes = Object.entries({ missing: missing - unreadable, unreadable })
      .filter(([, count]) => count > 0)
      .map(([state, count]) => `${count} ${state} ${count === 1 ? "write" : "writes"}`)
      .join(" and ");
    const where = reader.application.reads.length > 1 ? ` in ${read.name}` : "";
    onProgress(
      `waiting up to ${Math.ceil(leftMs / 1_000)} s for ${writes}${where} (--workload-option drainMs)`,
    );
  };
}

/** Undefined if the listing has room, or the read is no listing. */
async function sizeLimitOf(
  search: Search,
  newWrite: Write | null,
  how: ReadBack,
): Promise<{ readonly why: string; readonly isCertain: boolean } | undefined> {
  const { listing } = search;
  const size = `${listing.rows || listing.counts.size} rows`;
  const full = { why: `the listing has a size limit of ${size}: ${ADVICE}`, isCertain: true };
  if (search.hasDisplaced) return full;
  if (listing.counts.size === 0 || (newWrite !== null && search.counts.has(newWrite.id)))
    return undefined;
  const capacity = await capacityOf(listing, how);
  if (capacity.kind !== "undecided") return capacity.kind === "full" ? full : undefined;
  const why = `the listing ends at ${size}: it has a size limit, or new writes no longer appear (${capacity.why}). Read by id to decide`;
  return { why, isCertain: false };
}

/** Why the read may not see what is stored. Undefined if it does. */
async function blindnessOf(
  search: Search,
  newWrite: Write | null,
  { reader, read, renewalsBefore }: ReadBack,
): Promise<string | undefined> {
  const { application, via } = reader;
  if (search.counts.size === 0)
    return "the read finds nothing, not even a write made after the faults";
  if (application.renewals === renewalsBefore || !newWrite || !search.counts.has(newWrite.id))
    return undefined;
  await application.renewLogin(via);
  const afterLogin = new Search(reader, read);
  await afterLogin.drain([newWrite], reader.lagMs);
  if (afterLogin.counts.has(newWrite.id)) return undefined;
  return "the login expired, and a new login does not see the writes of the one before";
}
