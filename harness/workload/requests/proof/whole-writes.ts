/**
 * Learns how each read of a `.http` request file replies for whole writes, and which stages they
 * pass. A page that shows other writes too, as a listing does, must also hold a burst of them.
 */
import { keepsEachWrite } from "../../../check/requests/answers.ts";
import type { ReadAnswer } from "../../../record/request-details.ts";
import type { HarnessError } from "../../../support/errors.ts";
import { idsIn } from "../ids.ts";
import { askAll, awaitShown, type Wait } from "../sending/drain.ts";
import type { Inquiry } from "../sending/inquiry.ts";
import { IN_FLIGHT, type Reader, writeSome, writeTogether } from "../sending/reader.ts";
import type { Write } from "../sending/write.ts";
import { refusal } from "./transcript.ts";

/** With one more write, this exceeds the usual sizes of a page. The read-back looks for larger ones. */
export const BURST = 100;
/** Under an emulator the burst ends after this long, and the read-back looks for the rest. */
const EMULATED_BURST_MS = 3_000;
/** Without a burst, the sample has as many writes as the load sends in this time, or `OLDEST`. */
const SAMPLE_MS = 1_000;
/** This many of the first writes are watched until the first fault. */
export const OLDEST = 3;

/**
 * @param first every read has found it
 * @throws HarnessError BAD_REQUESTS if a read cannot show them all
 */
export async function learnWhole(wait: Wait, first: Write): Promise<void> {
  const { reader, inquiries } = wait;
  const { application } = reader;
  if (inquiries.length === 0) return;
  const beganAt = reader.now();
  const sample = await writeSample(wait, first);
  await askAll(inquiries, () => sample);
  await awaitShown(wait, sample);
  for (const inquiry of inquiries) await requireRoom(reader, inquiry, sample);
  const used = inquiries.filter(({ description }) => keepsEachWrite(description));
  application.provenWrites = sample.filter((write) => used.every((it) => it.shows(write)));
  application.provenAtMs = beganAt;
  for (const inquiry of used) {
    const { habits } = inquiry;
    const shown = sample.filter((write) => inquiry.shows(write));
    habits.sharesAddresses = new Set(shown.map((it) => inquiry.addressOf(it))).size < shown.length;
    habits.namesOthers = namesOthers(inquiry);
    await learnRestless(inquiry, shown.slice(0, 1));
    await learnOldest(reader, inquiry);
  }
}

/** Reads the oldest writes again. Their replies are the last word on "whole" before the faults. */
export async function learnOldest(reader: Reader, inquiry: Inquiry): Promise<void> {
  const { provenWrites, provenAtMs } = reader.application;
  const oldest = provenWrites.slice(0, OLDEST);
  const watchedMs = reader.now() - provenAtMs;
  await inquiry.ask(oldest);
  keepOldest(inquiry, oldest, watchedMs);
}

export function keepOldest(inquiry: Inquiry, oldest: readonly Write[], watchedMs: number): void {
  const whole = inquiry.answersFor(oldest.filter((write) => inquiry.shows(write)));
  if (whole.length > 0) inquiry.learn({ whole, young: inquiry.earlier }, { watchedMs });
}

/** A view counter or the time of the reply changes with each reading, and is no stage of a write. */
async function learnRestless(inquiry: Inquiry, writes: readonly Write[]): Promise<void> {
  const answers: ReadAnswer[] = [];
  for (let reading = 0; reading < 3; reading += 1) {
    await inquiry.ask(writes);
    answers.push(...inquiry.answersFor(writes));
  }
  const paths = [...new Set(answers.flatMap(({ values }) => values.map(({ path }) => path)))];
  const changing = (measure: (values: ReadAnswer["values"]) => unknown): readonly string[] =>
    paths.filter((path) => {
      const [first, second, third] = answers.map(({ values }) =>
        measure(values.filter((it) => it.path === path)),
      );
      return first !== second && second !== third;
    });
  const restless = changing((values) => JSON.stringify(values));
  const growing = changing((values) => values.reduce((sum, { count }) => sum + count, 0));
  inquiry.learn({}, { restless, growing });
}

function namesOthers({ read, last }: Inquiry): boolean {
  return read.by === "listing" || idsIn(last?.reply?.body ?? "").some((id) => id !== last?.id);
}

/** The first writes go one at a time, and the others together, as under load. */
async function writeSample(wait: Wait, first: Write): Promise<readonly Write[]> {
  const { reader, inquiries } = wait;
  const writes = [first];
  const isEmulated = reader.isEmulated === true;
  const size = Math.max(OLDEST, Math.min(BURST, (reader.rate * SAMPLE_MS) / 1_000));
  const sampledAt = reader.now() + SAMPLE_MS;
  const wanted = (): number => (reader.now() < sampledAt && !isEmulated ? size : OLDEST);
  while (writes.length < wanted() && (writes.length < OLDEST || !inquiries.some(namesOthers))) {
    const count = writes.length < OLDEST ? 1 : Math.min(IN_FLIGHT, Math.ceil(size - writes.length));
    const { acknowledged } = await writeTogether(reader, count);
    writes.push(...acknowledged);
    for (const inquiry of inquiries) inquiry.watch(acknowledged);
    // This wait leaves no backlog with a slow worker.
    await awaitShown(wait, acknowledged);
    const isShown = inquiries.every((inquiry) => acknowledged.every((it) => inquiry.shows(it)));
    if (acknowledged.length === 0 || !isShown) break;
  }
  if (!inquiries.some(namesOthers)) return writes;
  const endsAt = isEmulated ? reader.now() + EMULATED_BURST_MS : Number.POSITIVE_INFINITY;
  const { acknowledged } = await writeTogether(reader, BURST + 1 - writes.length, endsAt);
  return [...writes, ...acknowledged];
}

/** A read that lists only some writes is no listing, but may have an invariant or totals. */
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
  const hasRule = read.rules.length > 1;
  if (read.by === "listing" && ((hasRule && hasCompany) || read.totals !== undefined)) {
    habits.description = { ...habits.description, by: hasRule ? "invariant" : "total" };
    return;
  }
  throw tooFew(reader, inquiry, shown.length, sample.length);
}

function tooFew(reader: Reader, { read, last }: Inquiry, shown: number, all: number): HarnessError {
  if (shown <= 1 && read.by !== "listing") {
    const why = `${read.at}: each write replaces the one before, but this read asks for one write`;
    const hint =
      "To check a value that is overwritten, use neither {{id}} nor the write's reply in the read.";
    return refusal(reader, why, [last], hint);
  }
  const why = `${read.at}: without any fault, the read lists only ${shown} of ${all} writes`;
  const hint = "If it has pages, ask for a larger one, or read one write by its id.";
  return refusal(reader, why, [last], hint);
}
