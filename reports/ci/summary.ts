/**
 * The result of one `run`, `sim` or `suite` command: `summary.json`, and every reporter's input.
 *
 * A campaign runs random fault plans over many seeds. A shard is one CI job's share of the work.
 * The baseline is an earlier summary that timings are compared with.
 */

import type { CampaignState } from "../../harness/record/campaign-file.ts";
import type { Revision } from "../../harness/record/project.ts";
import type { Verdict } from "../../harness/record/types.ts";
import type { Regression } from "../model/regression.ts";
import type { NamedRun } from "../model/series.ts";
import type { TrackedFigures } from "../model/tracked.ts";

export interface RunEntry extends NamedRun {
  readonly title: string;
  /** The run folder. It may not exist on the machine that reads the summary. */
  readonly record: string;
  /** In a summary file: the run folder, relative to that file's folder. */
  readonly relativeRecord?: string;
  readonly tookMs: number;
  /** The processor's model, if the record names it. */
  readonly cpu?: string;
  /** The site that ran the VM first. Absent unless the hosts are a distance apart. */
  readonly activeSite?: string;
  /** The tap test that started the cluster. */
  readonly test?: {
    readonly file: string;
    readonly name: string;
    /** Which of that test's clusters it is, from 1. */
    readonly nth: number;
    /** The test's name in reports, where a number tells it from an earlier test of that name. */
    readonly title?: string;
    /** Null: not recorded. */
    readonly steps: Steps | null;
  };
}

/** The faults and commands of a suite's cluster. */
export interface Steps {
  /** Covers all their fields but the time. */
  readonly digest: string;
  /** Such as `kill-host on active`. */
  readonly text: string;
}

export interface ScenarioNote {
  readonly scenario: string;
  readonly why: string;
}

export interface SkippedScenario extends ScenarioNote {
  /** A cell of the service table whose fault is not meant for that service. */
  readonly isInapplicable?: boolean;
}

/** One line of a report: a run, a seed, a tap assertion, a regression or a skipped scenario. */
export interface TestCase {
  readonly group: string;
  readonly name: string;
  readonly status: Verdict | "skipped";
  readonly why: readonly string[];
  readonly replay?: string;
  readonly run?: RunEntry;
}

export type { Regression };

/** The figures of a scenario's runs, in the baseline and now. */
export interface Change {
  readonly scenario: string;
  readonly before: readonly TrackedFigures[];
  readonly after: readonly TrackedFigures[];
  /** Each further round of runs, made to confirm an increase. */
  readonly repeats?: readonly (readonly TrackedFigures[])[];
  /** Why the two say nothing about a regression. */
  readonly notCompared?: string;
  /** It was not compared because the scenario was edited or renamed, which no new run can change. */
  readonly isEdited?: boolean;
  /** The baseline ran it with another bed, guest, system or accelerator. */
  readonly hasOtherSubject?: boolean;
  /** A run of the baseline warned that its times may be too high. */
  readonly wasOverloaded?: boolean;
}

export interface Comparison {
  /** Faultline's commit in the baseline. */
  readonly commit: string;
  /** The user's. Absent, as are `changes`, if the baseline is `missing`. */
  readonly project?: Revision;
  readonly changes?: readonly Change[];
  /** The processors of the baseline's real runs, if it recorded them. */
  readonly processors?: readonly string[];
  /** The folder that held no summary, if there was no baseline. */
  readonly missing?: string;
  readonly compared: readonly string[];
  /** Scenarios with no passing baseline run of the same series and seed. */
  readonly unmatched: readonly string[];
  readonly regressions: readonly Regression[];
  /** Scenarios that pass now, and had a run that did not pass in the baseline. */
  readonly repaired?: readonly string[];
}

export interface Shard {
  /** From 1 to `count`. */
  readonly index: number;
  readonly count: number;
}

export interface Results {
  readonly command: "run" | "sim" | "suite";
  readonly commit: string;
  /** When the summary was written, in ISO 8601. It gets this and `project` as it is published. */
  readonly date?: string;
  readonly project?: Revision;
  /** For a campaign, only the seeds that did not pass. */
  readonly runs: readonly RunEntry[];
  /** The assertions of a `suite`, or the error that ended another command. */
  readonly tests: readonly TestCase[];
  /** The seeds of a campaign, with one part for each shard. */
  readonly campaign: {
    readonly parts: readonly CampaignState[];
    readonly requireMarks: boolean;
  } | null;
  readonly skipped: readonly SkippedScenario[];
  /** Reasons why the results are incomplete. With any of them the verdict is not `pass`. */
  readonly problems: readonly string[];
  readonly baseline: Comparison | null;
  /** `batch` is a hash of the work that was split; it is equal in all shards. */
  readonly shard: (Shard & { readonly batch: string }) | null;
}

export interface RunSummary extends Results {
  readonly schema: number;
  readonly verdict: Verdict;
  readonly counts: Readonly<Record<TestCase["status"], number>>;
}
