/**
 * Turns a read's answers for the proof's writes into its yardsticks. The writes come in two rounds,
 * so the proof sees what changes with age, and what changes with other writes.
 */
import { isServed, showsWrite } from "../../../check/requests/answers.ts";
import { isIgnored } from "../../../check/requests/comparison.ts";
import { allowancesFor, nameOfPath, tableAt } from "../../../check/requests/tables.ts";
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

export function pathsBetween(
  before: ReadAnswer | undefined,
  after: ReadAnswer | undefined,
): readonly string[] {
  if (
    before === undefined ||
    after === undefined ||
    before.status === null ||
    after.status === null
  )
    return [];
  const paths = new Set([...traitsOf(before).keys(), ...traitsOf(after).keys()]);
  return [...paths].filter((path) => textAt(before, path) !== textAt(after, path));
}

/**
 * Notes the paths that change between these readings, such as a count of views.
 * @param how in `every` step from one reading to the next, or in `some`
 */
export function learnRestless(
  inquiry: Inquiry,
  readings: readonly Answers[],
  how: "every" | "some",
): void {
  const { restless = [], growing = [] } = inquiry.description.notes;
  const ids = [...(readings[0]?.get(inquiry)?.keys() ?? [])];
  const found = ids.flatMap((id) => {
    const all = readings.flatMap((answers) => answers.get(inquiry)?.get(id) ?? []);
    const steps = all.slice(1).map((after, index) => [all[index] ?? after, after] as const);
    const changes = steps.map(([before, after]) => pathsBetween(before, after));
    return [...new Set(changes.flat())]
      .filter((path) => changes[how]((paths) => paths.includes(path)))
      .map((path) => ({
        path,
        grows: steps[how](
          ([before, after]) => timesIn(before, path, COUNT) !== timesIn(after, path, COUNT),
        ),
      }));
  });
  inquiry.learn(
    {},
    {
      restless: [...new Set([...restless, ...found.map(({ path }) => path)])],
      growing: [
        ...new Set([...growing, ...found.flatMap(({ path, grows }) => (grows ? path : []))]),
      ],
    },
  );
}

/** The paths at which an old write has changed since its early answer, each with that answer. */
function changesOf(
  inquiry: Inquiry,
  { early, old }: Sample,
): readonly { path: string; before: ReadAnswer; now: ReadAnswer }[] {
  const { restless = [] } = inquiry.description.notes;
  return old.flatMap(({ id, progress }) => {
    const [before, now] = [early.get(inquiry)?.get(id), inquiry.answers.get(id)];
    if (before === undefined || now === undefined || progress !== undefined) return [];
    return pathsBetween(before, now).flatMap((path) =>
      restless.includes(path) ? [] : { path, before, now },
    );
  });
}

/** @throws HarnessError BAD_REQUESTS if rows vanish without a fault */
export async function learnStages(wait: Wait, sample: Sample): Promise<void> {
  const { application } = wait.reader;
  const all = [...sample.old, ...sample.young];
  const young = sample.young.filter(({ progress }) => progress === undefined);
  const areLike = (
    inquiry: Inquiry,
    { path, before }: { path: string; before: ReadAnswer },
    how: "every" | "some",
  ): boolean =>
    inquiry.answersFor(young)[how]((answer) => textAt(answer, path) === textAt(before, path));
  // Where the young writes are as the old ones were, their work is not done yet.
  const aged = new Map(
    wait.inquiries.map((it) => [
      it,
      changesOf(it, sample).filter((change) => areLike(it, change, "every")),
    ]),
  );
  const isYoung = (inquiry: Inquiry): boolean =>
    Boolean(aged.get(inquiry)?.some((change) => areLike(inquiry, change, "some")));
  if (wait.inquiries.some(isYoung)) {
    application.lessons.isDeferred = true;
    await drain(wait, (inquiry) => (isYoung(inquiry) ? young : []));
    await askAll(wait.inquiries, (inquiry) => inquiry.askable(all));
  }
  for (const inquiry of wait.inquiries) {
    const settled = isYoung(inquiry) ? [] : (aged.get(inquiry) ?? []).map(({ path }) => path);
    learnChanges(wait, inquiry, sample, settled);
    const { description } = inquiry;
    const stages = description.proof.stages.map((known, stage) => {
      const answers = inquiry.answersFor(
        all.filter((write) => stageOf(write, application.file) === stage),
      );
      // An application may drop a write. The run then reports that.
      const shown = answers.filter((answer) => showsWrite(answer, description));
      const isWhole = stage === application.file.writes.length;
      if (inquiry.read.by === "rows")
        return stage === 0 ? known : shown.length > 0 ? shown : answers;
      return stage === 0
        ? known
        : isWhole
          ? shown
          : answers.filter(({ status }) => status !== null);
    });
    inquiry.learn({ stages });
  }
  application.provenWrites = [...application.provenWrites, ...all];
}

/** What the second round has changed in the first is no part of a single write. */
function learnChanges(
  { reader }: Wait,
  inquiry: Inquiry,
  sample: Sample,
  settled: readonly string[],
): void {
  const { read, habits, description } = inquiry;
  const { restless = [], growing = [] } = description.notes;
  const changes = changesOf(inquiry, sample).filter(
    ({ path, now }) => !settled.includes(path) && isServed(now),
  );
  const pathsWith = (sign: number): readonly string[] => [
    ...new Set(
      changes
        .filter(
          ({ path, before, now }) =>
            Math.sign(timesIn(now, path, COUNT) - timesIn(before, path, COUNT)) === sign,
        )
        .map(({ path }) => path),
    ),
  ];
  const passing = pathsWith(-1);
  inquiry.learn(
    {},
    { restless: [...restless, ...pathsWith(0)], growing: [...growing, ...pathsWith(1)], passing },
  );
  const whole = sample.old.filter(({ progress }) => progress === undefined);
  // A row that names only the last write is shared, and so is a page's list of the newest entries.
  const isShared = (path: string): boolean =>
    (habits.namesOthers === true && read.by !== "listing") ||
    changes.filter((it) => it.path === path).length < whole.length;
  const isAccepted = (path: string): boolean =>
    isIgnored(nameOfPath(path), read.ignores) ||
    allowancesFor(tableAt(path) ?? "", read).lossMs === Number.POSITIVE_INFINITY;
  const vanished = passing
    .filter(
      (path) =>
        !isShared(path) &&
        !isAccepted(path) &&
        !passing.some((it) => it !== path && isWithin(path, it)),
    )
    .map((path) => nameOfPath(path));
  if (vanished.length === 0 || reader.isClosed()) return;
  const why = `${read.at}: without any fault, earlier writes lose their part of ${vanished.join(", ")}`;
  throw refusal(
    reader,
    why,
    [],
    `If that is intended, put this above ${read.name}: ${ignoreLinesOf(vanished).join("\n")}`,
  );
}
