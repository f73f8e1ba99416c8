/**
 * Describes a series of failovers: the spread of its downtime, the writes that it interrupted, and
 * what a pass is worth. The words do not grow with the number of failovers.
 */
import type { Fate } from "../../harness/check/requests/comparison.ts";
import { median, summarize } from "../../harness/check/shared/stats.ts";
import type { Failover, Recovery, VerdictDocument } from "../../harness/record/types.ts";
import { type Fact, factText } from "./fact.ts";
import { isExpectedViolation, longestOf, spanOf } from "./figures.ts";
import { counted, formatMs, whole } from "./format.ts";
import { groupBy, sum } from "./lists.ts";

type Runs = readonly VerdictDocument[];

/** What became of an interrupted write, the worst first. `isChecked`: a read-back has judged it. */
export const FATES = [
  { fate: "lost", label: "lost", isChecked: true },
  { fate: "half-done", label: "half done", isChecked: true },
  { fate: "doubled", label: "doubled", isChecked: true },
  { fate: "acknowledged", label: "acknowledged later", isChecked: true },
  { fate: "whole", label: "stored without a reply", isChecked: true },
  { fate: "absent", label: "not stored", isChecked: true },
  { fate: "covered", label: "checked without their ids", isChecked: true },
  { fate: "cut", label: "cut between requests", isChecked: false },
  { fate: "unread", label: "not read back", isChecked: false },
] as const satisfies readonly { fate: Fate; label: string; isChecked: boolean }[];

const CONFIDENCE = 0.95;
/** With fewer values, the 95th percentile is the longest. */
const P95_FROM = 20;

export interface FailoverView extends Failover {
  /** From 1. */
  readonly number: number;
  /** Of the site or VM that was down longest. Null if it was not measured. */
  readonly recovery: Recovery | null;
}

/** Empty unless the run was a series. */
export function failoverViews({ failovers, recovery }: VerdictDocument): readonly FailoverView[] {
  const each = failovers?.each ?? [];
  // The other entries are the moves between two failovers.
  const own = recovery.filter(({ fault }) => fault === each[0]?.fault);
  const byProbe = [...groupBy(own, ({ site, vm }) => `${site} ${vm}`).values()];
  return each.map((failover, index) => ({
    ...failover,
    number: index + 1,
    recovery: longestOf(byProbe.flatMap((entries) => entries[index] ?? [])),
  }));
}

/** Null if the service did not return, or its downtime is not known. */
export function downtimeOf({ recovery }: FailoverView): number | null {
  const ms = recovery === null ? Number.NaN : spanOf(recovery);
  return Number.isFinite(ms) ? ms : null;
}

/** For one run, or several of one scenario. Empty unless they are series. */
export function failoverFacts(runs: Runs): readonly Fact[] {
  const planned = sum(runs.map(({ failovers }) => failovers?.planned ?? 0));
  if (planned === 0) return [];
  const views = runs.flatMap(failoverViews);
  const count = whole(views.length) + (views.length < planned ? ` of ${whole(planned)}` : "");
  const hasPassed = runs.every(
    ({ verdict, checks }) => verdict === "pass" && !checks.some(isExpectedViolation),
  );
  return [
    { label: "failovers", value: count, detail: spreadOf(views) },
    ...(views.length > 1 ? [aimedIn(runs)] : []),
    interruptedIn(views),
    ...(hasPassed ? [worthOf(views, runs)] : []),
  ];
}

/** One note for each scenario that was a series. */
export function failoverNotes(runs: Runs): readonly string[] {
  return [...groupBy(runs, ({ scenario }) => scenario)].flatMap(([scenario, group]) => {
    const text = failoverText(group);
    return text === "" ? [] : `${scenario}: ${text}.`;
  });
}

/** As `failoverFacts`, in one line. */
export function failoverText(runs: Runs): string {
  return failoverFacts(runs)
    .map((fact) => `${fact.label} ${factText(fact)}`)
    .join("; ");
}

/** Such as `5 not stored, 3 stored without a reply`. */
export function fatesText(failovers: readonly Failover[]): string {
  return FATES.map(({ fate, label }) => ({ label, count: writesIn(failovers, [fate]) }))
    .filter(({ count }) => count > 0)
    .map(({ label, count }) => `${whole(count)} ${label}`)
    .join(", ");
}

/**
 * The share of failovers that a bug must hit for `count` failovers to find it with `CONFIDENCE`. It
 * solves (1 - share)^count = 1 - CONFIDENCE. The trial is the failover, and not the write: the
 * writes that one failover interrupts share its instant, so they are not independent.
 */
export function findableShare(count: number): number {
  return 1 - (1 - CONFIDENCE) ** (1 / count);
}

function writesIn(failovers: readonly Failover[], fates: readonly Fate[]): number {
  return sum(failovers.flatMap(({ writes }) => fates.map((fate) => writes[fate] ?? 0)));
}

function spreadOf(views: readonly FailoverView[]): string {
  const times = views.flatMap((view) => downtimeOf(view) ?? []);
  const { n, p95, max } = summarize(times);
  const p95Text = n < P95_FROM ? "" : `, p95 ${formatMs(p95)}`;
  const range = `${formatMs(Math.min(...times))} to ${formatMs(max)}, median ${formatMs(median(times))}`;
  return [
    ...(n === 0 ? [] : [`downtime ${n === 1 ? formatMs(max) : range}${p95Text}`]),
    ...(n < views.length ? [`${whole(views.length - n)} without a measured downtime`] : []),
  ].join("; ");
}

/** The aims at a lone write say which of its flushes were hit. The latest has the best count. */
function aimedIn(runs: Runs): Fact {
  const label = "aimed";
  const aims = runs.flatMap(
    ({ failovers }) => failovers?.each.flatMap(({ aim }) => aim ?? []) ?? [],
  );
  const flushes = aims.at(-1)?.flushes;
  if (flushes === undefined) {
    const missed = runs.flatMap(failoverViews).filter(({ hasMissedAim }) => hasMissedAim).length;
    const late = `${counted(missed, "failover")} came after the held flush was released`;
    return {
      label,
      value: "none",
      detail: missed === 0 ? "no failover was timed to a disk flush" : late,
    };
  }
  const hit = new Set(
    aims.flatMap(({ flush, isAlone }) => (isAlone && flush > 0 && flush <= flushes ? flush : [])),
  );
  const share = `${whole(hit.size)} of a write's ${whole(flushes)} ${flushes === 1 ? "flush" : "flushes"}`;
  const reached = flushes === 1 && hit.size === 1 ? "a write's only flush" : share;
  const value = `${counted(aims.length, "failover")} timed to a disk flush, where a crash can split a write`;
  return { label, value, detail: `they hit ${reached}` };
}

function interruptedIn(views: readonly Failover[]): Fact {
  const fates = FATES.map(({ fate }) => fate);
  const total = writesIn(views, fates);
  const hit = views.filter((view) => writesIn([view], fates) > 0).length;
  const value =
    total === 0 ? "no write" : `${counted(total, "write")} in ${counted(hit, "failover")}`;
  return { label: "interrupted", value, detail: fatesText(views) };
}

function worthOf(views: readonly Failover[], runs: Runs): Fact {
  const label = "worth";
  const checked = FATES.flatMap(({ fate, isChecked }) => (isChecked ? fate : []));
  // An aimed failover is no independent trial. It can only add to what the random ones find.
  const random = views.filter(({ aim, hasMissedAim }) => aim === undefined && !hasMissedAim);
  const failover = random.length < views.length ? "random failover" : "failover";
  const trials = random.filter((view) => writesIn([view], checked) > 0).length;
  const isJudged = (check: string): boolean =>
    runs.every(({ checks }) => checks.some(({ name }) => name === check));
  if (trials === 0 || !isJudged("durability")) {
    const write =
      random.length < views.length
        ? "write that a random failover interrupted"
        : "interrupted write";
    const value = `no ${write} was checked, so the pass proves nothing about such writes`;
    return { label, value, tone: "unknown" };
  }
  // Rounding up keeps the claim true.
  const percent = Math.ceil(1_000 * findableShare(trials) - 1e-9) / 10;
  const skipsAtomicity = runs.some(({ notJudged }) =>
    notJudged?.some(({ name }) => name === "atomicity"),
  );
  const hasOwnOperations = runs.some(({ failovers }) => failovers?.hasOwnOperations);
  const detail = [
    `${100 * CONFIDENCE} % confidence, from ${counted(trials, failover)} whose interrupted writes were checked`,
    ...(skipsAtomicity ? ["half-done writes were not checked"] : []),
    ...(hasOwnOperations ? ["those are the probe's, and not the workload's operations"] : []),
  ].join("; ");
  const value = `this pass rules out a bug that shows in ${percent} % of ${failover}s or more; more failovers find rarer ones`;
  return { label, value, detail };
}
