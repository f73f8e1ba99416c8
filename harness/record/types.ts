/**
 * The types of a run's history and verdict (docs/reference/record.md). Timestamps are microseconds
 * since the run's start, on the machine's monotonic clock or the simulator's virtual one. `calm` is
 * the pre-fault baseline.
 */

import type { Coverage } from "./coverage.ts";
import type { Intermittent, PartResult, StackFigures } from "./stack-types.ts";
import type { Story } from "./story.ts";

export type { Call, Crash, Intermittent, PartResult, StackFigures } from "./stack-types.ts";

import type { CheckCode } from "./check-codes.ts";
import type { DivergenceOverTime } from "./divergence.ts";
import type { FailedReplies, Stages } from "./downtime.ts";
import type { DrFigures } from "./dr.ts";
import type { Concern, Excuse } from "./excuse.ts";
import type { GateName } from "./gate-names.ts";
import type { Loss } from "./loss.ts";
import type { OwnCalls } from "./own-calls.ts";
import type { Variation } from "./variation.ts";

/** Of plans, other documents and `--json` output. schemas.ts has the formats with a higher one. */
export const RECORD_SCHEMA = 1;

export type { EventName, RunEvent } from "./events.ts";
export {
  ABORTED,
  type HistoryEvent,
  type HistoryLine,
  type HistoryPhase,
  NOT_SENT,
  type OperationName,
} from "./history-line.ts";
export type { Json, JsonObject, Micros } from "./values.ts";

export type Verdict = "pass" | "fail" | "unknown" | "broken";

/** The outcome of one check in a run's verdict. */
export interface CheckResult {
  readonly name: string;
  /** `pass`, `fail` or `unknown`. */
  readonly verdict: Exclude<Verdict, "broken">;
  /** One sentence: what was checked and found, with the sample size. */
  readonly why: string;
  /** What was found, for programs. Absent if the name and the verdict say everything. */
  readonly code?: CheckCode;
  /** `data`, `time`, `outcome` or `exits`. Present if the name does not say what it concerns. */
  readonly concern?: Concern;
  /** What made a failure `unknown`. docs/reference/results.md lists the codes. */
  readonly excuse?: Excuse;
  /** With the code `rule-broken`: the name of the invariant. */
  readonly rule?: string;
  /** The run gave the check nothing to judge. A verdict lists it under `notJudged`. */
  readonly isSkipped?: true;
  /** The record lacks its evidence, so the result is that of the stored verdict. */
  readonly isTakenOver?: true;
  /** The transactions behind a failed isolation check. */
  readonly cycle?: readonly CycleStep[];
}

/** A transaction, and why it must precede the next one of its cycle. */
export interface CycleStep {
  readonly name: string;
  readonly detail: string;
  readonly edge: "ww" | "wr" | "rw" | "rt";
  readonly why: string;
}

/** Latency of the probe's writes in one period, in milliseconds. */
export interface Latency {
  /** Acknowledged and unanswered writes. */
  readonly n: number;
  readonly p50: number | null;
  readonly p95: number | null;
  readonly p99: number | null;
  readonly max: number | null;
  /** Writes that timed out or were overdue at the end. They count with the time they waited. */
  readonly unanswered: number;
  /** Writes that were refused or lost their connection. They are not part of `n`. */
  readonly failed: number;
}

export interface FaultLatency {
  /** The baseline, before the run's first fault. */
  readonly before: Latency;
  /** From the injection to the first successful write after the heal. */
  readonly during: Latency;
  /** From then to the next fault or the end. Empty if the fault was never healed. */
  readonly after: Latency;
}

export type { FailedReplies, Stages } from "./downtime.ts";
export { GATE_NAMES, type GateName, type Gates } from "./gate-names.ts";

export interface GateResult {
  readonly gate: GateName;
  readonly source: "expect" | "flag";
  readonly limit: number;
  /** The worst value, or its lower bound. Null: not measured. */
  readonly value: number | null;
  readonly verdict: CheckResult["verdict"] | "exempt";
  readonly excuse?: Excuse;
  readonly why: string;
}

/** A period in which the service stopped because no host could run the VM safely. */
export interface Outage {
  readonly fromMs: number;
  readonly durationMs: number;
  readonly why: string;
}

/** The downtime after one fault, as the clients at one site saw it. */
export interface Recovery {
  readonly fault: string;
  readonly target: string;
  /** The switch of the site whose probe measured it. Absent if there is one probe. */
  readonly site?: string;
  /** Absent if the cluster has one VM. */
  readonly vm?: string;
  /**
   * Downtime. Null if unknown: the service did not return, was silent at the end, or the
   * resolution is too coarse. It is if the clients' timers were late by more than 25 ms, a tenth of
   * the downtime and the time between two probes.
   */
  readonly interruptionMs: number | null;
  /**
   * The same gap, even if the resolution is too coarse; percentiles then use `measuredMs` +
   * `resolutionMs`. Null if the service did not return.
   */
  readonly measuredMs: number | null;
  /** The probe's period, or the worst delay of the clients' timers around the gap if that is longer. */
  readonly resolutionMs: number | null;
  /**
   * How long the service or a session had been silent when the window ended. Present only if that
   * exceeds 5 × the longest baseline gap.
   */
  readonly silentMs?: number;
  /** The rule that the measured downtime broke. It is withheld, although the service returned. */
  readonly brokenRule?: string;
  /** The parts of the downtime, such as detection and boot. */
  readonly stages: Stages;
  /** Time to redundancy: all the time without it after the fault. Null: it was not restored. */
  readonly redundantMs: number | null;
  /** The number of periods that `redundantMs` adds up. Null: not counted. */
  readonly redundancyLosses: number | null;
  /** For most of that time the copies were in sync, but only one host could continue alone. */
  readonly isPreElected?: true;
  /** Other gaps between acknowledgements that exceed 5 × the longest baseline gap. */
  readonly otherGaps: readonly { readonly atMs: number; readonly gapMs: number }[];
  /** Null: not measured. */
  readonly writeLatencyMs: FaultLatency | null;
  /**
   * Only where requests went through a user's application: its part of the downtime, from the
   * protected service's return to the first acknowledged write. Null without a takeover.
   */
  readonly applicationWaitMs?: number | null;
  /** With it, the requests that did not succeed from this fault to the next, the commonest first. */
  readonly replies?: readonly FailedReplies[];
  /** Only for a compose guest at Level 3: the part of `measuredMs` until the VM ran again. */
  readonly pairMs?: number;
  /** With it, the part in which requests waited for the busy emulator. Absent under KVM. */
  readonly emulatorMs?: number;
}

/** One fault of a series. `recovery` has its downtime. */
export interface Failover {
  readonly fault: string;
  readonly target: string;
  readonly atMs: number;
  /** The writes that it interrupted, by what became of them, such as `absent` or `half-done`. */
  readonly writes: Readonly<Record<string, number>>;
  /** Absent if it came at a random instant, or missed its aim. */
  readonly aim?: FlushAim;
  /** It came after the host had released the held flush, so it was neither aimed nor random. */
  readonly hasMissedAim?: true;
}

/** The flush of the guest after which an aimed fault came. */
export interface FlushAim {
  /** From 1. With 0, the fault came between the write's reply and its first flush. */
  readonly flush: number;
  /** How many one write takes, with its background work. */
  readonly flushes: number;
  /** One write was in flight. Otherwise the count began at a random instant under load. */
  readonly isAlone: boolean;
  /** The files that the flush wrote to. Empty if they are not known. */
  readonly files: readonly string[];
}

/** The figures over time are absent where none were measured, as for servers and Level 1. */
export interface Divergence extends Partial<DivergenceOverTime> {
  /**
   * Set for a server under test, where the counts below are of keys, or of copies whose digests
   * differ. `knownBlocks` then counts those that only lag, and `silentBlocks` those that diverged.
   */
  readonly unit?: "key" | "digest";
  /** Blocks that differ after the faults, and await a resync. */
  readonly knownBlocks: number;
  /** Blocks that differ although both hosts consider them in sync. They always fail the run. */
  readonly silentBlocks: number;
  /** `two` if both disks have changed. */
  readonly way: "none" | "one" | "two";
  /** The check `divergence` has no result, so a 0 in the two counts above means nothing. */
  readonly isUnchecked?: true;
}

/** A period in which both hosts were standalone, and the data that only one of them has. */
export interface SplitBrain {
  /** When the first of the two hosts became standalone. */
  readonly fromMs: number;
  /** One side was discarded or resynced before the disks were compared. */
  readonly isResolved: boolean;
  /** How long both hosts were standalone. Absent if they still were at the end. */
  readonly durationMs?: number;
  /** The host that gave up its side. Absent if neither did. */
  readonly discarded?: string;
  /** Each side's own writes, how many of them were read back, and the blocks that it changed. */
  readonly sides: readonly {
    readonly host: string;
    /** Writes acknowledged only by this side. */
    readonly acknowledged: number;
    /** How many of these were still present when read back on this side. */
    readonly readBack: number;
    /** Blocks that this side changed. Null: not counted. */
    readonly blocks: number | null;
  }[];
  /** Blocks that both sides changed. Null: not counted. */
  readonly bothBlocks: number | null;
}

/** One VM's share of a verdict. */
export interface VmVerdict
  extends Pick<VerdictDocument, "verdict" | "operations" | "lost" | "divergence" | "availability"> {
  readonly vm: string;
  /** At the start of the run. Null: unprotected. */
  readonly level: number | null;
}

/** The application's own words in a run that did not pass, with secrets hidden. */
export interface Quote {
  readonly kind: "reply" | "log";
  /** The error of the request, or the service or node whose log it is. */
  readonly source: string;
  readonly text: string;
  /** How many recorded replies or lines read like this, apart from their numbers. */
  readonly count: number;
}

export interface Tested {
  /** The faults that took effect, such as `kill-host of a`. */
  readonly exercised: readonly string[];
  readonly checked: readonly string[];
  /** Both in one line. */
  readonly summary: string;
}

/** `verdict.json`, and what `run --json` prints. */
export interface VerdictDocument {
  readonly schema: number;
  /** `pass`, `fail`, `unknown` or `broken`. */
  readonly verdict: Verdict;
  readonly scenario: string;
  readonly seed: number;
  readonly bed: string;
  /** 0 for a system without protection levels. */
  readonly level: number;
  /**
   * The guest, topology, timeouts and load. Runs are compared only if these are equal. Null: not
   * recorded.
   */
  readonly conditions: Readonly<Record<string, string>> | null;
  /** Present for a cell of an experiment. */
  readonly vary?: Variation;
  /**
   * Of a server, a compose file or a native guest. `strictness` says where the test was stricter
   * than a usual machine.
   */
  readonly system?: StackFigures & {
    readonly name: string;
    readonly version?: string;
    readonly figures?: Readonly<Record<string, number | null>>;
    readonly notes?: readonly string[];
    /** Where the test was stricter than a usual machine, which may explain a failure. */
    readonly strictness?: readonly string[];
    /** What the run does not show, such as a failover. */
    readonly warnings?: readonly string[];
  };
  /** Present if the run passed. */
  readonly tested?: Tested;
  /** Failed replies and error lines of logs. Absent if the run passed or has none. */
  readonly quotes?: readonly Quote[];
  /** One for each check of a request file that failed. Absent if there are none. */
  readonly stories?: readonly Story[];
  /** Beside `stories`: the path of that file. */
  readonly requestFile?: string;
  /** What the checks of a request file have covered. Absent if it was not read back. */
  readonly coverage?: Coverage;
  /** Only in the summary of a service table. */
  readonly intermittent?: Intermittent;
  /** Only in the summary of a failed run that replaced a Compose service (`replace/<service>`). */
  readonly parts?: readonly PartResult[];
  /** Which proxy ran: `toxiproxy 2.12.0`, `none (sim)`. */
  readonly proxy: string;
  /** Of Faultline itself. */
  readonly commit: string;
  readonly checks: readonly CheckResult[];
  /**
   * Checks that had nothing to judge, and so neither passed nor failed. Absent if there are none.
   */
  readonly notJudged?: readonly Pick<CheckResult, "name" | "why">[];
  /** The downtime after each fault. */
  readonly recovery: readonly Recovery[];
  /** Present for a series (`--failovers`) that ran to its verdict. */
  readonly failovers?: {
    readonly planned: number;
    readonly each: readonly Failover[];
    /** The workload has operations of its own, which `writes` does not count. */
    readonly hasOwnOperations?: true;
  };
  /** Failovers that no step caused. Null: not counted, as in an unfinished run. */
  readonly falseFailovers: number | null;
  /** Only if the reads of a request file can show them, and the check `atomicity` has an answer. */
  readonly halfDoneWrites?: number;
  /** The calls that a suite passed to `measure`. Absent without any. */
  readonly ownCalls?: OwnCalls;
  /** Counts by outcome. `info` means indeterminate. */
  readonly operations: { readonly ok: number; readonly fail: number; readonly info: number };
  /** Acknowledged writes that are gone, and the age of the oldest. */
  readonly lost: Loss;
  /** How far the copies differed. */
  readonly divergence: Divergence;
  /** Present for a cluster with a recovery site. `lost` includes its RPO. */
  readonly dr?: DrFigures;
  /** Present only if the run's checks ask for it. Null if there was no split brain. */
  readonly splitBrain?: SplitBrain | null;
  /**
   * The share of probe writes acknowledged within 2 s, from the first fault to the end. For a compose
   * file, requests that the first fault cut off count too. Null without a probe.
   */
  readonly availability: number | null;
  /** Length of the availability window. The same downtime is a smaller share of a longer window. */
  readonly availabilityOverMs?: number | null;
  /**
   * Latency of the probe's durable writes before the first fault, which shows the cost of distance.
   * Absent if not evaluated.
   */
  readonly calmWriteMs?: {
    readonly n: number;
    readonly p50: number | null;
    readonly p95: number | null;
    readonly p99: number | null;
    readonly max: number | null;
  };
  /** The warm-up had no burst of writes, so latencies may be too high. Absent otherwise. */
  readonly isCold?: boolean;
  /** Absent with one VM. With several, the other figures are totals or those of the worst VM. */
  readonly vms?: readonly VmVerdict[];
  /** Absent if the run has no gates. */
  readonly gates?: readonly GateResult[];
  /** The scenario's reason for its outage. It exempts the run from gate flags. */
  readonly intendedOutage?: string;
  /** Absent if there was no such period. It does not exempt the run from any gate. */
  readonly unavailableByDesign?: readonly Outage[];
  /** Present if the machine or the system was too busy to measure times well: a warning. */
  readonly overload?: string;
  /** Present if the machine withheld CPU time, so that a missed time limit is `unknown`. */
  readonly starved?: string;
  /** Requests a second of an HTTP workload's probe, whether given or chosen. */
  readonly rate?: number;
  /** The command that repeats the run. */
  readonly replay: string;
  /** Set when the verdict is `broken`: the code, message and hint of the harness failure. */
  readonly broken: {
    readonly code: string;
    readonly message: string;
    readonly hint: string;
  } | null;
}

/** The operation that reads a key back. */
export interface KeyRead {
  readonly f: "read" | "list";
  readonly key: string;
}
