/**
 * Tests a user's `.http` request file before any fault; load.ts calls `prove`. The write must
 * succeed, and each read must tell it from an absent one, or state an invariant that holds. What
 * each read replied is the yardstick for its replies after the faults.
 */
import { hasOwnRule, meets, USUAL_STATUS } from "../../../check/requests/showing.ts";
import type { ReadDescription, ReadProof } from "../../../record/request-details.ts";
import { HarnessError } from "../../../support/errors.ts";
import type { Write } from "../sending/application.ts";
import type { Exchange } from "../sending/exchange.ts";
import { canList, idsIn, nextId } from "../sending/ids.ts";
import { awaitShown, drain, Inquiry, NO_WRITE, type Wait } from "../sending/inquiry.ts";
import { quote } from "../sending/quotes.ts";
import type { Reader } from "../sending/reader.ts";
import { allowLinesOf } from "../syntax/allowances.ts";
import { formTargetOf, locationsLike } from "../syntax/redirects.ts";
import { CORRECT, firstWrite, firstWriteToCluster, type Progress } from "./first-write.ts";
import { describePurpose } from "./purpose.ts";
import { refusal } from "./transcript.ts";
import { learnWhole } from "./whole-writes.ts";

/** @throws HarnessError as `firstWrite` does */
export async function prove(reader: Reader, readyMs: number, onProgress?: Progress): Promise<void> {
  const { application } = reader;
  const onSlowStep = reader.isEmulated === true ? onProgress : undefined;
  onSlowStep?.("sending the first requests to the cold VM");
  const first = await firstWriteToCluster(reader, readyMs, onProgress);
  const all = application.file.reads.map((read) => new Inquiry(reader, read));
  if (all.length === 0 || first === null) return;
  onSlowStep?.("testing that the reads find the writes");
  const cut = await sendCutWrite(reader);
  // In a queue, this write comes after the cut one.
  const later = cut === undefined ? first : await firstWrite(reader, readyMs);
  if (later === null) return;
  await Promise.all(all.map((inquiry) => learnUnwritten(inquiry, later)));
  const found = await findWrite({ reader, inquiries: all }, later, readyMs);
  if (found === null) return;
  // The first write may have created the index or table, which changes the reply for an unknown id.
  const seeing = all.filter((inquiry) => inquiry.shows(found));
  await Promise.all(seeing.map((inquiry) => learnUnwritten(inquiry, found)));
  const write = await findWrite({ reader, inquiries: seeing }, found, readyMs);
  if (write === null) return;
  for (const { habits } of all.filter((inquiry) => !inquiry.shows(write)))
    habits.description = { ...habits.description, by: "invariant" };
  application.lessons.repeatsId = idsIn(write.reply?.body ?? "").includes(write.id);
  const tracing = (): Wait => ({ reader, inquiries: all.filter(isTracing) });
  await learnRedirect(tracing(), write, readyMs);
  await learnWhole(tracing(), write);
  if (cut !== undefined) await Promise.all(tracing().inquiries.map((it) => learnCut(it, cut)));
  await requireInvariants(reader, all);
  for (const inquiry of all) await noteExample(reader, inquiry);
  for (const { description } of all)
    onProgress?.(
      describePurpose(
        description,
        all.map((it) => it.description),
      ),
    );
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
  const first = await firstWrite(reader, lagMs).catch(async (error: unknown) => {
    if (!(error instanceof HarnessError)) throw error;
    if (error.code === "WORKLOAD_FAILED") return firstWrite(reader, readyMs, onProgress);
    await application.renewLogin(via);
    return firstWrite(reader, 0);
  });
  if (first === null) return;
  const all = application.file.reads.map((read) => new Inquiry(reader, read));
  const write = await findWrite({ reader, inquiries: all.filter(isTracing) }, first, readyMs);
  application.provenWrites = write === null ? [] : [write];
  await sendCutWrite(reader);
  await requireInvariants(reader, all);
}

export function isTracing({ description }: Inquiry): boolean {
  return description.by !== "invariant";
}

/** A read with an `@expect` that follows no single write. It may be a listing too. */
export function statesInvariant({ read, description }: Inquiry): boolean {
  return read.by === "listing" && hasOwnRule(description);
}

function note({ habits }: Inquiry, lesson: Partial<ReadProof>): void {
  const { description } = habits;
  const proof = { whole: [], ...description.proof, ...lesson };
  habits.description = { ...description, proof } satisfies ReadDescription;
}

async function noteExample(reader: Reader, inquiry: Inquiry): Promise<void> {
  const { read } = inquiry;
  const [line] = isTracing(inquiry) ? [] : allowLinesOf(read.block);
  if (line !== undefined)
    throw refusal(
      reader,
      `${line.at}: ${read.name} states an invariant, which follows no single write`,
      [],
      "Remove the @allow.",
    );
  const write = isTracing(inquiry)
    ? reader.application.provenWrites.find((it) => inquiry.shows(it))
    : NO_WRITE;
  await inquiry.ask(write === undefined ? [] : [write]);
  if (write !== undefined && inquiry.last?.failure === null)
    note(inquiry, {
      example: quote(
        inquiry.last,
        reader,
        inquiry.answers.get(write.id)?.count ? write.id : undefined,
      ),
    });
}

/** Sends a write without its last request. Undefined unless it has several. */
async function sendCutWrite(reader: Reader): Promise<Write | undefined> {
  const { application, via } = reader;
  const { writes } = application.file;
  if (writes.length === 1) return undefined;
  const cut = await application.submit(via, application.begin(nextId()), writes.length - 1);
  if (cut.failure !== null)
    throw refusal(reader, `${cut.request.at}: the write failed before any fault`, [cut], CORRECT);
  application.cutWrite = cut;
  return cut;
}

async function learnUnwritten(inquiry: Inquiry, write: Write): Promise<void> {
  if (inquiry.read.by === "listing") return;
  const answer = await learnAbsence(inquiry, inquiry.unwrittenLike(write));
  if (answer !== undefined) note(inquiry, { unwritten: answer });
}

async function learnCut(inquiry: Inquiry, write: Write): Promise<void> {
  const cut = inquiry.canAsk(write) ? await learnAbsence(inquiry, write) : undefined;
  if (cut !== undefined) note(inquiry, { cut });
}

/** Asks twice, since a failure may have words that change. Undefined without a reply. */
async function learnAbsence(inquiry: Inquiry, write: Write): Promise<ReadProof["cut"]> {
  await inquiry.ask([write]);
  const { reply, failure } = inquiry.last ?? {};
  if (reply && failure && inquiry.read.by !== "listing") {
    await inquiry.ask([write]);
    inquiry.habits.absentReplies.push([reply, inquiry.last?.reply ?? reply]);
  }
  const answer = inquiry.answers.get(write.id);
  return answer?.status === null ? undefined : answer;
}

/**
 * Returns a write that every read has found, or null if the load was closed. A worker that is still
 * starting may delay or drop the first write, so a second one decides.
 */
async function findWrite(wait: Wait, first: Exchange, readyMs: number): Promise<Exchange | null> {
  const { reader, inquiries } = wait;
  if ((await missesOf(wait, first)).length === 0) return first;
  const second = await firstWrite(reader, readyMs);
  if (second === null) return null;
  await Promise.all(inquiries.map((inquiry) => learnUnwritten(inquiry, second)));
  const [miss] = await missesOf(wait, second);
  if (miss === undefined) return second;
  throw notFound(reader, miss, second);
}

/** The reads that should find the write, and do not. */
async function missesOf(wait: Wait, write: Write): Promise<readonly Inquiry[]> {
  const { cutWrite } = wait.reader.application;
  const mayBeInvariant = (inquiry: Inquiry): boolean =>
    statesInvariant(inquiry) && inquiry.description.proof?.whole.length === 0;
  await drain(wait, (inquiry) => {
    // A deletion differs only from the write without its last request.
    const cut = cutWrite && inquiry.answers.get(cutWrite.id);
    if (cut?.status) note(inquiry, { cut });
    const { reply, failure } = inquiry.last ?? {};
    const cannotList = mayBeInvariant(inquiry) && !failure && reply && !canList(reply.body);
    if (inquiry.shows(write) || cannotList) return [];
    return cutWrite !== undefined && inquiry.canAsk(cutWrite) ? [cutWrite, write] : [write];
  });
  return wait.inquiries.filter((inquiry) => !inquiry.shows(write) && !mayBeInvariant(inquiry));
}

async function requireInvariants(reader: Reader, all: readonly Inquiry[]): Promise<void> {
  const inquiries = all.filter(statesInvariant);
  const isBroken = (inquiry: Inquiry): boolean => !inquiry.answersFor([NO_WRITE]).some(meets);
  await drain({ reader, inquiries }, (inquiry) => (isBroken(inquiry) ? [NO_WRITE] : []));
  const broken = inquiries.find(isBroken);
  if (broken === undefined || reader.isClosed()) return;
  const why = `${broken.read.at}: the invariant of ${broken.read.name} does not hold before any fault (${broken.last?.failure?.error})`;
  const hint = "It must hold whenever no write is under way. Correct the request or its @expect.";
  throw refusal(reader, why, [broken.last], hint);
}

function notFound(reader: Reader, inquiry: Inquiry, write: Exchange): HarnessError {
  const { read, description, answers, last } = inquiry;
  const answer = answers.get(write.id);
  const asked = [write, last];
  const { unwritten } = description.proof ?? {};
  if (answer !== undefined && meets(answer) && Number(answer.status) >= 300) {
    const why = `${read.at}: the read replies the same whether or not the write is made`;
    const hint =
      "To test a deletion, name its requests write-create and write-delete. The read must find what the first one has created.";
    return refusal(reader, why, asked, hint);
  }
  if (answer !== undefined && meets(answer) && answer.count > 0 && unwritten !== undefined) {
    const why = `${read.at}: the read replies the same for an id that was never written`;
    const hint =
      "The reply repeats the request. State what a hit looks like, as in # @expect $.total == 1.";
    return refusal(reader, why, asked, hint);
  }
  const why = `${read.at}: the read did not find the write with id ${write.id}`;
  const rules = read.rules.filter((rule) => rule !== USUAL_STATUS);
  const rule =
    rules.length > 0
      ? `The reply must meet ${rules.join(" and ")}, which that for an absent write must not.`
      : "The read must reply with a 2xx that differs from its reply for an absent write: by the id, or by an @expect. A listing must fit one page.";
  const hint = `${rule} For a slow worker, raise --workload-option drainMs.`;
  return refusal(reader, why, asked, hint);
}

/** Learns where a form leads after a stored write, and tests that it leads elsewhere otherwise. */
async function learnRedirect(wait: Wait, first: Exchange, readyMs: number): Promise<void> {
  const { reader } = wait;
  const { application, via } = reader;
  const { file } = application;
  if (formTargetOf(first.reply) === undefined) return;
  if (file.write.expectation.conditions.some(({ section }) => section === "headers")) return;
  const stranger =
    file.setup.length === 0 ? null : await application.writeWithoutCookies(via, nextId());
  const next = await firstWrite(reader, readyMs);
  const second = next && (await findWrite(wait, next, readyMs));
  if (second === null) return;
  const storedAt = [first, second].flatMap(({ reply }) => formTargetOf(reply) ?? []);
  application.lessons.storedAt = storedAt;
  const refusedAt = formTargetOf(stranger?.reply ?? null);
  if (stranger?.failure !== null || !refusedAt || !locationsLike(storedAt)(refusedAt)) return;
  await awaitShown({ ...wait, patienceMs: 0 }, [stranger]);
  if (wait.inquiries.every((inquiry) => inquiry.shows(stranger))) return;
  const why = `${file.write.at}: a write without the login's cookies is not stored, but gets a redirect like one that is`;
  const hint =
    "State what acknowledges a write, as in # @expect header Location contains /orders/.";
  throw refusal(reader, why, [second, stranger], hint);
}
