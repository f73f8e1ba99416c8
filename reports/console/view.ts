/**
 * The messages between the web console's server and the browser. The server sends the view of a
 * live cluster, and the browser sends the user's actions. Times are seconds on the run's clock.
 */
import type { Fact } from "../model/fact.ts";
import type { FaultSpan } from "../model/timeline.ts";
import type { Interval } from "../model/traffic.ts";

/** The page offers this WebSocket subprotocol, and its token as a second one. */
export const PROTOCOL = "faultline-console";
/** The WebSocket close code for a missing or wrong token. */
export const UNAUTHORIZED = 4401;
export const CHART_SECONDS = 60;

export interface State {
  readonly label: string;
  /** One of the report's colours, such as `var(--green)`. */
  readonly colour: string;
}

/** A request to the live cluster, the same as the CLI sends. */
export interface Request {
  readonly op: string;
  readonly [argument: string]: unknown;
}

export interface Action {
  /** On the button: "Kill". */
  readonly label: string;
  /** Unambiguous on its own: "Kill host a". */
  readonly title: string;
  /** Null while the action is not possible. */
  readonly request: Request | null;
  /** The consequence of a destructive action, which the user must confirm. */
  readonly warning?: string;
}

export interface Item {
  readonly name: string;
  readonly state: State;
  readonly detail: string;
  readonly actions: readonly Action[];
}

export interface NodeItem extends Item {
  /** The process name, as links use it. */
  readonly id: string;
  readonly vms: readonly string[];
  readonly components: readonly State[];
}

export interface Site {
  readonly name: string;
  readonly nodes: readonly NodeItem[];
  readonly actions: readonly Action[];
}

export interface VmItem extends Item {
  readonly addresses: readonly string[];
  /** A shell command that connects to it. */
  readonly connect: string | null;
  readonly resyncPercent: number | null;
}

export interface LinkItem extends Item {
  readonly ends: readonly [string, string];
  readonly isDown: boolean;
}

export interface Alert {
  readonly message: string;
  readonly hint: string;
  /** It reports a recent event, and not the present state. */
  readonly isPast?: boolean;
  readonly actions: readonly Action[];
}

export interface Distance {
  readonly rttMs: number;
  readonly routeFactor: number;
  readonly unit: "mi" | "km";
  /** The round trip that the hosts' timeouts were sized for. Null: the system has its own. */
  readonly assumedRttMs: number | null;
}

export interface LogLine {
  readonly at: number;
  readonly text: string;
  readonly isNotable: boolean;
}

export interface ClusterView {
  /** The Unix time from which the log's seconds count. */
  readonly startedAtMs: number;
  readonly name: string;
  readonly state: State;
  readonly facts: readonly Fact[];
  readonly sites: readonly Site[];
  readonly vms: readonly VmItem[];
  readonly links: readonly LinkItem[];
  readonly alerts: readonly Alert[];
  readonly healAll: Action;
  /** Null unless the cluster has two sites. */
  readonly distance: Distance | null;
  /** The latest events, newest first: as plain sentences, and with protocol detail. */
  readonly log: { readonly story: readonly LogLine[]; readonly detail: readonly LogLine[] };
}

export type LatencyPoint = Pick<Interval, "to" | "writeP50Ms" | "writeMaxMs">;

/** The blocks that differ between the VM's copies. A point holds until the next. */
export interface DivergencePoint {
  readonly at: number;
  readonly blocks: number;
  /** In a split brain: the differing blocks that each host has written. */
  readonly sides?: Readonly<Record<string, number>>;
}

export interface ChartView {
  /** The VM and site that the latency is measured at, one of `targets`. */
  readonly target: string;
  readonly targets: readonly string[];
  readonly now: number;
  readonly points: readonly LatencyPoint[];
  /** Empty without mirrored disks. */
  readonly divergence: readonly DivergencePoint[];
  readonly faults: readonly FaultSpan[];
  readonly facts: readonly Fact[];
}

export interface Outcome {
  readonly title: string;
  /** Null if the action succeeded. */
  readonly error: string | null;
}

/** Each message replaces the parts that it carries. */
export interface ServerMessage {
  readonly cluster?: ClusterView;
  /** Null for a system without a client. */
  readonly chart?: ChartView | null;
  readonly outcome?: Outcome;
  /** The last message of a cluster that stops. */
  readonly hasStopped?: true;
}

export type PageMessage =
  | { readonly watch: string }
  | { readonly title: string; readonly request: Request };
