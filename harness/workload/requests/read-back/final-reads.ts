/**
 * Asks every read of a `.http` request file for the writes, after the faults. Each read must show
 * the acknowledged writes, and any open write that another read shows. An open write is one that
 * got no acknowledgement. The reads run side by side, so they share the wait for queues.
 */
import { DESTROYED, UNREADABLE } from "../../../record/read-back-codes.ts";
import { readProgress } from "../../read-back/read-progress.ts";
import { learnWhetherEarly } from "../proof/proof.ts";
import type { Write } from "../sending/application.ts";
import { IN_FLIGHT, Search, writeOne } from "../sending/search.ts";
import type { Read } from "../syntax/request.ts";
import { render } from "../syntax/variables.ts";
import { type FailingRead, failingReadOf } from "./failing-reads.ts";
import { type Absence, type ReadBack, searchFor } from "./missing-writes.ts";

/** What one read says of one write. */
export interface Answer {
  /** See `shown` in harness/record/request-details.ts. */
  readonly count: number | null;
  /** The read has a part of this open write. `count` is then 0. */
  readonly isPartial?: true;
  /** For the history. Present if `count` is null, or if the write is destroyed. */
  readonly error?: string;
}

/** What one read has shown. */
export interface Findings {
  readonly read: Read;
  readonly failing: FailingRead;
  /** It misses a write that was made after the faults too. */
  readonly isStalled: boolean;
  /** Undefined if the read needs a reply that this open write did not get. */
  readonly answerFor: (write: Write) => Answer | undefined;
}

interface Inquiry {
  readonly read: Read;
  readonly search: Search;
  /** The open writes that this read can be asked for. */
  readonly open: readonly Write[];
  /** The writes that it must show. Undefined before the first search. */
  required?: readonly Write[];
  absence?: Absence;
}

type Setting = Omit<ReadBack, "read">;

/** Even the slowest of many reads gets this many requests at a time. */
const LANES_MIN = 2;

export async function readAll(
  acknowledged: readonly Write[],
  open: readonly Write[],
  how: Setting,
): Promise<readonly Findings[]> {
  const { reader } = how;
  const { reads } = reader.application;
  const lanes = Math.max(LANES_MIN, Math.floor(IN_FLIGHT / reads.length));
  const inquiries = reads.map((read): Inquiry => {
    const search = new Search(reader, read, lanes, open);
    return { read, search, open: open.filter((write) => search.canAsk(write)) };
  });
  const forEach = <Result>(ask: (inquiry: Inquiry) => Promise<Result>) =>
    Promise.all(inquiries.map(ask));
  const retried = acknowledged.filter(({ isRetried }) => isRetried);
  const isCompared = reads.length > 1 && open.length > 0;
  if (isCompared || retried.length > 0) {
    // In a queue, a new write comes after the parts and second copies of the others.
    const last = await writeOne(reader);
    if (last !== null) await forEach(({ search }) => search.drain([last], reader.lagMs));
  }
  // The proof's cut write may have been in a queue when the proof looked for it.
  await forEach(({ read }) => learnWhetherEarly(reader, read));
  const byId = reads.filter(({ by }) => by !== "listing").length;
  const onRead = readProgress(byId * acknowledged.length, () => reader.now(), how.onProgress);
  const searchAgain = async (inquiry: Inquiry): Promise<boolean> => {
    const { read, search } = inquiry;
    const required = [...acknowledged, ...begunWrites(inquiry, inquiries, how)];
    const known = new Set(inquiry.required);
    const isFirst = inquiry.required === undefined;
    inquiry.required = required;
    if (!isFirst && search.notFound(required).every((write) => known.has(write))) return false;
    search.expectMore();
    inquiry.absence = await searchFor(
      search,
      required,
      { ...how, read },
      isFirst ? onRead : undefined,
    );
    return true;
  };
  // While one read waits for its queue, another may get a part of an open write.
  for (let isSettled = false; !isSettled && !reader.isClosed(); ) {
    await forEach(({ search, open: own }) => search.awaitAnswers(own));
    const searched = await forEach(searchAgain);
    isSettled = !isCompared || !searched.includes(true);
  }
  await askAgainForHalfDone(inquiries);
  await forEach(({ search, open: own }) => search.countAgain([...retried, ...own]));
  const used = inquiries.filter((inquiry) => !leaveOutIfFull(inquiry, how));
  return Promise.all(used.map((inquiry) => findingsOf(inquiry, how)));
}

async function findingsOf(inquiry: Inquiry, how: Setting): Promise<Findings> {
  const { read, search, required = [] } = inquiry;
  const failing = await failingReadOf(search, required, { ...how, read });
  const isStalled = inquiry.absence?.kind === "stalled";
  return { read, failing, isStalled, answerFor: answersOf(inquiry, failing, how) };
}

/** During the wait for the missing parts, the application may have removed the others instead. */
async function askAgainForHalfDone(inquiries: readonly Inquiry[]): Promise<void> {
  const missing = new Set(
    inquiries.flatMap(({ search, required = [] }) => search.notFound(required)),
  );
  await Promise.all(
    inquiries.map(({ search, open }) =>
      search.askAnew(open.filter((write) => missing.has(write) && search.counts.has(write.id))),
    ),
  );
}

/** An optional listing with a size limit would have failed a longer proof. */
function leaveOutIfFull({ read, search, absence }: Inquiry, how: Setting): boolean {
  if (!read.isOptional || !search.hasDisplaced || absence?.kind !== "unreadable") return false;
  how.reader.application.habitsOf(read).isLeftOut = true;
  how.onProgress(`warning: ${read.at}: ${absence.why}. ${read.name} is left out`);
  return true;
}

/** The open writes that another read shows, or this one in part. */
function begunWrites(own: Inquiry, all: readonly Inquiry[], how: Setting): readonly Write[] {
  const { application } = how.reader;
  const others = all.filter((other) => other !== own && !application.habitsOf(other.read).isEarly);
  const isShown = (id: number): boolean => others.some(({ search }) => search.counts.has(id));
  return own.open.filter(({ id }) => isShown(id) || (all.length > 1 && own.search.partial.has(id)));
}

function answersOf(
  { read, search, absence, required = [] }: Inquiry,
  { destroyed }: FailingRead,
  { reader }: Setting,
): Findings["answerFor"] {
  const { rowsPerWrite, hasFixedRows } = reader.application.habitsOf(read);
  const isUndisturbed = ({ isOpen, isRetried }: Write): boolean => !isOpen && !isRetried;
  const keepsFixedRows =
    hasFixedRows === true &&
    required.filter(isUndisturbed).every(({ id }) => (search.counts.get(id) ?? 0) <= rowsPerWrite);
  // If no other write has a row too many, one more is a part of a second copy.
  const round = keepsFixedRows ? Math.ceil : Math.floor;
  const shared = sharedAddresses(read, required);
  return (write) => {
    const { id, doubt, isOpen } = write;
    if (isOpen && !search.canAsk(write)) return undefined;
    if (shared.has(id)) return { count: null, error: `${UNREADABLE}${SHARED_ADDRESS}` };
    const rows = search.counts.get(id);
    if (rows !== undefined) return { count: Math.max(1, round(rows / rowsPerWrite)) };
    const ownDoubt = read.by === "reply" ? doubt : undefined;
    const why = absence?.kind === "unreadable" ? absence.why : ownDoubt;
    const error = search.errors.get(id) ?? (why && `${UNREADABLE}${why}`);
    if (destroyed?.has(id)) return { count: 0, error: `${DESTROYED}${error}` };
    if (error !== undefined) return { count: null, error };
    return search.partial.has(id) ? { count: 0, isPartial: true } : { count: 0 };
  };
}

const SHARED_ADDRESS =
  "a later write got the same address and has the same bytes. Put {{id}} into the file's name";

/** An application that has lost a file may give its number to the next, which looks the same. */
function sharedAddresses(read: Read, writes: readonly Write[]): ReadonlySet<number> {
  const shared = new Set<number>();
  if (read.content === undefined || read.content.some(({ from }) => from === "id")) return shared;
  const key = read.parts.filter(({ from }) => from === "id" || from === "write");
  const owners = new Map<string, number>();
  for (const { id, picked } of writes) {
    const address = render(key, id, picked);
    const earlier = owners.get(address);
    if (earlier !== undefined) shared.add(earlier);
    owners.set(address, id);
  }
  return shared;
}
