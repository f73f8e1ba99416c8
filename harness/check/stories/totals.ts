/** Tells the story of each check that the totals of a request file fail. */
import type { TotalAllowance } from "../../record/request-details.ts";
import type { Story, StoryRead } from "../../record/story.ts";
import { formatDuration } from "../../support/input/duration.ts";
import type { RunTotals } from "../durability/run-totals.ts";
import { hasStalled } from "../durability/totals.ts";
import type { FilesFinding } from "../native/lost-files.ts";
import { WRITE_BACK_MS } from "../requests/allowances.ts";
import { groupBy } from "../shared/stats.ts";
import { counted, grouped } from "../shared/wording.ts";
import type { Finding } from "../totals/findings.ts";
import { describeFinding, describeSteps, labelOf, listed, typedName } from "../totals/wording.ts";
import type { WriteTable } from "../writes/writes.ts";
import { ignoreLinesOf } from "./lines.ts";
import { REMEDIES } from "./remedies.ts";

type Allowance = Omit<TotalAllowance, "name">;

const TITLES = {
  durability: "The store lacks what writes have added",
  atomicity: "Writes are half done",
  duplicates: "Writes are stored more than once",
} as const;

/** Whether the lowest number of some column has risen, as it does when the oldest rows go. */
function lacksOldest({ table }: Finding): boolean {
  return table.totals.some(
    ({ measure, moved, proofMoves }) =>
      measure === "lowest" && moved > 0 && proofMoves.every(({ move }) => move === 0),
  );
}

/** The narrowest that accepts it. Undefined if it takes an `@ignore`. */
function allowanceFor(finding: Finding, totals: RunTotals): Allowance | undefined {
  const { total, table, check } = finding;
  if (total.column !== undefined) return undefined;
  const isOfCrash = check === "durability" && !lacksOldest(finding) && !hasStalled(finding, totals);
  const choices: readonly Allowance[] = [
    ...(check === "atomicity" && !lacksOldest(finding) ? [{ kind: "partial" } as const] : []),
    ...(isOfCrash ? [{ kind: "loss", lossMs: WRITE_BACK_MS } as const] : []),
    { kind: "duplicates" },
    { kind: "loss" },
  ];
  return choices.find((choice) =>
    totals
      .allowing({ ...choice, name: table.name })
      .findings.every((it) => it.table.name !== table.name || it.total.column !== undefined),
  );
}

function remedyFor(
  findings: readonly Finding[],
  totals: RunTotals,
  table: WriteTable,
  files: FilesFinding | undefined,
): string {
  const [first] = findings;
  const further = findings.filter(({ writes, total }) => writes > 0 && total.measure === "rows");
  const names = further.map(({ total }) => typedName(total.name)).join(" ");
  const log =
    further.length === 0
      ? ""
      : ` A log of attempts looks the same, and takes "# @allow duplicates ${names}".`;
  if (first?.check === "duplicates")
    return `${table.writes.some(({ isRetried }) => isRetried) ? REMEDIES.retry : REMEDIES.repeated}${log}`;
  if (findings.some(lacksOldest)) return REMEDIES.oldest;
  if (first?.check === "atomicity") return `${REMEDIES.transaction}${log}`;
  if (findings.some((finding) => hasStalled(finding, totals))) return REMEDIES.stalled;
  if (files !== undefined) return `${files.evidence} ${files.advice}`;
  return findings.some(({ kind }) => kind === "floor" || kind === "fall")
    ? REMEDIES.otherRows
    : REMEDIES.unexplained;
}

export function storiesOfTotals(
  totals: RunTotals,
  table: WriteTable,
  files: FilesFinding | undefined,
): readonly Story[] {
  const { recorded, findings, acknowledged, interrupted } = totals;
  const allowances = new Map(findings.map((it) => [it, allowanceFor(it, totals)]));
  const kinds = groupBy(findings, (it) =>
    JSON.stringify([it.check, allowances.get(it), it.table.read.name]),
  );
  return [...kinds.values()].flatMap((own): Story | [] => {
    const [first] = own;
    if (first === undefined) return [];
    const { name, at } = first.table.read;
    const allowance = allowances.get(first);
    const time = allowance?.lossMs === undefined ? [] : [formatDuration(allowance.lossMs)];
    const names = [...new Set(own.map(({ total }) => total.name + (total.column ?? "")))];
    const line = ["# @allow", allowance?.kind, ...time, ...names.map(typedName)].join(" ");
    const touched = own.map((it) => it.table).filter(({ isTouched }) => isTouched);
    const read: StoryRead = {
      name,
      at,
      request: "",
      reply: "",
      finding: "totals",
      isWhole: false,
      differences: [
        ...own.map((it) => `${describeFinding(it, recorded)}.`),
        ...(touched.length > 0
          ? [`Each write without a fault: ${describeSteps([...new Set(touched)], recorded)}.`]
          : []),
      ],
    };
    const isOfWrites = own.some(({ writes }) => writes !== 0) || first.check !== "durability";
    const above = `${name} (${at})`;
    return {
      check: first.check,
      title: `${isOfWrites ? TITLES[first.check] : "The store has changed"}: ${listed([...new Set(own.map(({ total }) => labelOf(total)))])}`,
      at,
      sent: [],
      timing: `Of ${counted(acknowledged + interrupted, "write")} sent, ${grouped(acknowledged)} were acknowledged.`,
      reads: [read],
      remedy: remedyFor(own, totals, table, files),
      ...(allowance
        ? { allow: { line, above: [above] } }
        : { ignore: [{ lines: ignoreLinesOf(names), above }] }),
      otherCount: 0,
      others: [],
      log: [],
    };
  });
}
