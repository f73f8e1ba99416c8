/**
 * The table of excuses: which cause of the timeline makes which result `unknown`, and in what words.
 * An excuse never makes a pass. The first row that fits decides. `npm run docs` copies the table to
 * docs/reference/results.md.
 */

import type { RawResult } from "../../../harness/check/checker.ts";
import { RATE_LIMIT_ADVICE } from "../../../harness/check/clients/rate-limit.ts";
import { lengthOf } from "../../../harness/check/recovery/gaps.ts";
import type { Cause, Span } from "../../../harness/check/timeline/timeline.ts";
import { CONCERNS, type Concern, type Excuse } from "../../../harness/record/excuse.ts";
import { accountsFor, type Measured, type MissedLimit, missesOf } from "./misses.ts";

type Subject = RawResult | MissedLimit;

export interface Row {
  readonly cause: Cause;
  /** For the manual: the evidence, and the time that it accounts for. */
  readonly meaning: string;
  readonly todo: string;
  readonly concerns: readonly Concern[];
  /** The checks, parts of checks and gates that it can explain. Default: all of those concerns. */
  readonly checks?: readonly string[];
  /** The result's field `excuse`. Without one, the result lacks that field. */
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

const STOP_OTHER_WORK = "Stop other programs";
const LABEL_THE_JOB = "Label it `faultline.job: true`";

export const EXCUSE_TABLE: readonly Row[] = [
  {
    cause: "full-volume",
    meaning: "The guest's volume was full",
    todo: "Write less, or raise `topology.volumeBlocks`",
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
    meaning: "With `--ssh`, a result changes within the error of the sites' clocks",
    todo: "Use `--bed local` at the same `--rtt`",
    concerns: CONCERNS,
    doubtsAll: true,
    replaces: true,
    covers: ({ hingesOnClocks }) => hingesOnClocks !== undefined,
    words: (_, { hingesOnClocks }) =>
      `the sites' clocks are not known well enough to tell whether ${hingesOnClocks}`,
  },
  {
    cause: "full-memory",
    meaning: "The load filled the guest's memory, and writes were refused",
    todo: "Write less",
    concerns: ["time"],
    checks: ["recovery"],
    doubtsAll: true,
    covers: ({ verdict }) => verdict !== "pass",
    words: (count) => `${count} later writes were refused because the guest's memory was full`,
  },
  {
    cause: "overlap",
    meaning: "Faults overlapped, which the system does not promise to survive",
    todo: "Set `tolerates: { overlap }` in the adapter",
    concerns: ["outcome"],
    checks: ["convergence"],
    replaces: true,
    covers: always,
    words: () =>
      "the system did not recover from overlapping faults, which it does not promise to survive. In the adapter, `tolerates: { overlap: true }` makes this a failure, and `false` leaves such faults out",
  },
  {
    cause: "noise",
    meaning: "Replies also stalled in the baseline. That covers four times the longest stall",
    todo: STOP_OTHER_WORK,
    concerns: ["time"],
    checks: ["interruption"],
    covers: ({ excess = Infinity }, spans) => spans.some((it) => 1_000 * excess <= lengthOf(it)),
    words: (ms) => `the machine is too busy to tell: replies stalled for ${ms} ms before any fault`,
  },
  {
    cause: "backlog",
    meaning: "A request failed after an unusually long wait for a busy emulated VM",
    todo: "Lower `--rate`",
    concerns: ["outcome"],
    checks: ["unserved"],
    code: "starved",
    covers: ({ excess = 0 }, spans) => excess > 0 && excess <= spans.length,
    words: ofEmulator,
  },
  {
    cause: "lost-node",
    meaning: "A node exited, so the run stopped waiting",
    todo: "Fix that exit, which fails `processes`",
    concerns: ["time"],
    checks: ["recovery"],
    replaces: true,
    covers: always,
    words: (node) => `the run stopped waiting for the service when ${node} exited`,
  },
  {
    cause: "starvation",
    meaning: "The machine was [starved](#starved-machines)",
    todo: STOP_OTHER_WORK,
    concerns: RECOVERY,
    code: "starved",
    words: (why) => `the machine was starved: ${why}`,
  },
  {
    cause: "contention",
    meaning: "Other work took a share of the CPU. That covers the same share of a time",
    todo: STOP_OTHER_WORK,
    concerns: ["time"],
    checks: [...TIME_LIMITS, "maxRedundancyMs"],
    code: "starved",
    words: (why) => `the machine was partly starved: ${why}`,
  },
  {
    cause: "link-outage",
    meaning: "With `--ssh`, the real link was silent for the failure timeout",
    todo: "Have the link examined, since production would fail over too",
    concerns: RECOVERY,
    code: "link-outage",
    words: asFound,
  },
  {
    cause: "stall",
    meaning:
      "A host stalled, and the pair split up without a fault. That lasts until its resync ends",
    todo: STOP_OTHER_WORK,
    concerns: RECOVERY,
    code: "starved",
    words: asFound,
  },
  {
    cause: "idle-fault",
    meaning: "A fault had no effect, except in a random plan",
    todo: "[Make it act](../guides/troubleshooting.md#the-fault-tested-nothing)",
    concerns: ["outcome"],
    code: "fault-did-not-act",
    words: asFound,
  },
  {
    cause: "idle-plan",
    meaning: "No fault had an effect",
    todo: "The same",
    concerns: ["time"],
    code: "fault-did-not-act",
    words: asFound,
  },
  {
    cause: "rate-limit",
    meaning: "Most requests that failed after the faults got status 429",
    todo: "Raise the application's limit, or lower `--rate`",
    concerns: RECOVERY,
    code: "rate-limit",
    words: (count) => `${count} requests after the faults got status 429. ${RATE_LIMIT_ADVICE}`,
  },
  {
    cause: "late-job",
    meaning: "A [job](compose-files.md#jobs) still ran under the load. That lasts until its exit",
    todo: LABEL_THE_JOB,
    concerns: [...RECOVERY, "exits"],
    code: "late-job",
    words: ofLateJob,
  },
  {
    cause: "awaited-job",
    meaning: "The run waited for such a job as if it were a service",
    todo: LABEL_THE_JOB,
    concerns: RECOVERY,
    checks: ["convergence", "maxRedundancyMs"],
    code: "late-job",
    words: ofLateJob,
  },
  {
    cause: "stranded-clients",
    meaning: "A fault took the clients' site away for good",
    todo: "Set `clients.sites` to the other site",
    concerns: RECOVERY,
    code: "clients-stranded",
    words: () => "the clients were at the lost site; place them at the other with clients.sites",
  },
  {
    cause: "overrun",
    meaning: "A busy emulated VM answered every write, but too slowly for the rate",
    todo: "Use the `--rate` that it names",
    concerns: RECOVERY,
    checks: ["steadiness"],
    code: "starved",
    covers: always,
    words: (rate) =>
      `the emulated VM answered every write, but did not catch up with the load. Try --rate ${rate}`,
  },
  {
    cause: "emulation",
    meaning:
      "Requests waited for an emulated VM while it [reported that it was busy](protected-service.md#the-emulator-and-the-verdict)",
    todo: "Limit times only at Level 2",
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
  for (const { cause, concerns, checks, doubtsAll, covers, words, ...row } of EXCUSE_TABLE) {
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
