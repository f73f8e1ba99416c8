/**
 * Turns a read's answers for the proof's writes into its yardsticks. The writes come in two rounds,
 * so the proof sees what changes with age, and what changes with other writes.
 */
import { isServed, showsWrite } from "../../../check/requests/answers.ts";
import { allowancesFor, isIgnored, nameOfPath, tableAt } from "../../../check/requests/tables.ts";
import { COUNT, isWithin, timesIn, traitsOf } from "../../../check/requests/yardstick.ts";
import { ignoreLinesOf } from "../../../check/stories/lines.ts";
import type { ReadAnswer } from "../../../record/request-details.ts";
import { askAll, drain, type Wait } from "../sending/drain.ts";
import type { Inquiry } from "../sending/inquiry.ts";
import { stageOf, type Write } from "../sending/write.ts";
import { refusal } from "./transcript.ts";

/** Each read's answers at one time, by the id of the write. */
export type Answers = ReadonlyMap<Inquiry, ReadonlyMap<number, ReadAnswer>>;

export interface Sample {
  readonly old: readonly Write[];
  /** The answers for those, before the others were sent. */
  readonly early: Answers;
  readonly young: readonly Write[];
}

export function answersOf(inquiries: readonly Inquiry[], writes: readonly Write[]): Answers {
  const ids = new Set(writes.map(({ id }) => id));
  return new Map(
    inquiries.map((it) => [it, new Map([...it.answers].filter(([id]) => ids.has(id)))]),
  );
}

function textAt({ values }: ReadAnswer, path: string): string {
  return JSON.stringify(values.filter((it) => it.path === path));
}

/** One path at which two answers for a write differ. */
interface Change {
  readonly path: string;
  /** Its values in the earlier answer. */
  readonly before: string;
  /** By how many values it has grown. */
  readonly growth: number;
}

export function pathsBetween(before?: ReadAnswer, after?: ReadAnswer): readonly string[] {
  return changesBetween(before, after).map(({ path }) => path);
}

function changesBetween(before?: ReadAnswer, after?: ReadAnswer): readonly Change[] {
  if (!before?.status || !after?.status) return [];
  return [...new Set([...traitsOf(before).keys(), ...traitsOf(after).keys()])].flatMap((path) => {
    const growth = timesIn(after, path, COUNT) - timesIn(before, path, COUNT);
    const text = textAt(before, path);
    return text === textAt(after, path) ? [] : { path, before: text, growth };
  });
}

/** Notes that these paths change without a write of their own. */
function learnChanging(inquiry: Inquiry, changes: readonly Change[]): void {
  const { restless = [], growing = [] } = inquiry.description.notes;
  const grown = changes.filter(({ growth }) => growth > 0);
  const notes = {
    restless: [...new Set([...restless, ...changes.map(({ path }) => path)])],
    growing: [...new Set([...growing, ...grown.map(({ path }) => path)])],
  };
  inquiry.learn({}, notes);
}

/**
 * Notes the paths that change between three readings of a write, such as a count of views.
 * @param how in `every` step from one reading to the next, or in `some`
 */
export function learnRestless(
  inquiry: Inquiry,
  readings: readonly Answers[],
  how: "every" | "some",
): void {
  const [first, second, third] = readings.map((it) => [...(it.get(inquiry)?.values() ?? [])][0]);
  const steps = [changesBetween(first, second), changesBetween(second, third)];
  const isSteady = ({ path, growth }: Change): boolean =>
    steps[how]((changes) =>
      changes.some((it) => it.path === path && it.growth >= Math.sign(growth)),
    );
  learnChanging(inquiry, steps.flat().filter(isSteady));
}

/** How the old whole writes have changed since their early answers. */
function changesOf(inquiry: Inquiry, { early, old }: Sample): readonly Change[] {
  const { restless = [] } = inquiry.description.notes;
  return old
    .filter((write) => write.progress === undefined && inquiry.answersFor([write]).some(isServed))
    .flatMap(({ id }) => changesBetween(early.get(inquiry)?.get(id), inquiry.answers.get(id)))
    .filter(({ path }) => !restless.includes(path));
}

/** @throws HarnessError BAD_REQUESTS if rows vanish without a fault */
export async function learnStages(wait: Wait, sample: Sample): Promise<void> {
  const { application } = wait.reader;
  const { file, lessons } = application;
  const all = [...sample.old, ...sample.young];
  const young = sample.young.filter(({ progress }) => progress === undefined);
  // A young write that is as the old ones were may still have its work ahead.
  const behind = (inquiry: Inquiry, changes: readonly Change[]): readonly Write[] =>
    young.filter((write) =>
      inquiry
        .answersFor([write])
        .some((it) => changes.some(({ path, before }) => textAt(it, path) === before)),
    );
  const agedIn = (inquiry: Inquiry): readonly Change[] =>
    changesOf(inquiry, sample).filter((change) => behind(inquiry, [change]).length > 0);
  const aged = new Map(wait.inquiries.map((inquiry) => [inquiry, agedIn(inquiry)]));
  await drain(wait, (inquiry) => behind(inquiry, aged.get(inquiry) ?? []));
  await askAll(wait.inquiries, (inquiry) =>
    aged.get(inquiry)?.length ? inquiry.askable(all) : [],
  );
  for (const [inquiry, changes] of aged) {
    const ofWork = changes.filter((change) => behind(inquiry, [change]).length === 0);
    const isOfWork = ({ path }: Change): boolean => ofWork.some((it) => isWithin(path, it.path));
    const others = changesOf(inquiry, sample).filter((change) => !isOfWork(change));
    lessons.isDeferred ||= ofWork.length > 0;
    learnChanging(
      inquiry,
      others.filter(({ growth }) => growth >= 0),
    );
    learnPassing(
      wait,
      inquiry,
      sample,
      others.flatMap(({ path, growth }) => (growth < 0 ? path : [])),
    );
    for (let stage = 1; stage <= file.writes.length; stage += 1) {
      const answers = inquiry.answersFor(all.filter((write) => stageOf(write, file) === stage));
      // An application may drop a write. The run then reports that.
      const shown = answers.filter((answer) => showsWrite(answer, inquiry.description));
      const areShown = inquiry.read.by === "rows" ? shown.length > 0 : stage === file.writes.length;
      inquiry.learnStage(stage, areShown ? shown : answers.filter(({ status }) => status !== null));
    }
  }
  application.provenWrites = [...application.provenWrites, ...all];
}

/** @param lost a path for each old write that has lost it to the young ones */
function learnPassing(
  { reader }: Wait,
  inquiry: Inquiry,
  { old }: Sample,
  lost: readonly string[],
): void {
  const { read, habits } = inquiry;
  const passing = [...new Set(lost)];
  inquiry.learn({}, { passing });
  // A row that names only the last write is shared, and so is a page's list of the newest entries.
  const isShared = (path: string): boolean =>
    (habits.namesOthers === true && read.by !== "listing") ||
    lost.filter((it) => it === path).length < old.filter(({ progress }) => !progress).length;
  const isAccepted = (path: string): boolean =>
    isIgnored(nameOfPath(path), read.ignores) ||
    allowancesFor(tableAt(path) ?? "", read).lossMs === Number.POSITIVE_INFINITY;
  const vanished = passing
    .filter((path) => !passing.some((it) => it !== path && isWithin(path, it)))
    .filter((path) => !isShared(path) && !isAccepted(path))
    .map((path) => nameOfPath(path));
  if (vanished.length === 0 || reader.isClosed() || reader.application.file.isOnlyTimed) return;
  const why = `${read.at}: without any fault, earlier writes lose their part of ${vanished.join(", ")}`;
  const lines = ignoreLinesOf(vanished).join("\n");
  throw refusal(reader, why, [], `If that is intended, put this above ${read.name}:\n${lines}\n`);
}
