/** What is measured at one point of a sweep, and with what. */
import type { LinkDelay } from "../../../harness/rig/rig.ts";
import type { Objective } from "../../../reports/limits/objective.ts";
import type { ScriptedSession } from "../../run/scripted-session.ts";
import type { RequestShape } from "./flags.ts";
import type { Load } from "./load.ts";
import type { Testbed } from "./testbed.ts";
import type { WorkloadChoice } from "./workload-requests.ts";

/** Plain data, since it may go to a container. */
export interface Method {
  /** Jitter, loss and bandwidth limit between the sites. */
  readonly impairment: LinkDelay | null;
  /** Of each timed phase. */
  readonly samples: number;
  /** Takes fewer samples where the objectives do not need them. */
  readonly isAdaptive?: boolean;
  /** The point was undecided. An early yes now would be a second try at the same odds. */
  readonly isRepeat?: boolean;
  readonly objectives?: readonly Objective[];
  readonly request?: RequestShape | undefined;
  readonly workload?: WorkloadChoice | undefined;
  /** Requests a second. Without requests, writes or reads. */
  readonly rate?: number | undefined;
  /** Leaves out the throughput and the site loss. */
  readonly isLatencyOnly?: boolean;
}

export interface Experiment extends Method {
  readonly bed: Testbed;
  readonly load: Load;
  readonly session: ScriptedSession;
  /** See `TimedOptions`. */
  readonly pause?: (() => Promise<void> | null) | undefined;
  readonly onStep?: ((line: string) => void) | undefined;
}
