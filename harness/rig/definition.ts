/**
 * The contract of a kind of system under test: what the harness knows before it starts one.
 * harness/systems/registry.ts lists the definitions.
 *
 * `start` runs the system on a bed (a test environment, such as the simulator or local processes).
 * It returns a rig: the running system with its bed and clients. The pair is Faultline's two-host
 * system with a mirrored disk. The pool restarts VMs from shared storage.
 */

import type * as v from "valibot";
import type { RunChecker } from "../check/checker.ts";
import type { AuditFigures } from "../check/disk/audit-event.ts";
import type { DurabilityFigures } from "../check/durability/durability.ts";
import type { Disruption } from "../check/shared/events.ts";
import type { AnyOperation, Operation } from "../check/shared/operations.ts";
import type { BedName } from "../record/beds.ts";
import type {
  CheckResult,
  HistoryLine,
  Micros,
  Outage,
  RunEvent,
  StackFigures,
  VerdictDocument,
} from "../record/types.ts";
import type { Extensions } from "./custom-fault.ts";
import type { ProfileName } from "./profiles.ts";
import type {
  Capability,
  ClusterSpec,
  Rig,
  SiteName,
  SystemSpec,
  Topology,
  WorkloadSpec,
} from "./rig.ts";
import type { SystemStates } from "./states.ts";

/**
 * The core that every system supplies, and optional parts. Shared code reads the part that it needs
 * and does not ask which system it has.
 */
export interface SystemDefinition extends Extensions {
  readonly name: string;
  /** One line for `faultline list`. */
  readonly summary: string;
  /** The protection level in verdicts; 0 for none. Default: the plan's. Decide by capabilities. */
  readonly level?: number;
  readonly capabilities: readonly Capability[];
  /** Schema of `options`. It must accept its own output, which plans store. */
  readonly options: v.ObjectEntries;
  /**
   * The topology fields that apply to the system. A scenario that sets another is refused, because
   * ignoring it would mislead. Default: all, subject to `validate`.
   */
  readonly settings?: readonly (keyof ClusterSpec)[];
  /** Throws BAD_SCENARIO for a cluster whose options are valid alone but not together. */
  validate?(spec: ClusterSpec): void;
  /** Lets a scenario's targets be checked before anything starts. */
  topology(spec: ClusterSpec): Topology;
  /** One entry for each bed that the system runs on. Import the bed lazily. */
  readonly start: { readonly [Bed in BedName]?: StartSystem };
  /** The system's own checkers. They run on every record. */
  check?(record: SystemRecord): SystemFindings | undefined;
  /** The results of `check` that also count in an unfinished run; see `RunChecker.isSafety`. */
  readonly safetyChecks?: readonly string[];
  /** Configurations that `faultline compare` offers, by name. */
  readonly contenders?: Readonly<Record<string, Contender>>;

  readonly timing: Timing;
  readonly vms?: VmHosting;
  readonly servers?: ServerSystem;
  readonly stack?: ComposeStack;
  readonly random?: RandomPlans;
}

/** How long the system takes to notice a fault and to recover. All times are in milliseconds. */
export interface Timing {
  /** The timeouts that decide how long a failover takes, by name. */
  timeouts?(spec: ClusterSpec): Readonly<Record<string, number>>;
  /** The option that stands for `--failure-timeout`. */
  readonly timeoutOption?: string | undefined;
  /** How long a fault can go unnoticed. A state counts as converged once it has lasted so long. */
  unnoticedMs?(spec: ClusterSpec): number;
  /** The longest time from a primary's failure until another node serves. See `failoverMsOf`. */
  failoverMs?(spec: ClusterSpec): number;
  /**
   * How long the system itself allows for a recovery. It raises a scenario's default deadline, and
   * a recovery after the deadline is still awaited and reported.
   */
  recoverMs?(spec: ClusterSpec, longestFaultMs: number): number;
}

/** The part of a system whose hosts run guests in VMs: the pair and the pool. */
export interface VmHosting {
  /** How long a host may be silent before its VMs move. */
  failureTimeoutMs(spec: ClusterSpec): number;
  /** Checks each VM's part of the record, before the shared checks read it. */
  check?(record: VmRecord): VmFindings;
  readonly states?: SystemStates;
  /** How a live cluster restarts as this system, or leaves it, and keeps its VM. */
  readonly migration?: {
    /** Throws BAD_SCENARIO unless both clusters run the same one VM. */
    requireSameVm(own: ClusterSpec, other: ClusterSpec): void;
    /** Rewrites a stopped cluster's data folder. Returns the folder that has the old files. */
    moveData(folder: string, level: number, spec: ClusterSpec): string;
  };
}

/** The part of a system whose nodes are other people's servers: an adapter or a compose file. */
export interface ServerSystem {
  /** The methods of its client. Unknown for a record whose adapter is not loaded. */
  operations?(spec: Pick<ClusterSpec, "options">): readonly string[];
  /** Time between two writes of the client that measures downtime. Overrides the bed's default. */
  readonly probePeriodMs: number;
  /** False if no other site takes over from a lost one. `limits` then measures no site loss. */
  readonly hasTakeover?: boolean;
  /** Its clients bypass the proxies, so they cannot be placed at a site. */
  readonly hasDirectClients?: boolean;
  /** The version of the server that the system needs. Throws SERVER_NOT_FOUND. */
  installed?(env: StartContext["env"]): Promise<string | undefined>;
  /** Throws if a run needs block devices that it cannot have on this machine. */
  requireDevices?(spec: SystemSpec, needs: DeviceNeeds): void;
}

/**
 * The part of a system that a compose file defines. Its nodes are containers: URLs name them as
 * hosts, and they inherit no CPU affinity. The optional members need the file to be loaded.
 */
export interface ComposeStack {
  /** Turns the system's shorthand flags into `option`. Throws UsageError. */
  expandFlags<Given extends SystemFlags>(given: Given): Given;
  /** The compose files and client modules that define the system. */
  readonly files?: readonly string[];
  /** The rows of the table of services and faults that `run` prints if no scenario is named. */
  readonly services?: readonly ServiceFacts[];
  readonly copies?: StackCopies;
  /** What `faultline init` writes a scenario for. */
  starters?(): readonly StarterTarget[];
  /** The services for which `faultline init` writes a `COUNT`. */
  readonly counted?: readonly string[];
  /** Where `faultline init` suggests that clients connect, the likeliest first. */
  entrances?(env: StartContext["env"]): Promise<readonly Entrance[]>;
  /** As `validate`, for what only the whole plan shows, with the flags applied to it. */
  validateRun?(spec: SystemSpec, run: PlannedRun): void;
}

/** What limits the copies of a compose file's services that run side by side. */
export interface StackCopies {
  /** Why two copies would disturb each other. Null if they would not. */
  readonly conflict: string | null;
}

/** How random plans are drawn for the system. */
export interface RandomPlans {
  /** The fields of a random plan for any profile, from a system that also draws its cluster. */
  plan?(request: RandomRequest): object;
  /** Scenario fields for one seed of the random profile that has the system's name. */
  scenario?(seed: number): Fields;
  /** The same for the profile `native`. */
  nativeScenario?(seed: number): Fields;
  /** What random plans may do to a system without `scenario`; see `Adapter.tolerates`. */
  readonly tolerates?: Readonly<Record<string, boolean>> | undefined;
  /**
   * The coverage points (rare branches) that many seeds of random plans must reach at this level.
   */
  coveragePoints?(level: number): readonly string[];
}

export interface RandomRequest {
  readonly profile: ProfileName;
  readonly seed: number;
  readonly level: ClusterSpec["level"];
  /** The default size of the volume. */
  readonly volumeBlocks: number;
  /** The plan's fields for a named workload. */
  readonly loadFor: (
    name: string,
    clients: Required<Pick<WorkloadSpec, "sites" | "keys">>,
  ) => { readonly spec: WorkloadSpec & { readonly valueBytes: number } };
}

export interface StarterTarget {
  /** The node to restart. */
  readonly name: string;
  readonly service: string;
}

export interface Entrance {
  /** The origin of an HTTP server, or the URL of a protocol's client. */
  readonly url: string;
  /** The same server at `localhost`, if the file publishes its port. */
  readonly publishedUrl?: string;
  /** Where the port was found, such as `its health check`. */
  readonly evidence: string;
  /** Of an HTTP server. */
  readonly service?: string;
  /** Nothing in the file makes another entrance likelier. */
  readonly isTied?: boolean;
}

export interface ServiceFacts {
  readonly name: string;
  /** How long it may take to stop. Undefined: the default. */
  readonly graceMs: number | undefined;
  readonly hasLinks: boolean;
}

/** Passes a running system from one run to the next. Its owner must tear down what is parked. */
export interface Spare {
  parked: {
    /** The nodes that completed during the start. */
    readonly finished: readonly string[];
    /** The nodes that have no writable volume, from the compose file or from their image. */
    readonly withoutVolume?: readonly string[];
    teardown(): Promise<readonly string[]>;
  } | null;
}

export interface SystemFlags {
  readonly guest?: string | undefined;
  readonly system?: string | undefined;
  readonly option?: Readonly<Record<string, string>> | undefined;
  readonly workload?: string | undefined;
  readonly site?: readonly string[] | undefined;
  readonly plan?: string | undefined;
}

export interface PlannedRun {
  /** The `on` of each step. */
  readonly targets: readonly string[];
  /** The host in the URL of an HTTP workload. */
  readonly host?: string | undefined;
  readonly port?: number | undefined;
  /** A service in which a request file runs a command. */
  readonly service?: string;
}

type Fields = Readonly<Record<string, unknown>>;

/** Returns the scenario fields, including `steps`, that apply this fault to the system. */
export type Contender = (step: Fields & { readonly fault: string }) => Fields;

/** Returns once every process runs. If it throws, it leaves nothing running. */
export type StartSystem = (spec: ClusterSpec, context: StartContext) => Promise<Rig>;

export interface StartContext {
  /** The run folder. Empty in a simulation that writes nothing. */
  readonly runDir: string;
  readonly scenario: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly probePeriodMs?: number;
  readonly onProgress?: (line: string, isLongWait?: boolean) => void;
  readonly signal?: AbortSignal | undefined;
  /** Replaces the built host program. */
  readonly hostCommand?: readonly string[] | undefined;
  /** The value of `--ssh`. */
  readonly ssh?: string | undefined;
  /** The cluster stays up for a user, with the `--data` and `--port` of `faultline up`. */
  readonly isKept?: boolean;
  readonly dataDir?: string | undefined;
  readonly port?: number | undefined;
  /** The planned faults that need the nodes' data on block devices. */
  readonly diskFaults?: readonly string[];
  /** The same faults with their targets, as the plan names them. */
  readonly diskSteps?: readonly { readonly fault: string; readonly on: string }[];
  /** Such faults may come. Devices are then used if this machine can provide them. */
  readonly mayBreakDisks?: boolean;
  /** The plan has `jump-clock`. A random plan only wants it, and skips the step if need be. */
  readonly clockJumps?: "needed" | "wanted" | undefined;
  /** The share of simulated kills that wait for the middle of a host's next step. */
  readonly killAtEffectPerMille?: number;
  /** A fixed time for each operation, in place of the simulator's random hardware delays. */
  readonly processingMs?: number;
  /** A system that can be reused starts from here, and is parked here by its teardown. */
  readonly spare?: Spare | undefined;
  /** Called once a native guest serves. The start waits for it. */
  readonly startApplication?: ((rig: Rig) => Promise<void>) | undefined;
  /** A load that may begin in the guest's native set-up, and is told if it does. */
  readonly loadOfGuest?:
    | (Pick<WorkloadSpec, "workload" | "options"> & { onSend(): void })
    | undefined;
  /** The cluster number to try first. It decides the addresses. */
  readonly number?: number | undefined;
}

export type DeviceNeeds = Pick<StartContext, "env" | "diskFaults" | "diskSteps" | "mayBreakDisks">;

export interface SystemRecord {
  readonly isSimulated?: boolean;
  /** The load consists of the user's HTTP requests. */
  readonly hasApplication?: boolean;
  readonly spec: ClusterSpec;
  readonly lines: readonly HistoryLine[];
  readonly operations: readonly Operation[];
  /** Those that no promotion of a recovery site gave up. Default: all. */
  readonly surviving?: readonly Operation[];
  readonly events: readonly RunEvent[];
  /** What the definition of a fault declares. */
  readonly disruptionOf: (fault: string) => Disruption | undefined;
}

export interface SystemFindings extends StackFigures {
  readonly checks: readonly CheckResult[];
  /** Outages from which the system does not claim to protect. */
  readonly unavailableByDesign?: readonly Outage[];
  /** Stored in the verdict under `system`. */
  readonly figures?: Readonly<Record<string, number | null>>;
  readonly name?: string;
  readonly version?: string;
  /** Sentences that reports print with the figures. */
  readonly notes?: readonly string[];
  /** Where the test was stricter than a usual machine. Reports print them beside a failure. */
  readonly strictness?: readonly string[];
  /** Sentences that say what the run does not show. Every report format repeats them. */
  readonly warnings?: readonly string[];
}

export interface VmRecord extends Omit<SystemRecord, "disruptionOf"> {
  /** The checks that the plan selects. */
  readonly selected: readonly string[];
  readonly clientSites: readonly SiteName[];
  readonly isSplitExpected: boolean;
  readonly hasFaults: boolean;
  /** End of the fault phase. Null: the run did not get there. */
  readonly watchedTo: Micros | null;
  /** The disk audit at that time. */
  readonly audit: AuditFigures | null;
  impairments(): readonly Impairment[];
}

/** The processes and links that a step impaired, and for how long. */
export interface Impairment {
  readonly fault: string;
  /** Process names and link ids. Empty for an operator command or a harmless fault. */
  readonly parts: readonly string[];
  /** A disk that is slow but usable, which its host must keep if no other copy can serve. */
  readonly isTolerable: boolean;
  readonly from: Micros;
  readonly to: Micros;
  readonly isPowerLoss: boolean;
  readonly unnoticedMs: number;
}

export interface VmFindings {
  /** Results that replace those of the selectable checkers, by name. Called only if selected. */
  readonly selectable: Readonly<Record<string, (() => CheckResult) | undefined>>;
  /** Its other checkers. In a verdict, each precedes the shared checker that `before` names. */
  readonly checkers: readonly (RunChecker<void> & { readonly before: string })[];
  /** The history without the writes that the system is allowed to give up. Default: all of it. */
  readonly surviving?: readonly AnyOperation[] | undefined;
  /** Present after a split brain that the plan allows, when each side had its own data. */
  readonly durabilityBySide?: (() => DurabilityFigures) | undefined;
  /** Its fields of the verdict, given what the durability checker found. */
  figures(
    lost: VerdictDocument["lost"],
  ): Pick<VerdictDocument, "lost" | "dr" | "splitBrain" | "unavailableByDesign">;
}
