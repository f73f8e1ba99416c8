/**
 * Runs the proof of a request file in a live cluster. Other clients write there too, so it takes
 * only the reads that show a write's own rows or replies, and no totals.
 */
import { mentionsIn } from "../../../../harness/check/requests/answers.ts";
import { messageOf } from "../../../../harness/support/errors.ts";
import type { Look } from "../../../../harness/workload/requests/commands/look.ts";
import { lookIn } from "../../../../harness/workload/requests/commands/perform.ts";
import { isTracing, prove } from "../../../../harness/workload/requests/proof/proof.ts";
import { OwnWrites } from "../../../../harness/workload/requests/read-back/own-writes.ts";
import { askAll, awaitShown } from "../../../../harness/workload/requests/sending/drain.ts";
import { Inquiry } from "../../../../harness/workload/requests/sending/inquiry.ts";
import { noLessons } from "../../../../harness/workload/requests/sending/lessons.ts";
import type { Reader } from "../../../../harness/workload/requests/sending/reader.ts";
import type { Write } from "../../../../harness/workload/requests/sending/write.ts";
import type { RequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import type { Read } from "../../../../harness/workload/requests/syntax/request.ts";

export interface LiveProof {
  /** Those that can tell whether a write is stored. */
  readonly reads: readonly Read[];
  /** The writes so far that are whole. */
  readonly writes: readonly Write[];
  /** Why each of the file's other reads is left out. Not empty if `reads` is. */
  readonly notes: readonly string[];
  /** The tables that grew with the proof's writes, but hold no id. */
  readonly unchecked: readonly string[];
  /** A request has failed, so a later proof may get further. */
  readonly hasFailed: boolean;
}

export function withoutTotals(file: RequestFile): RequestFile {
  return { ...file, reads: file.reads.map(({ totals: _totals, ...read }) => read) };
}

/** Whether another client's write can take the address at which this read looks for a write. */
export function hasSharedAddress({ by }: Read): boolean {
  return by === "reply" || by === "step";
}

/**
 * @param earlier returns the acknowledged writes that the caller has sent. It has at least one
 * @param services those in which a `COUNT` or an `EXEC` can run
 */
export async function proveLive(
  reader: Reader,
  earlier: () => readonly Write[],
  services: readonly string[],
): Promise<LiveProof> {
  const { application } = reader;
  const notes = new Map<Inquiry, string>();
  const all = newInquiries(reader);
  const leaveOut = (inquiries: readonly Inquiry[], why: (inquiry: Inquiry) => string): void => {
    for (const inquiry of inquiries.filter((it) => !notes.has(it))) {
      notes.set(inquiry, reader.hideSecrets(`${inquiry.read.name} ${why(inquiry)}`));
      inquiry.habits.description = { ...inquiry.description, by: "total" };
    }
  };
  const remaining = (): readonly Inquiry[] => all.filter((inquiry) => !notes.has(inquiry));
  leaveOut(
    all.filter(({ read: { command } }) => command && !services.includes(command.service)),
    ({ read }) => `needs ${read.command?.service}, in which this cluster runs no commands`,
  );
  leaveOut(await blindOf(reader, remaining(), earlier().slice(-1)), whyBlind);
  const hasFailed = all.some(({ last }) => last?.failure);
  const counts = remaining().filter(({ read }) => read.by === "rows");
  const before = new Map(counts.map((inquiry) => [inquiry, lookOf(inquiry)]));
  const own = new OwnWrites(reader);
  try {
    const reads = remaining().map(({ read }) => read);
    if (reads.length > 0) await prove(reader, reader.lagMs, undefined, reads);
    await own.hold(reads.length > 0 ? earlier() : []);
    await askAll(counts, () => own.held.slice(0, 1));
  } catch (error: unknown) {
    const [why = ""] = messageOf(error).split("\n");
    return {
      reads: [],
      writes: [],
      notes: [reader.hideSecrets(why)],
      unchecked: [],
      hasFailed: true,
    };
  } finally {
    application.ledger.isProving = false;
    application.ledger.writes.clear();
  }
  leaveOut(
    all.filter((inquiry) => !isTracing(inquiry)),
    () => "follows no single write",
  );
  leaveOut(all.filter(isAnonymous), () => "has no {{id}} in its reply");
  const unchecked = [...before]
    .flatMap(([it, look]) => grownWithoutIds(look, lookOf(it)))
    .map(reader.hideSecrets);
  const ofTables = unchecked.map((name) => `${name} holds no id, so it is not checked`);
  return {
    reads: remaining().map(({ read }) => read),
    writes: own.held,
    notes: [...notes.values(), ...ofTables],
    unchecked,
    hasFailed,
  };
}

function lookOf({ last }: Inquiry): Look {
  return (last?.reply && lookIn(last.reply)) ?? new Map();
}

function grownWithoutIds(before: Look, after: Look): readonly string[] {
  return [...after].flatMap(([name, { rows, rowsWithIds }]) =>
    rowsWithIds.length === 0 && rows > (before.get(name)?.rows ?? 0) ? name : [],
  );
}

/** Forgets what an earlier proof has learnt, since a failure may have cut it short. */
function newInquiries(reader: Reader): readonly Inquiry[] {
  const { application } = reader;
  const { habits } = noLessons(application.file);
  application.provenWrites = [];
  return application.file.reads.map((read, index) => {
    Object.assign(application.habitsOf(read), habits[index]);
    return new Inquiry(reader, read);
  });
}

/** The listings and `COUNT`s that do not show this write, such as totals and invariants. */
async function blindOf(
  reader: Reader,
  candidates: readonly Inquiry[],
  writes: readonly Write[],
): Promise<readonly Inquiry[]> {
  const inquiries = candidates.filter(({ read }) => read.ownParts.length === 0);
  await awaitShown({ reader, inquiries }, writes);
  return inquiries.filter((inquiry) => !writes.every((write) => inquiry.shows(write)));
}

function whyBlind({ last }: Inquiry): string {
  return last?.reply ? "follows no single write" : `has failed: ${last?.failure?.error}`;
}

/** Without the id, its reply for a lost write looks right once another write has that address. */
function isAnonymous({ read, description }: Inquiry): boolean {
  return hasSharedAddress(read) && !description.proof.stages.slice(1).flat().some(mentionsIn);
}
