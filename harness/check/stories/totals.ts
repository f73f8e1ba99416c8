/** Tells the story of each check that the totals of a request file fail. */
import type { ReadDescription, TotalAllowance } from "../../record/request-details.ts";
import type { Story, StoryRead } from "../../record/story.ts";
import { formatDuration } from "../../support/input/duration.ts";
import type { RunTotals } from "../durability/run-totals.ts";
import { describeDisagreement } from "../durability/totals.ts";
import type { FilesFinding } from "../native/lost-files.ts";
import { WRITE_BACK_MS } from "../requests/allowances.ts";
import { counted, grouped } from "../shared/wording.ts";
import { type Finding, isEmpty } from "../totals/findings.ts";
import { describeAmounts, describeSteps, labelOf, signed, typedName } from "../totals/wording.ts";

interface Told extends Pick<Story, "check" | "title" | "remedy"> {
  /** The totals that are wrong, and those that the story shows. */
  readonly wrong: readonly Finding[];
  readonly shown: readonly Finding[];
  /** What the narrowest line allows for the wrong ones. */
  readonly allowance: Omit<TotalAllowance, "name">;
}

const AMBIGUOUS =
  "Counts cannot tell that from a part that the application leaves on purpose, such as an orphaned file or a refund's row.";

export function storiesOfTotals(
  totals: RunTotals,
  reads: readonly ReadDescription[],
  files: FilesFinding | undefined,
): readonly Story[] {
  const told = [lossIn(totals, files), halfDoneIn(totals), surplusIn(totals)];
  return told.flatMap((it) => (it === undefined ? [] : storyOf(it, totals, reads)));
}

function lossIn(totals: RunTotals, files: FilesFinding | undefined): Told | undefined {
  const { short, checked, all } = totals;
  if (short.length === 0) return undefined;
  const isStalled = short.some((finding) => finding.isStalled);
  const isEmptied = short.some((finding) => totals.isEmptied(finding));
  const isOfSome = checked.some(
    ({ total, missing }) => missing === 0 && short.some((it) => it.total.read === total.read),
  );
  const timed = { kind: "loss", lossMs: WRITE_BACK_MS } as const;
  const isRecent = totals.allowing(linesFor(short, timed)).checked.every((it) => !it.isShort);
  const remedies = [
    isStalled &&
      "New writes add nothing there either, so check that the worker restarts, reconnects and takes over its old locks. A table with a size limit looks the same.",
    isEmptied &&
      isOfSome &&
      "Each crash has emptied it, as it does a cache or an unlogged table. If its rows matter, keep them in a durable table.",
    files !== undefined && `${files.evidence} ${files.advice}`,
    isOfSome &&
      "The writes are stored, but not all of their parts. Commit those, or a job for them, with the write, and take up unfinished jobs at the start.",
  ];
  return {
    check: "durability",
    title: `Acknowledged writes are lost: ${describeAmounts(checked, all)}`,
    remedy:
      remedies.find((remedy) => remedy !== false) ??
      "Reply only after the write is committed. The run does not show where it was lost, so look for a buffer or a queue in memory.",
    wrong: short,
    shown: checked,
    allowance: isRecent && !isStalled && !isEmptied ? timed : { kind: "loss" },
  };
}

function halfDoneIn(totals: RunTotals): Told | undefined {
  const { compared, agreed, byReads } = totals;
  if (compared.length === 0 || !isEmpty(agreed)) return undefined;
  // No more writes are whole than the lowest total has. What the others have besides are parts.
  const whole = Math.max(Math.floor(agreed.most), Math.ceil(byReads.least));
  const having = compared.filter(({ span }) => span.least > whole || span.most < whole);
  const lacking = compared.filter(({ span }) => span.most < agreed.least);
  // Under `@allow loss` above the write, the parts may be those of acknowledged writes.
  const exceptions = [
    { wrong: having, allowance: { kind: "partial" } },
    { wrong: lacking, allowance: { kind: "loss", lossMs: WRITE_BACK_MS } },
    { wrong: lacking, allowance: { kind: "loss" } },
  ] as const;
  const settles = ({ wrong, allowance }: Pick<Told, "wrong" | "allowance">): boolean =>
    !isEmpty(totals.allowing(linesFor(wrong, allowance)).agreed);
  return {
    ...(exceptions.find(settles) ?? exceptions[0]),
    check: "atomicity",
    title: `Writes are half done: ${describeDisagreement(totals)}`,
    remedy: `Commit all parts of the write in one transaction. If they are in several stores, record the intent first, and finish or undo it at the start. ${AMBIGUOUS}`,
    shown: compared,
  };
}

function surplusIn(totals: RunTotals): Told | undefined {
  const { checked, all, load } = totals;
  const over = checked.filter(({ isOver }) => isOver);
  if (over.length === 0) return undefined;
  const ifPartial = totals.allowing(linesFor(over, { kind: "partial" }));
  const isPartial =
    ifPartial.checked.every(({ isOver }) => !isOver) &&
    isEmpty(ifPartial.agreed) === isEmpty(totals.agreed);
  const remedy = load.some(({ isRetried }) => isRetried)
    ? "Commit the request's key in the same transaction as its effects, and reply to a retry from that record."
    : "Work that a crash interrupts is repeated, so make it idempotent: give its effect a unique key, or commit it together with its mark as done.";
  return {
    check: "duplicates",
    title: `Writes are stored more than once: ${describeAmounts(checked, all)}`,
    remedy: isPartial ? `${remedy} ${AMBIGUOUS}` : remedy,
    wrong: over,
    shown: checked,
    allowance: { kind: isPartial ? "partial" : "duplicates" },
  };
}

function linesFor(
  findings: readonly Finding[],
  allowance: Told["allowance"],
): readonly TotalAllowance[] {
  return findings.map(({ total }) => ({ ...allowance, name: total.name }));
}

function storyOf(told: Told, totals: RunTotals, reads: readonly ReadDescription[]): Story {
  const { check, title, remedy, wrong, shown, allowance } = told;
  const { acknowledged, sent } = totals;
  const having = (some: readonly Finding[]): readonly ReadDescription[] =>
    reads.filter(({ name }) => some.some(({ total }) => total.read === name));
  const [place, otherPlace] = having(wrong);
  const above = otherPlace === undefined ? `${place?.name} (${place?.at})` : "the write";
  const time = allowance.lossMs === undefined ? [] : [formatDuration(allowance.lossMs)];
  const names = new Set(wrong.map(({ total }) => typedName(total.name)));
  const line = ["# @allow", allowance.kind, ...time, ...names].join(" ");
  return {
    check,
    title,
    at: place?.at ?? "",
    sent: [],
    timing: `Of ${counted(sent, "write")} sent, ${grouped(acknowledged)} were acknowledged.`,
    reads: having(shown).map((read) => readOf(read, shown, wrong, totals)),
    remedy,
    ...(place && { allow: { line, above: [above] } }),
    otherCount: 0,
    others: [],
    log: [],
  };
}

function readOf(
  { name, at, notes }: ReadDescription,
  shown: readonly Finding[],
  wrong: readonly Finding[],
  { all }: RunTotals,
): StoryRead {
  const own = shown.filter(({ total }) => total.read === name).map(({ total }) => total);
  const growths = own.map((total) => `${labelOf(total, all)} ${signed(total.run?.growth ?? 0)}`);
  return {
    name,
    at,
    request: notes.example?.request ?? "",
    reply: growths.join(", "),
    finding: "growth in the run",
    isWhole: wrong.every(({ total }) => total.read !== name),
    differences: [`Each write without a fault: ${describeSteps(own, all)}.`],
  };
}
