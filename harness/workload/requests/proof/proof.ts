/**
 * Tests a user's `.http` request file before any fault; load.ts calls `prove`. The write must
 * succeed, and each read must find it, but no id that was never written. A listing, which is a read
 * that returns all writes, must also hold a burst of them.
 */

import { isRateLimited, RATE_LIMIT_ADVICE } from "../../../check/clients/rate-limit.ts";
import { HarnessError } from "../../../support/errors.ts";
import { type Exchange, lacking, type Write } from "../sending/application.ts";
import { idsIn, nextId } from "../sending/ids.ts";
import { ABSENT, IN_FLIGHT, inParallel, RETRY_MS, type Reader, Search } from "../sending/search.ts";
import { isSuccess } from "../syntax/expectations.ts";
import { formTargetOf, locationsLike } from "../syntax/redirects.ts";
import type { Read } from "../syntax/request.ts";
import { render } from "../syntax/variables.ts";
import { refusal } from "./transcript.ts";

/** With one more write, this exceeds the usual sizes of a page. The read-back looks for larger ones. */
const BURST = 100;
/** Under an emulator the burst ends after this long, and the read-back looks for the rest. */
const EMULATED_BURST_MS = 3_000;
/** A 4xx is rarely a sign of an application that is still starting. */
const REFUSED_FOR_MS = 2_000;

const CORRECT = "Correct the request. If this reply means success, say so with # @expect.";

type Progress = (line: string) => void;

/**
 * Sends the setup, unless that has been done, and then writes until one write is acknowledged.
 *
 * @returns null if the load was closed
 * @throws HarnessError BAD_REQUESTS with the exchange; WORKLOAD_FAILED if nothing is served
 */
export async function firstWrite(
  reader: Reader,
  readyMs: number,
  onProgress?: Progress,
): Promise<Exchange | null> {
  const { application, via } = reader;
  await untilServed(reader, readyMs, "setup", () => application.setUp(via), onProgress);
  const noun = application.file.reads.length === 0 ? "request" : "write";
  return untilServed(reader, readyMs, noun, () => application.write(via, nextId()), onProgress);
}

/**
 * Tests each read, and notes its habits in the application.
 * @throws HarnessError as `firstWrite` does
 */
export async function prove(reader: Reader, readyMs: number, onProgress?: Progress): Promise<void> {
  const { application } = reader;
  const { reads } = application.file;
  const onSlowStep = reader.isEmulated === true ? onProgress : undefined;
  onSlowStep?.("sending the first requests to the cold VM");
  const first = await firstWrite(reader, readyMs, onProgress);
  const [main] = reads;
  if (main === undefined || first === null) return;
  onSlowStep?.("testing that the reads find the writes");
  const write = await proveRead(reader, main, first, readyMs);
  if (write === null) return;
  application.lessons.repeatsId = idsIn(write.reply?.body ?? "").includes(write.id);
  if (formTargetOf(write.reply) !== undefined) await learnRedirect(reader, main, write, readyMs);
  const forEachRead = async (test: (read: Read) => Promise<unknown>): Promise<void> => {
    const { reads: used } = application;
    const results = await Promise.allSettled(used.map(test));
    for (const [index, read] of used.entries()) {
      const result = results[index];
      if (result?.status === "rejected") leaveOut(reader, read, result.reason, onProgress);
    }
  };
  await forEachRead(async (read) => read !== main && proveRead(reader, read, write, readyMs));
  await forEachRead(async (read) => read.by === "listing" && proveListing(reader, read, readyMs));
  const cut = await sendCutWrite(reader);
  if (cut === null) return;
  const whole = await firstWrite(reader, readyMs);
  await forEachRead(async (read) => {
    if (whole !== null) await requireFound(reader, read, whole);
    await learnAbsence(reader, read, cut);
    await learnWhetherEarly(reader, read);
  });
}

/**
 * Tests that a setup and a proof still hold after a restart of the application.
 * @throws HarnessError as `firstWrite` does
 */
export async function confirm(
  reader: Reader,
  readyMs: number,
  onProgress?: Progress,
): Promise<void> {
  const { application, via, lagMs } = reader;
  onProgress?.("sending a write and its reads to the cold VM");
  // A refusal is a sign of a lost setup here, so it does not get the time of a start.
  const write = await firstWrite(reader, lagMs).catch(async (error: unknown) => {
    if (!(error instanceof HarnessError)) throw error;
    if (error.code === "WORKLOAD_FAILED") return firstWrite(reader, readyMs, onProgress);
    await application.renewLogin(via);
    return firstWrite(reader, 0);
  });
  if (write === null) return;
  for (const read of application.reads) await findWrite(reader, read, write, readyMs);
  await sendCutWrite(reader);
}

/** Sends a write without its last request. Null unless it has several, and several reads. */
async function sendCutWrite(reader: Reader): Promise<Exchange | null> {
  const { application, via } = reader;
  const { writes } = application.file;
  if (writes.length === 1 || application.reads.length <= 1) return null;
  const cut = await application.submit(via, application.begin(nextId()), writes.length - 1);
  if (cut.failure !== null)
    throw refusal(reader, `${cut.request.at}: the write failed before any fault`, [cut], CORRECT);
  application.cutWrite = cut;
  return cut;
}

/** Learns how the read replies for a write that it does not have. Returns its search. */
async function learnAbsence(reader: Reader, read: Read, write: Write): Promise<Search> {
  const habits = reader.application.habitsOf(read);
  const search = new Search(reader, read);
  await search.look([write]);
  const { reply, failure } = search.last ?? {};
  if (!reply || read.by === "listing" || ABSENT.includes(reply.status)) return search;
  if (!failure) habits.servesUnfinished = true;
  else if (search.errors.has(write.id)) {
    await search.look([write]);
    habits.absentReplies.push([reply, search.last?.reply ?? reply]);
  }
  return search;
}

/** @throws the error, unless it is the failed proof of an optional read */
function leaveOut(reader: Reader, read: Read, error: unknown, onProgress?: Progress): void {
  if (!read.isOptional || !(error instanceof HarnessError)) throw error;
  reader.application.habitsOf(read).isLeftOut = true;
  onProgress?.(`warning: ${error.message.split("\n")[0]}, so ${read.name} is left out`);
}

/** A read that shows a write without its last request says nothing about that request. */
export async function learnWhetherEarly(reader: Reader, read: Read): Promise<void> {
  const { application } = reader;
  const { cutWrite } = application;
  if (cutWrite === undefined) return;
  const search = new Search(reader, read);
  await search.look([cutWrite]);
  application.habitsOf(read).isEarly ||= search.counts.has(cutWrite.id);
}

/** Returns a write that the read has found, or null if the load was closed. */
async function proveRead(
  reader: Reader,
  read: Read,
  first: Exchange,
  readyMs: number,
): Promise<Exchange | null> {
  const write = await findWrite(reader, read, first, readyMs);
  if (write !== null) await requireNoEcho(reader, read, write);
  return write;
}

/**
 * Returns a write that the read has found, or null if the load was closed. A worker that is still
 * starting may delay or drop the first write, so a second one decides.
 */
async function findWrite(
  reader: Reader,
  read: Read,
  first: Exchange,
  readyMs: number,
): Promise<Exchange | null> {
  const search = new Search(reader, read);
  await search.drain([first], reader.lagMs);
  if (search.counts.has(first.id)) return first;
  const second = await firstWrite(reader, readyMs);
  if (second !== null) await requireFound(reader, read, second);
  return second;
}

async function requireFound(reader: Reader, read: Read, write: Exchange): Promise<void> {
  const search = new Search(reader, read);
  await search.drain([write], reader.lagMs);
  if (search.counts.has(write.id)) return;
  const why = `${read.at}: the read did not find the write with id ${write.id}`;
  const rule = read.content ? "equals the file." : "holds the id. A listing must fit one page.";
  const hint = `The read must reply with a 2xx whose body ${rule} For a slow worker, raise --workload-option drainMs.`;
  throw refusal(reader, why, [write, search.last], hint);
}

async function requireNoEcho(reader: Reader, read: Read, write: Exchange): Promise<void> {
  const id = nextId();
  const values = [...write.picked].map(
    ([part, value]) => [part, value.replaceAll(`${write.id}`, `${id}`)] as const,
  );
  const picked = new Map(values);
  const key = read.parts.filter(({ from }) => from === "id" || from === "write");
  // A file's bytes lack the id, so the same address would find the write that was made.
  if (read.content && render(key, id, picked) === render(key, write.id, write.picked)) return;
  const search = await learnAbsence(reader, read, { id, picked });
  if (!search.counts.has(id)) return;
  const why = `${read.at}: the read found id ${id}, which was never written`;
  const hint =
    "The reply repeats the request. Read by a key from the write's reply, or list all writes.";
  throw refusal(reader, why, [write, search.last], hint);
}

/** Learns where a form leads after a stored write, and tests that it leads elsewhere otherwise. */
async function learnRedirect(
  reader: Reader,
  read: Read,
  first: Exchange,
  readyMs: number,
): Promise<void> {
  const { application, via } = reader;
  const { file } = application;
  if (file.write.expectation.conditions.some(({ section }) => section === "headers")) return;
  const stranger =
    file.setup.length === 0 ? null : await application.writeWithoutCookies(via, nextId());
  const second = await firstWrite(reader, readyMs);
  if (second === null) return;
  await requireFound(reader, read, second);
  const storedAt = [first, second].flatMap(({ reply }) => formTargetOf(reply) ?? []);
  const isLike = locationsLike(storedAt);
  application.lessons.storedAt = storedAt;
  const refusedAt = formTargetOf(stranger?.reply ?? null);
  if (stranger === null || stranger.failure !== null || !refusedAt || !isLike(refusedAt)) return;
  const search = new Search(reader, read);
  await search.look([stranger]);
  if (search.counts.has(stranger.id)) return;
  const why = `${file.write.at}: a write without the login's cookies is not stored, but gets a redirect like one that is`;
  const hint =
    "State what acknowledges a write, as in # @expect header Location contains /orders/.";
  throw refusal(reader, why, [second, stranger], hint);
}

async function proveListing(reader: Reader, read: Read, readyMs: number): Promise<void> {
  const { application, via } = reader;
  // The count of rows must come from at least one write, even if a rate limit refuses the others.
  const writes = [(await firstWrite(reader, readyMs)) ?? []].flat();
  const isEmulated = reader.isEmulated === true;
  const endsAt = isEmulated ? reader.now() + EMULATED_BURST_MS : Number.POSITIVE_INFINITY;
  const writeMore = async (id: number): Promise<void> => {
    const write = reader.now() < endsAt ? await application.write(via, id) : null;
    if (write?.failure === null) writes.push(write);
  };
  await inParallel(Array.from({ length: BURST }, nextId), writeMore, isEmulated ? 1 : IN_FLIGHT);
  const search = new Search(reader, read);
  await search.drain(writes, reader.lagMs);
  const counts = writes.flatMap(({ id }) => search.listing.counts.get(id) ?? []);
  const median = counts.toSorted((left, right) => left - right)[counts.length >> 1] ?? 1;
  application.habitsOf(read).rowsPerWrite = median;
  application.habitsOf(read).hasFixedRows = counts.every((count) => count === median);
  if (counts.length === writes.length) return;
  // An application that loses writes under a burst is for the run to report.
  const another = await search.addOne();
  if (another !== null && search.counts.has(another.id) && !search.hasDisplaced) return;
  const why = `${read.at}: without any fault, the read lists only ${counts.length} of ${writes.length} writes`;
  const hint = "If it has pages, ask for a larger one, or read one write by its id.";
  throw refusal(reader, why, [search.last], hint);
}

/**
 * Null if there was nothing left to send, or the load was closed. A long wait names its failure, so
 * that the user need not sit it out to learn of a wrong request.
 */
async function untilServed(
  reader: Reader,
  readyMs: number,
  noun: string,
  send: () => Promise<Exchange | null>,
  onProgress?: Progress,
): Promise<Exchange | null> {
  const began = reader.now();
  const reportedStatuses = new Set<number | undefined>();
  for (let done = await send(); done !== null && !reader.isClosed(); done = await send()) {
    const { request, reply, failure, missing } = done;
    if (missing !== undefined)
      throw refusal(reader, `${lacking(missing)} in this exchange`, [done], "Correct the path.");
    if (failure === null) return done;
    const isRefused = reply !== null && reply.status < 500;
    // A proxy replies with 404 until it knows its backend, and GraphQL with a 200 while it starts.
    const mayBeStarting = !isRefused || reply.status === 404 || isSuccess(reply.status);
    if (reader.now() - began > (mayBeStarting ? readyMs : REFUSED_FOR_MS)) {
      const why = `${request.at}: the ${noun} failed before any fault (${failure.error})`;
      const advice = isRateLimited(failure) ? `${RATE_LIMIT_ADVICE}.` : CORRECT;
      if (isRefused) throw refusal(reader, why, [done], advice);
      const hint = "Check the URL and its port, and the logs in the run folder.";
      throw refusal(reader, why, [done], hint, "WORKLOAD_FAILED");
    }
    if (reader.now() - began > REFUSED_FOR_MS && !reportedStatuses.has(reply?.status)) {
      reportedStatuses.add(reply?.status);
      const why = `${request.at}: the ${noun} failed (${reader.hideSecrets(failure.error)})`;
      onProgress?.(`${why}; retrying for up to ${readyMs / 1_000} s`);
    }
    await reader.pause(RETRY_MS);
  }
  return null;
}
