/** What is measured at one point of a sweep, and with what. */
import type { LinkDelay } from "../../../harness/rig/rig.ts";
import type { Objective } from "../../../reports/limits/objective.ts";
import type { ScriptedSession } from "../../run/scripted-session.ts";
import type { FlushTimes } from "./flush/flush.ts";
import type { Load } from "./load.ts";
import type { RequestShape } from "./request-shape.ts";
import type { Testbed } from "./testbed.ts";
import type { WorkloadChoice } from "./workload-requests.ts";

/**
 * A resync to extrapolate to this size, outages to replay, or only a count of the load's bytes.
 * Each needs a cluster of its own.
 */
export type Trial =
  | { readonly dataBytes: number }
  | { readonly outages: Outages }
  | { readonly isCountOnly: true };

export interface Outages {
  /** Longest first. */
  readonly lengthsMs: readonly number[];
  readonly timeoutMs: number;
}

/** Plain data, since it may go to a container. */
export interface Method {
  /** Jitter, loss and bandwidth limit between the sites. */
  readonly impairment: LinkDelay | null;
  /** Of each timed phase. */
  readonly samples: number;
  /** Takes fewer samples where the objectives do not need them. */
  readonly isAdaptive?: boolean;
  /** The answer depends on this one point, so it takes more samples while they can decide it. */
  readonly isAsked?: boolean;
  readonly objectives?: readonly Objective[];
  readonly request?: RequestShape | undefined;
  readonly workload?: WorkloadChoice | undefined;
  /** Requests a second. Without requests, writes or reads. */
  readonly rate?: number | undefined;
  /** Of each write. */
  readonly valueBytes?: number | undefined;
  readonly flush?: FlushTimes | undefined;
  /** Counts the bytes between the sites, even if that takes another proxy. */
  readonly isCounted?: boolean;
  /** Takes the place of the usual experiment. */
  readonly trial?: Trial;
  /** The time of day in milliseconds by which the point ends, with what it has by then. */
  readonly endsAt?: number | undefined;
  /** Leaves out the throughput and the site loss. */
  readonly isLatencyOnly?: boolean;
}

export interface Experiment extends Method {
  readonly bed: Testbed;
  readonly load: Load;
  readonly session: ScriptedSession;
  /** Earlier than `endsAt`, by the time that the site loss and the checks need. */
  readonly samplingEndsAt?: number | undefined;
  /** See `TimedOptions`. */
  readonly pause?: (() => Promise<void> | null) | undefined;
  readonly onStep?: ((line: string) => void) | undefined;
}
