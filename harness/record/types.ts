/**
 * What a run leaves behind (docs/reference/record.md). All times are microseconds on the run's own clock, which starts at 0 when the bed begins to come up:
 * the machine's monotonic clock in `local`, the virtual clock in `sim`.
 */
import type { DrFigures } from "./dr.ts";

export const RECORD_SCHEMA = 1;

/** Unit: microseconds since the run's start. Integer. */
export type Micros = number;

export type OperationName = "read" | "write" | "cas" | "append" | "list" | "delete" | "ping";

/** First line of `history.ndjson`. */
export interface HistoryHeader {
  readonly type: "header";
  readonly schema: number;
  readonly scenario: string;
  readonly seed: number;
}

/**
 * One line of a history. `ok`, `fail` (certainly did not happen) and `info` (may have happened, may still happen) end the `invoke` with the same `op`.
 * A `process` has one operation under way; after an `info` it is not used again.
 */
export type HistoryEvent = {
  readonly at: Micros;
  readonly process: number;
  /** Number of the operation, unique in the history. */
  readonly op: number;
} & (
  | {
      readonly type: "invoke";
      readonly f: OperationName;
      readonly key: string;
      /** Value written or appended; null for reads. */
      readonly value: string | null;
      /** Of a `cas` alone: the value that it replaces; null: the key must be missing. */
      readonly expected?: string | null;
      /** `probe`: on the probe's fixed timetable; `load`: closed loop; `readback`: the workload's own or the final reads. */
      readonly role: "probe" | "load" | "readback";
      /** Switch whose address of the VM the client used: `s1`. Absent where there is only one. */
      readonly site?: string;
      /** Absent if the cluster has one VM. */
      readonly vm?: string;
    }
  /** `value`: what a read returned (null: no such key), the elements of a list, else null. */
  | { readonly type: "ok"; readonly value: string | null | readonly string[] }
  | { readonly type: "fail"; readonly error: string }
  | { readonly type: "info"; readonly error: string }
);

/** Marks of the workload's phases: also lines of the history. */
export interface HistoryPhase {
  readonly type: "phase";
  readonly at: Micros;
  readonly phase: "warm-up" | "calm" | "fault" | "final-reads" | "end";
}

/** Worst gap of the client process's event loop, reported every 100 ms at most. */
export interface HistoryLag {
  readonly type: "lag";
  readonly at: Micros;
  /** Unit: microseconds. */
  readonly lagUs: number;
}

export type HistoryLine = HistoryHeader | HistoryEvent | HistoryPhase | HistoryLag;

export type { EventName, RunEvent } from "./events.ts";

export type Verdict = "pass" | "fail" | "unknown" | "broken";

export interface CheckResult {
  readonly name: string;
  readonly verdict: Exclude<Verdict, "broken">;
  /** One sentence: what was looked at and found, with n. */
  readonly why: string;
}

export interface Stages {
  readonly detectMs: number | null;
  readonly arbitrateMs: number | null;
  readonly startMs: number | null;
  readonly serveMs: number | null;
}

/** Latency of the probe's writes in one period. Unit: milliseconds. */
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

export const GATE_NAMES = [
  "maxDowntimeMs",
  "maxRedundancyMs",
  "minAvailability",
  "maxWriteLatencyMs",
] as const;
export type GateName = (typeof GATE_NAMES)[number];

/** Limits on a run's figures. `minAvailability` is a share from 0 to 1. */
export type Gates = { readonly [Name in GateName]?: number };

export interface GateResult {
  readonly gate: GateName;
  readonly source: "expect" | "flag";
  readonly limit: number;
  /** The worst value, or its lower bound. Null: not measured. */
  readonly value: number | null;
  readonly verdict: CheckResult["verdict"] | "exempt";
  readonly why: string;
}

/** A period in which the service stopped because no host could run the VM safely. */
export interface Outage {
  readonly fromMs: number;
  readonly durationMs: number;
  readonly why: string;
}

export interface Recovery {
  readonly fault: string;
  readonly target: string;
  /** Whose probe saw it: the site's switch. Absent where there is one probe. */
  readonly site?: string;
  /** Absent if the cluster has one VM. */
  readonly vm?: string;
  /** Null: unknown (no durable ack after the fault, silence at the end, or too coarse a resolution). */
  readonly interruptionMs: number | null;
  /** The same gap even where the resolution makes it unknown: percentiles then count `measuredMs` + `resolutionMs`. Null: no durable ack after the fault. */
  readonly measuredMs: number | null;
  readonly resolutionMs: number | null;
  /** There where the service, or a session, was silent as the window ended, for more than 5 × the longest gap of the calm phase: for how long. */
  readonly silentMs?: number;
  readonly stages: Stages;
  /** Null: not duplex again (left dead by the plan, or not reached). */
  readonly redundantMs: number | null;
  /** Other gaps of durable acks above 5 × the longest gap of the calm phase. */
  readonly otherGaps: readonly { readonly atMs: number; readonly gapMs: number }[];
  /** Absent in records of version 0.1.0. */
  readonly writeLatencyMs?: FaultLatency;
}

export interface Divergence {
  readonly knownBlocks: number;
  readonly silentBlocks: number;
  readonly way: "none" | "one" | "two";
}

/** Two hosts went on alone at once: since when, and what only one of them has. */
export interface SplitBrain {
  /** When the first of both went on alone. */
  readonly fromMs: number;
  /** One side was given up, or made whole again, before the disks were compared. */
  readonly isResolved: boolean;
  readonly sides: readonly {
    readonly host: string;
    /** Writes acknowledged by this side alone. */
    readonly acknowledged: number;
    /** Of these, still there when they were read back on this side. */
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

/** `verdict.json`, and what `run --json` prints. */
export interface VerdictDocument {
  readonly schema: number;
  readonly verdict: Verdict;
  readonly scenario: string;
  readonly seed: number;
  readonly bed: string;
  /** 0 for a system without protection levels. */
  readonly level: number;
  /** Absent for the pair. */
  readonly system?: {
    readonly name: string;
    readonly version?: string;
    readonly figures?: Readonly<Record<string, number | null>>;
    readonly notes?: readonly string[];
  };
  /** Which proxy ran: `toxiproxy 2.12.0`, `none (sim)`. */
  readonly proxy: string;
  readonly commit: string;
  readonly checks: readonly CheckResult[];
  readonly recovery: readonly Recovery[];
  readonly operations: { readonly ok: number; readonly fail: number; readonly info: number };
  readonly lost: { readonly acknowledged: number; readonly oldestMs: number | null };
  readonly divergence: Divergence;
  /** Present for a cluster with a recovery site. `lost` includes its RPO. */
  readonly dr?: DrFigures;
  /** Of a run whose checks ask for it alone. Null: there was none. */
  readonly splitBrain?: SplitBrain | null;
  /** Share of probe slots served between fault instant and end, 0…1; null without a probe. */
  readonly availability: number | null;
  /** How long that was: one interruption is a smaller share of a longer watch. Unit: milliseconds. */
  readonly availabilityOverMs?: number | null;
  /** What a durable write of a probe took before the first fault: the price of the distance. Absent: not judged. Unit: milliseconds. */
  readonly calmWriteMs?: {
    readonly n: number;
    readonly p50: number | null;
    readonly p95: number | null;
    readonly p99: number | null;
    readonly max: number | null;
  };
  /** Absent with one VM. With several, the other figures are totals or those of the worst VM. */
  readonly vms?: readonly VmVerdict[];
  /** Absent if the run has no gates. */
  readonly gates?: readonly GateResult[];
  /** The scenario's reason for its outage. It exempts the run from gate flags. */
  readonly intendedOutage?: string;
  /** Absent if there was no such period. It does not exempt the run from any gate. */
  readonly unavailableByDesign?: readonly Outage[];
  /** Present if the machine was too busy to measure times well: a sentence for users. */
  readonly overload?: string;
  readonly replay: string;
  /** Set when the verdict is `broken`: code, message and hint of the rig's failure. */
  readonly broken: {
    readonly code: string;
    readonly message: string;
    readonly hint: string;
  } | null;
}
