/**
 * The fields of each event in `events.ndjson`. docs/internals/events.md explains the common ones.
 * The nodes' own types must be assignable to these, which the simulator's drivers check. Times whose
 * names end in `AtUs` are on the run clock.
 *
 * Some stored names need a translation. `hasBitten`: the fault took effect. `mark`: a coverage
 * point was reached. `page`: a host persisted its metadata, in which `right` is what it may do
 * without its peer. `gen` and `n`: the id and number of a generation, a period in which those
 * rights do not change. `holder`: the host that a quorum service has allowed to run standalone.
 */

import type { AimEvents } from "./aim-events.ts";
import type { DivergenceSample } from "./divergence.ts";
import type { GuestEvents } from "./guest-events.ts";
import type { CallPeriod, OwnCalls } from "./own-calls.ts";
import type { Hit, Traffic } from "./traffic.ts";

export interface EventFields
  extends HarnessEvents,
    GuestEvents,
    ProcessEvents,
    HostEvents,
    AimEvents,
    DrEvents,
    QuorumEvents,
    SwitchEvents {}

type None = Readonly<Record<never, never>>;

/** Identifies one injected fault or operator command. */
export interface InjectionFields {
  fault: string;
  target: string;
  /** From 1. */
  step?: number;
  atInjectUs: number;
}

interface HarnessEvents {
  fault: InjectionFields & { state: "injected" | "healed" };
  proof: InjectionFields & {
    hasBitten: boolean;
    why: string;
    /** The step that replaced the fault, for a time or for good. */
    replacedBy?: number;
  };
  /** The result of a checker of a user's workload. */
  "workload-check": { name: string; verdict: "pass" | "fail" | "unknown"; why: string };
  /** Names the requests of a request file that were not sent. */
  "requests-ignored": { why: string };
  exit: {
    process: string;
    status: number | null;
    signal: string | null;
    expected: boolean;
    /** It ended by itself, but a restart policy or its full disk covers that. */
    isCrash?: boolean;
  };
  asked: { op: string; on: string; keep: string | undefined };
  audit: AuditFields;
  divergence: DivergenceSample;
  /** A host got a snapshot of its disk from that time, or with 0 a blank disk. */
  "disk-replaced": { host: string; savedAtUs: number };
  /** What a suite's `measure()` recorded. */
  "own-calls": { figures: OwnCalls; periods?: readonly CallPeriod[] };
  /** What a suite's `audit()` found. */
  "interim-audit": AuditFields;
  /** For that audit, the harness held the clients' input from then until this event. */
  "audit-pause": { fromAtUs: number };
  converged: {
    converge: string;
    hosts: string;
    convergedAtUs: number;
    lateAfterMs?: number;
    /** Some requests were served again, but not steadily. */
    isUnsteady?: boolean;
  };
  /** Other work took this `share` of a busy thread's time, which is too little to starve a run. */
  contended: { why: string; share: number };
  /** The machine withheld CPU time during the fault phase, from whose start `stallsMs` counts. */
  starved: { why: string; stallsMs?: readonly (readonly [from: number, to: number])[] };
  /** An estimate of what the nodes of a site must add to their clock to get the controller's. */
  "site-clock": { site: string; nodes: readonly string[]; offsetUs: number; errorUs: number };
  /** The real link between two sites carried nothing, and no fault was the cause. */
  "link-silent": { sites: readonly string[]; fromAtUs: number; forUs: number };
  /** The most memory that the agent of a site held. */
  agent: { site: string; peakBytes: number };
  "not-converged": { converge: string; hosts: string };
  "not-redundant": { hosts: string };
  "not-reached": { step: number; name: string; after: string | null; exited?: string };
  "not-quiet": { withinUs: number };
  "never-served": { why: string };
  "passed-over": { step: number; name: string; why: string };
  /** The first violation that a search found between two rounds. */
  finding: { check: string; why: string };
  /** A search ended this run before its final checks. */
  "cut-short": { by: "time-limit" | "interrupt" };
  "handed-over": None;
  /** Only in stored runs: their read-back injected the last fault again, without load. */
  "fault-repeated": None;
  /** The result of a checker that an adapter or a suite added. */
  check: { name: string; verdict: "pass" | "fail" | "unknown"; why: string };
  /** What a checker's `ask` returned for a node, or why it threw. */
  answer: { checker: string; node: string; value?: unknown; error?: string };
  /** The console has moved the sites. */
  distance: { miles: number; rttMs: number; unit?: "mi" | "km" };
  teardown: None;
  /** In a live cluster, a process was paused or resumed from outside, as by Docker or `kill`. */
  frozen: { process: string };
  thawed: { process: string };
  /** In a live cluster, a running process has stopped replying to the harness, or replies again. */
  unreachable: { process: string; silentMs: number | null };
  reachable: { process: string };
  "stray-output": { process: string; text: string };
  threw: { process: string; why: string; stack: readonly string[] };
  violation: { name: string; detail: string };
  system: {
    name: string;
    version: string | null;
    isOnTmpfs: boolean;
    /** Present if the data nodes are on block devices. */
    mount?: "loop" | "fuse2fs";
    /** A power loss cannot undo the renames whose folder was not synced. */
    hidesFolderSyncs?: boolean;
    /** It has one node, and so no links between nodes. */
    isSingle?: boolean;
  };
  promoted: { host: string };
  /** The primary gave up its role, and got it back before any other node took it. */
  "re-elected": { host: string };
  /** `leader` led at the start, so it changed sites with the first node. */
  placed: { leader: string; first: string };
  /** What a power loss did to a node's disk besides dropping writes. */
  torn: { process: string; changes: readonly string[] };
  /** The simulated disks of these volumes of a compose file dropped their unsynced writes. */
  "power-lost": { volumes: readonly string[] };
  /** The servers do not reply to the adapter's ping there, so twin proxies take the probes. */
  "mute-ports": { ports: readonly number[] };
  /** Only in records from before `mute-ports`. */
  "ping-unanswered": { ports: readonly number[] };
  "no-baseline": { why: string };
  /** The requests that an application served at once after the faults, and on a fresh copy. */
  capacity: { slots: number; fresh: number; waitedMs: number };
  /** The deadline of the recovery counts from `dueAtUs`, when this log line promised a retry. */
  "retry-announced": { process: string; line: string; dueAtUs: number };
  /**
   * A line of a server's output. Its source is `server a`. An adapter's node is stamped when the
   * harness read it. A container's sample is added when the run ends, with Docker's timestamps.
   */
  log: { process: string; line: string };
  redundancy: { isRedundant: boolean };
  /**
   * What the proxy containers ("holders") of a compose file's services have counted, and what the
   * run leaves unchecked.
   */
  stack: {
    name: string;
    proxied: number;
    direct: readonly string[];
    warnings: readonly string[];
    notes: readonly string[];
    hits?: readonly Hit[];
    withoutPolicy?: readonly string[];
  };
  "late-jobs": { services: readonly string[] };
  /** The flows between a compose file's services, idle and under load. */
  traffic: Traffic;
  stability: {
    stableMs: number;
    restarted: readonly string[];
    crashing: readonly { service: string; crashes: number; status: number | null }[];
    isCutShort: boolean;
  };
  /** `guessed`: closed before their sender was known, and perhaps delayed or lost for that. */
  connections: { samples: number; proxied: number; direct: readonly string[]; guessed?: number };
}

export interface AuditFields {
  name: string;
  verdict: string;
  why: string;
  /** Null: the disks could not be compared, and the fields below are absent. */
  way: "none" | "one" | "two" | null;
  /** Set if a server's copies were compared, and not the pair's disks. */
  of?: "copies";
  isSkipped?: boolean;
  unit?: "key" | "digest";
  knownBlocks?: number;
  silentBlocks?: number;
  isSplit?: boolean;
  leftHost?: string | null;
  rightHost?: string | null;
  leftBlocks?: number;
  rightBlocks?: number;
  bothBlocks?: number;
  maps?: readonly object[];
}

interface ProcessEvents {
  /** The harness reports a restart. A real process also reports its `role`, `name` and `pid`. */
  started: { process?: string; life?: number };
  ended: { exit: string; why: string };
  failed: { code: string; why: string };
  invariant: { rule: string };
  mark: { mark: string };
}

interface HostEvents {
  page: { right: string; copy: string; gen: string | null; n: number; why: string };
  session: { state: "open" | "closed"; verdict: string | null; why: string };
  suspect: { why: string };
  claim: { state: "sent" | "granted" | "refused" | "cancelled"; from?: string; gen: string };
  vm: {
    state: "booting" | "ready" | "announced" | "suspended" | "resumed" | "stopped" | "trapped";
    boot: string;
    why: string;
    stalledMs?: number;
    /** With `trapped`: the guest ended by itself, although no `guest-exited` says so. */
    isOwnExit?: true;
  };
  console: { boot: string; line: string };
  "guest-mounted": None;
  "guest-booted": None;
  "guest-held": None;
  "guest-resumed": None;
  /** Every few seconds of a start. `line` is the guest's last, and `writtenMiB` is of this phase. */
  "guest-progress": {
    /** The port that a program has yet to open or answer on, and its other ports. */
    waitsFor?: string;
    /** At Level 3, `serving` precedes the first checkpoint, which carries all the memory. */
    phase: "copying" | "booting" | "starting" | "serving";
    elapsedMs: number;
    idleMs: number;
    writtenMiB: number;
    line: string;
  };
  /** A VM has rebooted or powered off by itself. It is `on` once it serves again. */
  "guest-power": { state: "rebooting" | "off" | "on" };
  /** A native guest ended by itself. The trap that follows has the same `why`. */
  "guest-exited": { why: string };
  "guest-not-started": {
    cause: "exit" | "timeout" | "port-taken";
    why: string;
    /** By its log, glibc needs a newer processor. */
    isProcessorRefused?: boolean;
  };
  checkpoints: {
    spanUs: number;
    count: number;
    pauseUs: number;
    longestPauseUs: number;
    bytes: number;
    clockBehindMs: number;
  };
  "guest-disk-wait": { isOver: boolean; waitedUs: number };
  /** For a compose guest, `blocks` has the numbers of the written blocks, unless they are many. */
  "guest-io": { spanUs: number; flushes: number; bytes: number; blocks?: readonly number[] };
  /** A volume of a compose guest, and which blocks of `guest-io` belong to its files. */
  "guest-volume": {
    name: string;
    members: readonly string[];
    /** It is a member's writable layer. */
    isLayer?: true;
    /** A well-known server keeps its data there, or in memory until it does. */
    isOfServer: boolean;
    advice: string;
    blocks: readonly number[];
    /** In a layer, the file that was written most often. */
    file?: string;
  };
  state: { derived: string; level?: number; why?: string };
  resync: {
    state: "started" | "progress" | "done" | "interrupted";
    isFull: boolean;
    percent: number;
  };
  lockstep: { state: "joining" | "on" | "off" | "passed" | "took"; entry: number; why: string };
  operator: { op: string; state: "accepted" | "done" | "refused"; why: string };
  saved: { file: string; blocks: number };
  alert: { code: string; detail: string };
  health: { components: readonly ComponentFields[] };
  repaired: { volume: number; lba: number };
  reattached: { isBlank: boolean };
  pool: { members: readonly string[]; tolerates: number };
  token: { state: "granted" | "wrote" | "rejected"; host: string; token: number };
}

/** `code` and `detail` are absent for state `ok`. */
interface ComponentFields {
  readonly name: string;
  readonly state: "ok" | "degraded" | "failed";
  readonly code?: string;
  readonly detail?: string;
}

interface DrEvents {
  "dr-role": {
    site: "primary" | "recovery";
    role: string;
    epoch: number;
    isForced: boolean;
    parentEpoch: number;
  };
  "dr-lag": {
    epoch: number;
    link: "disconnected" | "catching-up" | "streaming";
    lagMs: number;
    worstMs: number;
    isKnown: boolean;
    clockMs: number;
    /** Simulator only: when the last batch that the replica has committed left its source. */
    copyAtUs?: number;
  };
  "dr-saved": { file: string; blocks: number };
  "dr-synced": { differing: number; written: number };
}

/** A quorum service's record after it has handled the request of `host`. */
interface QuorumFields {
  service: string;
  host: string;
  holder: string | null;
  gen: string | null;
  n: number | null;
  from: string | null;
}

type QuorumEvents = Record<
  "granted" | "registered" | "overridden" | "refused" | "behind" | "stale",
  QuorumFields
>;

interface SwitchEvents {
  announce: {
    state: "accepted" | "ignored";
    host: string;
    boot: string;
    bootN: number;
    gen: string;
    n: number;
    epoch?: number;
    via: string;
    why: string;
  };
  way: { host: string; via: string };
  unfollowed: { host: string; boot: string; why: string; silentUs?: number };
  "sessions-reset": { boot: string; count: number };
  outputs: {
    host: string;
    boot: string;
    gen: string;
    n: number;
    firstAtUs: number;
    lastAtUs: number;
    maxIntakeAtUs: number;
    bytes: number;
  };
  "byte-conflict": { host: string; boot: string; gen: string; position: number };
}
