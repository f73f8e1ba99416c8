/**
 * The table of excuses: which cause of the timeline makes which result `unknown`, and in what words.
 * An excuse never makes a pass. The first row that fits decides. See docs/reference/results.md.
 */

import type { RawResult } from "../../../harness/check/checker.ts";
import type { Cause, Span } from "../../../harness/check/owners/owners.ts";
import { RATE_LIMIT_ADVICE } from "../../../harness/check/rate-limit.ts";
import { lengthOf } from "../../../harness/check/recovery/gaps.ts";
import { CONCERNS, type Concern, type Excuse } from "../../../harness/record/excuse.ts";
import { accountsFor, type Measured, type MissedLimit, missesOf } from "./misses.ts";

type Subject = RawResult | MissedLimit;

interface Row {
  readonly cause: Cause;
  readonly concerns: readonly Concern[];
  /** The checks, parts of checks and gates that it can explain. Default: all of those concerns. */
  readonly checks?: readonly string[];
  /** The result's field `excuse`. Released rows without one keep none. */
  readonly code?: Excuse;
  /** It also casts doubt on a result that did not fail. */
  readonly doubtsAll?: true;
  /** Its words take the place of the check's, instead of following them. */
  readonly replaces?: true;
  /** Default: the spans take up as much time as the result missed by. */
  readonly covers?: (result: Partial<RawResult>, spans: readonly Span[]) => boolean;
  readonly words: (detail: string, result: Partial<RawResult>) => string;
}

const RECOVERY: readonly Concern[] = ["time", "outcome"];
const TIME_LIMITS = ["maxDowntimeMs", "maxWriteLatencyMs"];
const always = (): boolean => true;
const asFound = (detail: string): string => detail;
const ofLateJob = (jobs: string): string =>
  `a job was still running under the load: ${jobs} (set its label faultline.job)`;
const ofEmulator = (): string =>
  "the requests waited for the emulated VM, which says nothing about a real server";

const EXCUSES: readonly Row[] = [
  {
    cause: "full-volume",
    concerns: CONCERNS,
    checks: ["recovery"],
    doubtsAll: true,
    replaces: true,
    covers: always,
    words: () => "the volume was full, so the downtime cannot be attributed to a fault",
  },
  {
    // The evidence itself is in doubt, so this also applies to data.
    cause: "clock-error",
    concerns: CONCERNS,
    doubtsAll: true,
    replaces: true,
    covers: ({ hingesOnClocks }) => hingesOnClocks !== undefined,
    words: (_, { hingesOnClocks }) =>
      `the sites' clocks are not known well enough to tell whether ${hingesOnClocks}`,
  },
  {
    cause: "full-memory",
    concerns: ["time"],
    checks: ["recovery"],
    doubtsAll: true,
    covers: ({ verdict }) => verdict !== "pass",
    words: (count) => `${count} later writes were refused because the guest's memory was full`,
  },
  {
    cause: "overlap",
    concerns: ["outcome"],
    checks: ["convergence"],
    replaces: true,
    covers: always,
    words: () =>
      "the system did not recover from overlapping faults, which it does not promise to survive. In the adapter, `tolerates: { overlap: true }` makes this a failure, and `false` leaves such faults out",
  },
  {
    cause: "noise",
    concerns: ["time"],
    checks: ["interruption"],
    covers: ({ excess = Infinity }, spans) => spans.some((it) => 1_000 * excess <= lengthOf(it)),
    words: (ms) => `the machine is too busy to tell: replies stalled for ${ms} ms before any fault`,
  },
  {
    cause: "backlog",
    concerns: ["outcome"],
    checks: ["unserved"],
    code: "starved",
    covers: ({ excess = 0 }, spans) => excess > 0 && excess <= spans.length,
    words: ofEmulator,
  },
  {
    cause: "lost-node",
    concerns: ["time"],
    checks: ["recovery"],
    replaces: true,
    covers: always,
    words: (node) => `the run stopped waiting for the service when ${node} exited`,
  },
  {
    cause: "starvation",
    concerns: RECOVERY,
    code: "starved",
    words: (why) => `the machine was starved: ${why}`,
  },
  {
    cause: "contention",
    concerns: ["time"],
    checks: [...TIME_LIMITS, "maxRedundancyMs"],
    code: "starved",
    words: (why) => `the machine was partly starved: ${why}`,
  },
  { cause: "link-outage", concerns: RECOVERY, code: "link-outage", words: asFound },
  { cause: "stall", concerns: RECOVERY, code: "starved", words: asFound },
  { cause: "idle-fault", concerns: ["outcome"], code: "fault-did-not-act", words: asFound },
  { cause: "idle-plan", concerns: ["time"], code: "fault-did-not-act", words: asFound },
  {
    cause: "rate-limit",
    concerns: RECOVERY,
    code: "rate-limit",
    words: (count) => `${count} requests after the faults got status 429. ${RATE_LIMIT_ADVICE}`,
  },
  { cause: "late-job", concerns: [...RECOVERY, "exits"], code: "late-job", words: ofLateJob },
  {
    cause: "awaited-job",
    concerns: RECOVERY,
    checks: ["convergence", "maxRedundancyMs"],
    code: "late-job",
    words: ofLateJob,
  },
  {
    cause: "stranded-clients",
    concerns: RECOVERY,
    code: "clients-stranded",
    words: () => "the clients were at the lost site; place them at the other with clients.sites",
  },
  {
    cause: "emulation",
    concerns: RECOVERY,
    checks: [...TIME_LIMITS, "minAvailability", "recovery", "reads", "interruption", "steadiness"],
    code: "starved",
    words: ofEmulator,
  },
];

export interface Excused extends Pick<Row, "code" | "replaces"> {
  readonly why: string;
}

/** @param concern what its failure concerns (harness/check/concerns.ts) */
export function excuseFor(subject: Subject, concern: Concern, run: Measured): Excused | undefined {
  const isLimit = "gate" in subject;
  const result: Partial<RawResult> = isLimit ? { name: subject.gate, verdict: "fail" } : subject;
  for (const { cause, concerns, checks, doubtsAll, covers, words, ...row } of EXCUSES) {
    if (!concerns.includes(concern) || (result.verdict !== "fail" && !doubtsAll)) continue;
    if (checks?.some((name) => name === result.name || name === result.part) === false) continue;
    const spans = run.timeline(cause);
    if (spans[0] === undefined) continue;
    const isCovered =
      covers?.(result, spans) ??
      missesOf(subject, concern, run).every((miss) => accountsFor(spans, miss));
    if (isCovered) return { ...row, why: words(spans[0].detail ?? "", result) };
  }
  return undefined;
}

/** Writes that the stack's own job has deleted are lost all the same, but the user must know of it. */
export function lateJobNote({ timeline }: Measured): string | undefined {
  const [job] = timeline("late-job");
  return job && ofLateJob(job.detail ?? "");
}
