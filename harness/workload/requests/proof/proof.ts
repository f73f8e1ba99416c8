/**
 * Tests a user's `.http` request file before any fault; load.ts calls `prove`. The write must
 * succeed, and each read must tell it from an absent one, or state an invariant that holds. What
 * each read replied is the yardstick for its replies after the faults.
 */
import {
  hasOwnRule,
  keepsEachWrite,
  meets,
  mentionsIn,
  USUAL_STATUS,
  wholeOf,
} from "../../../check/requests/answers.ts";
import { HarnessError } from "../../../support/errors.ts";
import { idsIn, nextId } from "../ids.ts";
import { type Application, lacking } from "../sending/application.ts";
import { awaitShown, drain, type Wait } from "../sending/drain.ts";
import type { Exchange } from "../sending/exchange.ts";
import { Inquiry, NO_WRITE } from "../sending/inquiry.ts";
import type { Reader } from "../sending/reader.ts";
import { Readings } from "../sending/readings.ts";
import type { Write } from "../sending/write.ts";
import { allowLinesOf } from "../syntax/allowances.ts";
import { unmatchedRules } from "../syntax/expectations.ts";
import { entriesOf, jsonOf } from "../syntax/json.ts";
import { formTargetOf, locationsLike } from "../syntax/redirects.ts";
import { numbersIn } from "../syntax/totals.ts";
import { Counter } from "../totals/counter.ts";
import { CORRECT, firstWrite, firstWriteToCluster, type Progress } from "./first-write.ts";
import { StepProof } from "./learn-steps.ts";
import { learnOverwrites } from "./overwrites.ts";
import { describePurposes, learnTurns, requirePurpose } from "./purpose.ts";
import { learnRefusals } from "./refusals.ts";
import { requireSafeRetries } from "./retried.ts";
import { refusal } from "./transcript.ts";
import { learnWhole } from "./whole-writes.ts";

/** A reply may also have a clock, so the refusal of a moving number offers a few paths. */
const SUGGESTED_MAX = 3;

/** @throws HarnessError as `firstWrite` does */
export async function prove(
  reader: Reader,
  readyMs: number,
  onProgress?: Progress,
  reads = reader.application.file.reads,
): Promise<void> {
  const { application } = reader;
  application.ledger.isProving = application.file.reads.length > 0;
  const onSlowStep = reader.isEmulated === true ? onProgress : undefined;
  onSlowStep?.("sending the first requests to the cold VM");
  const first = await firstWriteToCluster(reader, readyMs, onProgress);
  await learnRefusals(reader, first);
  const all = reads.map((read) => new Inquiry(reader, read));
  if (all.length === 0 || first === null) return;
  onSlowStep?.("testing that the reads find the writes");
  const cut = await sendCutWrite(reader);
  const counter = new Counter(reader);
  const steps = new StepProof(
    reader,
    counter,
    all.filter(({ read }) => read.by === "rows"),
  );
  if (counter.reads.length > 0) application.lessons.totals = await steps.run();
  // In a queue, this write comes after the cut one. It also has to be the latest.
  const isLast = cut === undefined && application.lessons.totals === undefined;
  const later = isLast ? first : await firstWrite(reader, readyMs);
  if (later === null) return;
  const asked = all.filter(({ read }) => read.totals !== "rows");
  await Promise.all(asked.map((inquiry) => learnUnwritten(inquiry, later)));
  const found = await findWrite({ reader, inquiries: asked }, later, readyMs, cut);
  if (found === null) return;
  // The first write may have created the index or table, which changes the reply for an unknown id.
  const seeing = asked.filter((inquiry) => inquiry.shows(found));
  await Promise.all(seeing.map((inquiry) => learnUnwritten(inquiry, found)));
  const write = await findWrite({ reader, inquiries: seeing }, found, readyMs, cut);
  if (write === null) return;
  for (const inquiry of asked.filter((it) => !it.shows(write)))
    inquiry.habits.description = {
      ...inquiry.description,
      by: statesInvariant(inquiry) ? "invariant" : "total",
    };
  application.lessons.repeatsId = idsIn(write.reply?.body ?? "").includes(write.id);
  application.lessons.isDeferred ||= write.reply?.status === 202;
  const tracing = (): Wait => ({ reader, inquiries: asked.filter(isTracing) });
  await learnOverwrites(tracing(), write);
  await learnRedirect(tracing(), write, readyMs);
  await learnWhole(tracing(), write);
  await requireInvariants(reader, all);
  for (const inquiry of asked) await requirePaths(reader, inquiry);
  const { comparisons } = new Readings(all);
  requirePurpose(reader, comparisons);
  await requireSafeRetries({ reader, inquiries: all.filter(isTracing) });
  learnTurns(application, comparisons, steps.writeMs);
  addOtherWrites(application);
  for (const line of describePurposes(comparisons, application)) onProgress?.(line);
}

/** The proof's other writes are checked too, if they look like those of its two rounds. */
function addOtherWrites(application: Application): void {
  const { ledger, file, lessons } = application;
  const others = [...ledger.writes.values()]
    .filter(({ progress }) => progress.acknowledged === file.writes.length)
    .map(({ progress: _progress, ...whole }) => whole);
  application.provenWrites = [...others, ...application.provenWrites];
  ledger.isProving = false;
  if (lessons.totals === undefined) ledger.writes.clear();
}

/**
 * Tests that a setup and a proof still hold after a restart of the application.
 * @throws HarnessError as `firstWrite` does
 */
export async function confirm(
  reader: Reader,
  readyMs: number,
  onProgress?: Progress,
): Promise<Write | null> {
  const { application, via, lagMs } = reader;
  onProgress?.("sending a write and its reads to the cold VM");
  // A refusal is a sign of a lost setup here, so it does not get the time of a start.
  const first = await firstWrite(reader, lagMs).catch(async (error: unknown) => {
    if (!(error instanceof HarnessError)) throw error;
    if (error.code === "WORKLOAD_FAILED") return firstWrite(reader, readyMs, onProgress);
    await application.renewLogin(via);
    return firstWrite(reader, 0);
  });
  if (first === null) return null;
  const all = application.file.reads.map((read) => new Inquiry(reader, read));
  const inquiries = all.filter((it) => isTracing(it) && it.read.by !== "rows");
  const write = await findWrite({ reader, inquiries }, first, readyMs);
  application.provenWrites = write === null ? [] : [write];
  await requireInvariants(reader, all);
  return write;
}

export function isTracing({ description }: Inquiry): boolean {
  return keepsEachWrite(description);
}

/** A read with an `@expect` that follows no single write. It may be a listing too. */
export function statesInvariant({ read, description }: Inquiry): boolean {
  return read.ownParts.length === 0 && hasOwnRule(description);
}

/** @throws HarnessError BAD_REQUESTS for a line that has no effect */
async function requirePaths(reader: Reader, inquiry: Inquiry): Promise<void> {
  const { read } = inquiry;
  const { by } = inquiry.description;
  const allows = by === "invariant" && !read.totals ? allowLinesOf(read.block) : [];
  const [line] = [...allows, ...(by === "invariant" || by === "total" ? read.ignoredNames : [])];
  if (line !== undefined)
    throw refusal(
      reader,
      `${line.at}: ${read.name} ${by === "total" ? "has only totals, and" : "states an invariant, which"} follows no single write`,
      [],
      `Remove the ${allows.length > 0 ? "@allow" : "@ignore"}.`,
    );
  if (by === "total" || by === "latest") return;
  const write = isTracing(inquiry)
    ? reader.application.provenWrites.find((it) => !it.progress && inquiry.shows(it))
    : NO_WRITE;
  if (write === undefined) return;
  // A path may appear only when a worker has got to the write.
  const unmatched = (): ReturnType<typeof unmatchedRules> =>
    inquiry.last?.reply ? unmatchedRules(inquiry.last.reply, read.expectation) : [];
  await inquiry.ask([write]);
  await drain({ reader, inquiries: [inquiry] }, () => (unmatched().length > 0 ? [write] : []));
  const [rule] = unmatched();
  if (rule !== undefined && !reader.isClosed()) {
    const hint = "Correct the path. For a value that must be missing, write == null.";
    throw refusal(reader, `${lacking(rule)} in this exchange`, [inquiry.last], hint);
  }
}

/** Sends a write without its last request. Undefined unless it has several. */
async function sendCutWrite(reader: Reader): Promise<Write | undefined> {
  const { application, via } = reader;
  const { writes } = application.file;
  if (writes.length === 1) return undefined;
  const cut = await application.submit(via, application.begin(nextId()), writes.length - 1);
  if (cut.failure !== null)
    throw refusal(reader, `${cut.request.at}: the write failed before any fault`, [cut], CORRECT);
  return cut;
}

async function learnUnwritten(inquiry: Inquiry, write: Write): Promise<void> {
  const unwritten = await inquiry.askUnwritten(write);
  if (unwritten.length > 0) inquiry.learnStage(0, unwritten);
}

/**
 * Returns a write that every read has found, or null if the load was closed. A worker that is still
 * starting may delay or drop the first write, so a second one decides.
 */
async function findWrite(
  wait: Wait,
  first: Exchange,
  readyMs: number,
  cut?: Write,
): Promise<Exchange | null> {
  const { reader, inquiries } = wait;
  if ((await missesOf(wait, first, cut)).length === 0) return first;
  const before = new Map(inquiries.map((inquiry) => [inquiry, inquiry.last]));
  const second = await firstWrite(reader, readyMs);
  if (second === null) return null;
  await Promise.all(inquiries.map((inquiry) => learnUnwritten(inquiry, second)));
  const [miss] = await missesOf(wait, second, cut);
  if (miss === undefined) return second;
  throw movingNumber(reader, miss, before.get(miss)) ?? notFound(reader, miss, second);
}

/** False for JSON that has only strings, numbers and booleans. It cannot become a listing. */
function canList(reply: { readonly body: string }): boolean {
  const fields = entriesOf(jsonOf(reply));
  return fields.length === 0 || fields.some(([, value]) => typeof value === "object");
}

/** The reads that should find the write, and do not. */
async function missesOf(wait: Wait, write: Write, cutWrite?: Write): Promise<readonly Inquiry[]> {
  const { lessons } = wait.reader.application;
  const mayBeInvariant = (inquiry: Inquiry): boolean =>
    (statesInvariant(inquiry) || inquiry.read.totals !== undefined) &&
    wholeOf(inquiry.description).length === 0;
  await drain(wait, (inquiry) => {
    // A deletion differs only from the write without its last request.
    const cut = cutWrite && inquiry.answers.get(cutWrite.id);
    if (cut?.status) inquiry.learnStage(-2, [cut]);
    const { reply, failure } = inquiry.last ?? {};
    // Totals that move at once leave no reason to wait for a listing.
    const isPrompt = inquiry.read.totals !== undefined && lessons.totals?.lagMs === 0;
    const cannotList =
      mayBeInvariant(inquiry) && !failure && reply && (isPrompt || !canList(reply));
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

/** Undefined unless one more write has moved a number in a reply that is the same for all writes. */
function movingNumber(
  reader: Reader,
  { read, last }: Inquiry,
  before: Exchange | null | undefined,
): HarnessError | undefined {
  const numbersOf = (exchange?: Exchange | null): ReadonlyMap<string, number> =>
    new Map(exchange?.reply && !exchange.failure ? numbersIn(jsonOf(exchange.reply)) : []);
  const earlier = numbersOf(before);
  const moved = [...numbersOf(last)].filter(
    ([path, value]) => (earlier.get(path) ?? value) !== value,
  );
  // A listing whose page is full has such a number too, but also names writes.
  const isListing = idsIn(last?.reply?.body ?? "").length > 0;
  if (read.by !== "listing" || isListing || moved.length === 0) return undefined;
  const why = `${read.at}: the read shows no single write, but ${moved[0]?.[0]} has moved with the last one`;
  const lines = moved.slice(0, SUGGESTED_MAX).map(([path]) => `# @total ${path}`);
  const hint = `Put ${lines.join(" or ")} above the read, if each write moves it by the same step.`;
  return refusal(reader, why, [before ?? null, last], hint);
}

function notFound(reader: Reader, inquiry: Inquiry, write: Exchange): HarnessError {
  const { read, description, answers, last } = inquiry;
  const answer = answers.get(write.id);
  const asked = [write, last];
  if (answer !== undefined && meets(answer) && Number(answer.status) >= 300) {
    const why = `${read.at}: the read replies the same whether or not the write is made`;
    const hint =
      "To test a deletion, name its requests write-create and write-delete. The read must find what the first one has created.";
    return refusal(reader, why, asked, hint);
  }
  if (
    answer !== undefined &&
    meets(answer) &&
    mentionsIn(answer) > 0 &&
    description.proof.stages[0]?.length
  ) {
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
  if (read.command !== undefined && read.by === "listing" && rules.length === 0)
    return refusal(
      reader,
      why,
      asked,
      "To check the command's exit status, add # @expect status 0.",
    );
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
