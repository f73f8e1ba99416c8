/**
 * Learns how each read of a `.http` request file replies at each stage of a write. A page that shows
 * other writes too, as a listing does, must also hold a burst of them.
 */
import { keepsEachWrite } from "../../../check/requests/answers.ts";
import type { HarnessError } from "../../../support/errors.ts";
import { idsIn } from "../ids.ts";
import { askAll, awaitShown, type Wait } from "../sending/drain.ts";
import type { Inquiry } from "../sending/inquiry.ts";
import { IN_FLIGHT, type Reader, writeSome, writeTogether } from "../sending/reader.ts";
import { awaitRest, quietMsOf } from "../sending/rest.ts";
import type { Write } from "../sending/write.ts";
import { type Answers, answersOf, learnRestless, learnStages, pathsBetween } from "./stages.ts";
import { refusal } from "./transcript.ts";

/** With one more write, this exceeds the usual sizes of a page. The read-back looks for larger ones. */
export const BURST = 100;
/** Under an emulator the burst ends after this long, and the read-back looks for the rest. */
const EMULATED_BURST_MS = 3_000;
/** Without a burst, the second round has as many writes as the load sends in this time. */
const SAMPLE_MS = 1_000;
/** The first round has this many writes at each stage. They go one at a time. */
export const FIRST_BATCH = 3;

/**
 * @param first every read has found it
 * @throws HarnessError BAD_REQUESTS if a read cannot show them all
 */
export async function learnWhole(wait: Wait, first: Write): Promise<void> {
  const { reader, inquiries } = wait;
  if (inquiries.length === 0) return;
  const old = [first, ...(await writeCut(reader)), ...(await writeShown(wait, FIRST_BATCH - 1, 1))];
  const readings: Answers[] = [];
  for (let reading = 0; reading < 3; reading += 1) readings.push(await read(wait, [first]));
  for (const inquiry of inquiries) learnRestless(inquiry, readings, "every");
  const early = await awaitStill(wait, old);
  const young = [...(await writeCut(reader)), ...(await writeSample(wait))];
  const whole = [...old, ...young].filter(({ progress }) => progress === undefined);
  await awaitShown(wait, whole);
  if (reader.application.lessons.isDeferred) await awaitStill(wait, young.slice(-FIRST_BATCH));
  await read(wait, [...old, ...young]);
  for (const inquiry of inquiries) await requireRoom(reader, inquiry, whole);
  const used = inquiries.filter(({ description }) => keepsEachWrite(description));
  for (const inquiry of used) {
    const { habits } = inquiry;
    const shown = whole.filter((write) => inquiry.shows(write));
    habits.sharesAddresses = new Set(shown.map((it) => inquiry.addressOf(it))).size < shown.length;
    habits.namesOthers = namesOthers(inquiry);
  }
  await learnStages({ reader, inquiries: used }, { old, young, early });
}

async function read({ inquiries }: Wait, writes: readonly Write[]): Promise<Answers> {
  await askAll(inquiries, (inquiry) => inquiry.askable(writes));
  return answersOf(inquiries, writes);
}

/** What still changes at the time limit, such as a clock, is noted as restless. */
async function awaitStill(wait: Wait, writes: readonly Write[]): Promise<Answers> {
  const { reader, inquiries } = wait;
  const keyOf = ({ read: { name } }: Inquiry, path: string): string => `${name}\n${path}`;
  const known = inquiries.flatMap((it) =>
    (it.description.notes.restless ?? []).map((path) => keyOf(it, path)),
  );
  const restless = new Set(known);
  const { last, lagsMs } = await awaitRest(reader, quietMsOf(reader), {
    read: () => read(wait, writes),
    movedBetween: (before, after) =>
      inquiries.flatMap((inquiry) =>
        writes
          .flatMap(({ id }) =>
            pathsBetween(before.get(inquiry)?.get(id), after.get(inquiry)?.get(id)),
          )
          .map((path) => keyOf(inquiry, path)),
      ),
    restless,
  });
  reader.application.lessons.isDeferred ||= lagsMs.size > 0;
  for (const inquiry of inquiries) {
    const start = keyOf(inquiry, "");
    const own = [...restless].filter((key) => key.startsWith(start));
    inquiry.learn({}, { restless: own.map((key) => key.slice(start.length)) });
  }
  return last;
}

/** Writes that end before their last request. */
async function writeCut(reader: Reader): Promise<readonly Write[]> {
  const writes: Write[] = [];
  for (let stage = 1; stage < reader.application.file.writes.length; stage += 1)
    writes.push(...(await writeSome(reader, FIRST_BATCH, undefined, stage)));
  return writes;
}

/** It waits after each few, which leaves no backlog with a slow worker. */
async function writeShown(wait: Wait, count: number, together: number): Promise<readonly Write[]> {
  const { reader, inquiries } = wait;
  const untilMs = reader.now() + (together === 1 ? Number.POSITIVE_INFINITY : SAMPLE_MS);
  const writes: Write[] = [];
  while (writes.length < count && reader.now() < untilMs) {
    const size = Math.min(together, count - writes.length);
    const some = await (size === 1 ? writeSome(reader, 1) : writeTogether(reader, size));
    const isShown = (): boolean =>
      inquiries.every((inquiry) => some.every((it) => inquiry.shows(it)));
    writes.push(...some);
    await read(wait, some);
    reader.application.lessons.isDeferred ||= !isShown();
    await awaitShown(wait, some);
    if (some.length === 0 || !isShown()) break;
  }
  return writes;
}

function namesOthers({ read, last }: Inquiry): boolean {
  return read.by === "listing" || idsIn(last?.reply?.body ?? "").some((id) => id !== last?.id);
}

/** The second round goes several writes at a time, as under load. */
function writeSample(wait: Wait): Promise<readonly Write[]> {
  const { reader, inquiries } = wait;
  const endsAtMs = reader.isEmulated ? reader.now() + EMULATED_BURST_MS : undefined;
  if (inquiries.some(namesOthers)) return writeTogether(reader, BURST + 1 - FIRST_BATCH, endsAtMs);
  const size = reader.isEmulated ? 1 : Math.ceil((reader.rate * SAMPLE_MS) / 1_000);
  return writeShown(wait, Math.min(BURST, size), IN_FLIGHT);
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
  if (last?.reply === null) {
    const why = `${read.at}: the read stopped replying before any fault`;
    return refusal(reader, why, [last], "The services' logs are in the run folder.");
  }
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
