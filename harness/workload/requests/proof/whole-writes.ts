/**
 * Learns how each read of a `.http` request file replies for a whole write, from several writes and
 * once the replies have stopped changing. A page that shows other writes too, as a listing does,
 * must also hold a burst of them.
 */
import { rangeOf } from "../../../check/requests/showing.ts";
import type { HarnessError } from "../../../support/errors.ts";
import type { Write } from "../sending/application.ts";
import { idsIn, nextId } from "../sending/ids.ts";
import { awaitShown, distinct, type Inquiry, type Wait } from "../sending/inquiry.ts";
import { IN_FLIGHT, inParallel, type Reader, writeSome } from "../sending/reader.ts";
import { refusal } from "./transcript.ts";

/** With one more write, this exceeds the usual sizes of a page. The read-back looks for larger ones. */
const BURST = 100;
/** Under an emulator the burst ends after this long, and the read-back looks for the rest. */
const EMULATED_BURST_MS = 3_000;
/** Without a burst, the sample has as many writes as the load sends in this time, or `least`. */
const SAMPLE = { ms: 1_000, least: 3 } as const;
/** A count is stable if it lasts this long. The read-back corrects for a worker that is slower. */
const QUIET_MS = 500;
const QUIET_ROUNDS_MIN = 3;

/**
 * @param first every read has found it
 * @throws HarnessError BAD_REQUESTS if a read cannot show them all
 */
export async function learnWhole(wait: Wait, first: Write): Promise<void> {
  const { reader, inquiries } = wait;
  const { application } = reader;
  if (inquiries.length === 0) return;
  application.provenAtMs = reader.now();
  const sample = await writeSample(wait, first);
  await awaitShown(wait, sample);
  const changing = await awaitSteady(wait, sample);
  for (const inquiry of inquiries) await requireRoom(reader, inquiry, sample);
  const used = inquiries.filter(({ description }) => description.by !== "invariant");
  const steady = used.filter((inquiry) => !changing.includes(inquiry));
  const newest = Math.max(0, ...steady.map((inquiry) => repeatedIn(inquiry, sample)));
  if (newest > 0) {
    const own = { reader, inquiries: used };
    await awaitShown(own, await writeSome(reader, newest));
    await Promise.all(used.map((inquiry) => inquiry.askForLeast(sample)));
  }
  application.lessons.newest = newest;
  application.provenWrites = sample.slice(0, SAMPLE.least);
  for (const inquiry of used) {
    const { habits, description } = inquiry;
    const shown = sample.filter((write) => inquiry.shows(write));
    const answers = inquiry.answersFor(shown);
    // If some replies have the id, the others are of writes that are still on their way.
    const withId = answers.filter(({ count }) => count > 0);
    const whole = distinct(withId.length > 0 ? withId : answers);
    const isUnsteady = changing.includes(inquiry);
    const proof = {
      ...description.proof,
      whole,
      watchedMs: reader.now() - application.provenAtMs,
      ...(isUnsteady && { isUnsteady }),
    };
    habits.description = { ...description, proof };
    habits.sharesAddresses = new Set(shown.map((it) => inquiry.addressOf(it))).size < shown.length;
  }
}

function showsOthers({ read, last }: Inquiry): boolean {
  return read.by === "listing" || idsIn(last?.reply?.body ?? "").some((id) => id !== last?.id);
}

async function writeSample(wait: Wait, first: Write): Promise<readonly Write[]> {
  const { reader, inquiries } = wait;
  const { application, via } = reader;
  const writes = [first];
  const writeOne = async (): Promise<boolean> => {
    const write = await application.write(via, nextId());
    if (write.failure === null) writes.push(write);
    return write.failure === null;
  };
  const isEmulated = reader.isEmulated === true;
  const size = Math.max(SAMPLE.least, Math.min(BURST, (reader.rate * SAMPLE.ms) / 1_000));
  const sampledAt = reader.now() + SAMPLE.ms;
  const needsMore = (): boolean =>
    writes.length < (reader.now() < sampledAt && !isEmulated ? size : SAMPLE.least);
  // One at a time, so that the sample leaves no backlog with a slow worker.
  while (!inquiries.some(showsOthers) && needsMore() && (await writeOne())) {
    const last = writes.slice(-1);
    await awaitShown(wait, last);
    if (!inquiries.every((inquiry) => last.every((write) => inquiry.shows(write)))) break;
  }
  if (!inquiries.some(showsOthers)) return writes;
  const endsAt = isEmulated ? reader.now() + EMULATED_BURST_MS : Number.POSITIVE_INFINITY;
  const writeInTime = async (): Promise<void> => void (reader.now() < endsAt && (await writeOne()));
  await inParallel(Array.from({ length: BURST }), writeInTime, isEmulated ? 1 : IN_FLIGHT);
  return writes;
}

/** Reads the sample until no count changes. Returns the reads whose counts never stopped. */
async function awaitSteady(wait: Wait, sample: readonly Write[]): Promise<readonly Inquiry[]> {
  const { reader, inquiries } = wait;
  const countsIn = (inquiry: Inquiry): string =>
    inquiry
      .answersFor(sample)
      .map(({ count }) => count)
      .join();
  const deadline = reader.now() + reader.lagMs;
  for (let round = 1; ; round += 1) {
    const before = inquiries.map(countsIn);
    await reader.pause(Math.min(QUIET_MS, reader.lagMs));
    await Promise.all(inquiries.map((inquiry) => inquiry.askForLeast(sample)));
    const changing = inquiries.filter((inquiry, index) => countsIn(inquiry) !== before[index]);
    const isOver = (round >= QUIET_ROUNDS_MIN && reader.now() > deadline) || reader.isClosed();
    if (changing.length === 0 || isOver) return changing;
  }
}

/** How many writes a page has more often than the others, as in a list of its newest entries. */
function repeatedIn(inquiry: Inquiry, sample: readonly Write[]): number {
  if (!showsOthers(inquiry)) return 0;
  const answers = inquiry.answersFor(sample.filter((write) => inquiry.shows(write)));
  const { least = 0 } = rangeOf(answers) ?? {};
  return answers.filter(({ count }) => count > least).length;
}

/** A read with a rule of its own that lists only some writes is an invariant and no listing. */
async function requireRoom(
  reader: Reader,
  inquiry: Inquiry,
  sample: readonly Write[],
): Promise<void> {
  const shown = sample.filter((write) => inquiry.shows(write));
  if (shown.length === sample.length || reader.isClosed()) return;
  // An application that drops some writes is for the run to report.
  const another = await writeSome(reader, 1);
  await awaitShown({ reader, inquiries: [inquiry] }, another);
  await inquiry.ask(shown);
  const hasKeptAll = [...shown, ...another].every((write) => inquiry.shows(write));
  if (shown.length > 0 && another.length > 0 && hasKeptAll) return;
  const { read, habits } = inquiry;
  const hasCompany = reader.application.file.reads.length > 1;
  if (read.by === "listing" && read.rules.length > 1 && hasCompany) {
    habits.description = { ...habits.description, by: "invariant" };
    return;
  }
  throw tooFew(reader, inquiry, shown.length, sample.length);
}

function tooFew(reader: Reader, { read, last }: Inquiry, shown: number, all: number): HarnessError {
  if (shown <= 1) {
    const why = `${read.at}: each write replaces the one before, and a request file cannot check that`;
    const hint =
      "Let each write store something of its own under {{id}}. To check one value that is overwritten, write a workload module (docs/guides/extending.md).";
    return refusal(reader, why, [last], hint);
  }
  const why = `${read.at}: without any fault, the read lists only ${shown} of ${all} writes`;
  const hint = "If it has pages, ask for a larger one, or read one write by its id.";
  return refusal(reader, why, [last], hint);
}
