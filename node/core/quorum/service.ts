/**
 * The state machine of the quorum service, which grants a VM to at most one host when the pair
 * loses contact (messages.ts). A driver passes each event to `step` and performs the returned
 * effects.
 *
 * The service keeps one record per VM: the pair's data generation (`gen`), and the host that was
 * granted the VM (`holder`). Only a compare-and-set or an operator's override changes it. These
 * rules prevent a double grant:
 *
 * - A change is durable before any reply that depends on it. One change is persisted at a time and
 *   later requests queue in order, so no reply shows a record that a crash could undo.
 * - A host that has seen a higher counter proves that the store was rolled back. The VM gets no
 *   grant until the pair registers again.
 * - With `confirmAfterRestart`, every start counts as a possible rollback until both hosts have
 *   reported their state.
 */

import {
  type Generation,
  type HostId,
  type RandomId,
  type ServiceId,
  sameGeneration,
  type VmId,
} from "../identity.ts";
import { invariant, unreachable } from "../invariant.ts";
import { reshaped } from "../shape.ts";
import type {
  QuorumAnswer,
  QuorumFrame,
  QuorumRecord,
  QuorumRequest,
  SeenCounter,
} from "./messages.ts";

export interface QuorumConfig {
  readonly cluster: string;
  readonly service: ServiceId;
  /** The store's id. Every record in the store carries it. */
  readonly instance: RandomId;
  /** What the store holds, one per VM. */
  readonly records: readonly QuorumRecord[];
  /**
   * After a start, grants nothing for a VM until both hosts have confirmed or the pair has
   * registered. This covers a store rollback that no reachable host could detect. The cost: if all
   * three restart and one host stays down, the VM does not run.
   */
  readonly confirmAfterRestart: boolean;
}

export type QuorumEvent =
  /**
   * `conn` is unique within this process. `vm` is set if the transport knows it; otherwise it comes
   * from the first frame.
   */
  | {
      readonly kind: "connected";
      readonly conn: number;
      readonly host: HostId;
      readonly vm?: VmId;
    }
  | { readonly kind: "closed"; readonly conn: number }
  | {
      readonly kind: "frame";
      readonly conn: number;
      readonly frame: QuorumFrame<QuorumRequest>;
    }
  /** The `persist` with this token is durable. A store failure ends the process instead. */
  | { readonly kind: "persisted"; readonly token: number };

export type QuorumEffect =
  /** Best effort: dropped when the connection is gone. */
  | { readonly kind: "send"; readonly conn: number; readonly frame: QuorumFrame<QuorumAnswer> }
  /** Durably replaces the whole store. At most one is in progress. */
  | { readonly kind: "persist"; readonly token: number; readonly records: readonly QuorumRecord[] }
  | { readonly kind: "note"; readonly what: QuorumNote; readonly fields: NoteFields };

export type QuorumNote = "granted" | "registered" | "overridden" | "refused" | "behind" | "stale";
/** The record after the request of `host`. */
export interface NoteFields extends Pick<QuorumRecord, "holder" | "counter"> {
  readonly service: string;
  readonly instance: string;
  readonly vm: VmId;
  readonly host: HostId;
  readonly gen: string | null;
  readonly n: number | null;
  readonly from: string | null;
}

export interface QuorumService {
  step(event: QuorumEvent): readonly QuorumEffect[];
}

/**
 * Limit on requests queued behind a store write. A host has only a few outstanding, so a longer
 * queue means that the store has hung. Hosts retry dropped requests.
 */
const QUEUE_MAX = 1_024;

interface Request {
  readonly conn: number;
  readonly frame: QuorumFrame<QuorumRequest>;
}

/** A new record that is being persisted, and the reply to send afterwards. */
interface Change {
  readonly token: number;
  readonly request: Request;
  readonly answer: "grant" | "registered" | "record";
  readonly record: QuorumRecord;
}

class State {
  readonly config: QuorumConfig;
  readonly records: Map<VmId, QuorumRecord>;
  /** VMs whose record is known to be rolled back, with the highest counter that a host reported. */
  readonly rolledBack = new Map<VmId, number>();
  /** By VM: hosts that confirmed since this start. */
  readonly confirmed = new Map<VmId, Set<HostId>>();
  /** VMs that were registered since this start. */
  readonly registered = new Set<VmId>();
  readonly connections = new Map<number, { readonly host: HostId; readonly vms: Set<VmId> }>();
  queue: readonly Request[] = [];
  change: Change | null = null;
  lastToken = 0;

  constructor(config: QuorumConfig) {
    this.config = config;
    this.records = new Map(config.records.map((record) => [record.vm, record]));
  }
}

export function createQuorumService(config: QuorumConfig): QuorumService {
  for (const record of config.records) {
    invariant(record.instance === config.instance, "a store's records carry its instance");
  }
  const state = new State(config);
  return { step: (event) => step(state, event) };
}

function step(state: State, event: QuorumEvent): readonly QuorumEffect[] {
  switch (event.kind) {
    case "connected": {
      invariant(!state.connections.has(event.conn), "a connection's number is new");
      const vms = new Set(event.vm === undefined ? [] : [event.vm]);
      state.connections.set(event.conn, { host: event.host, vms });
      return [];
    }
    case "closed":
      state.connections.delete(event.conn);
      // A host that has seen its connection close relies on its queued claim being cancelled.
      state.queue = state.queue.filter(({ conn }) => conn !== event.conn);
      return [];
    case "frame":
      enqueue(state, { conn: event.conn, frame: event.frame });
      return processQueue(state);
    case "persisted":
      return [...onPersisted(state, event.token), ...processQueue(state)];
    default:
      return unreachable(event);
  }
}

/** Queues a request, unless it is foreign or a retry of one that is still pending. */
function enqueue(state: State, request: Request): void {
  const { conn, frame } = request;
  const connection = state.connections.get(conn);
  if (connection === undefined || frame.host !== connection.host) return;
  if (frame.cluster !== state.config.cluster) return;
  connection.vms.add(frame.vm);
  const isSame = (other: Request): boolean =>
    other.conn === conn && other.frame.vm === frame.vm && other.frame.request === frame.request;
  if (state.queue.some(isSame)) return;
  if (state.change !== null && isSame(state.change.request)) return;
  if (state.queue.length >= QUEUE_MAX) return;
  state.queue = [...state.queue, request];
}

/** Answers queued requests until one needs a store write. */
function processQueue(state: State): readonly QuorumEffect[] {
  const effects: QuorumEffect[] = [];
  while (state.change === null) {
    const [request, ...rest] = state.queue;
    if (request === undefined) break;
    state.queue = rest;
    effects.push(...handle(state, request));
  }
  return effects;
}

function handle(state: State, request: Request): readonly QuorumEffect[] {
  const { body, vm } = request.frame;
  switch (body.kind) {
    case "beat":
      return [reply(request, { kind: "beat-ok" })];
    case "watch":
      recordConfirmation(state, request, body);
      return [
        ...detectRollback(state, request, body.seen),
        reply(request, { kind: "record", record: recordOf(state, vm) }),
      ];
    case "register":
      return register(state, request, body);
    case "claim":
      return claim(state, request, body);
    case "override":
      return override(state, request, body.gen);
    default:
      return unreachable(body);
  }
}

/**
 * Counts a `watch` as a confirmation, unless the host has no trusted state (`none`) or contradicts
 * the record. It contradicts if it has seen another store or a higher counter, or is standalone
 * (`sole`) under a grant that is not recorded here.
 */
function recordConfirmation(
  state: State,
  { frame: { vm, host } }: Request,
  { gen, right, seen }: Extract<QuorumRequest, { readonly kind: "watch" }>,
): void {
  const record = recordOf(state, vm);
  const isConsistent =
    seen === null || (seen.instance === record.instance && seen.counter <= record.counter);
  const isHolder = record.holder === host && sameGeneration(record.gen, gen);
  if (!isConsistent || right === "none" || (right === "sole" && !isHolder)) return;
  const hosts = state.confirmed.get(vm) ?? new Set();
  state.confirmed.set(vm, hosts.add(host));
}

/** A VM has two hosts. */
function isConfirmed({ config, registered, confirmed }: State, vm: VmId): boolean {
  if (!config.confirmAfterRestart || registered.has(vm)) return true;
  return (confirmed.get(vm)?.size ?? 0) >= 2;
}

function register(
  state: State,
  request: Request,
  { gen, counter }: { readonly gen: Generation; readonly counter: number },
): readonly QuorumEffect[] {
  const record = recordOf(state, request.frame.vm);
  const rolledBack = state.rolledBack.get(request.frame.vm);
  if (counter === record.counter) {
    const registered = {
      ...record,
      gen,
      holder: null,
      from: null,
      counter: nextCounter(state, record),
    };
    return [persistChange(state, request, "registered", registered)];
  }
  const isRepeated = sameGeneration(record.gen, gen) && record.holder === null;
  if (isRepeated && rolledBack === undefined)
    return [reply(request, { kind: "registered", record })];
  return [reply(request, { kind: "stale", record }), note(state, request, "stale", record)];
}

function claim(
  state: State,
  request: Request,
  { from, gen, seen }: Extract<QuorumRequest, { readonly kind: "claim" }>,
): readonly QuorumEffect[] {
  const { vm, host } = request.frame;
  const record = recordOf(state, vm);
  const rollbackNotes = detectRollback(state, request, seen);
  const isOtherStore = seen !== null && seen.instance !== state.config.instance;
  const isRolledBack = isOtherStore || state.rolledBack.has(vm);
  if (isRolledBack || !isConfirmed(state, vm)) {
    const why = isRolledBack ? "forgot" : "unconfirmed";
    const behind = reply(request, { kind: "behind", record, why });
    return rollbackNotes.length > 0
      ? [...rollbackNotes, behind]
      : [behind, note(state, request, "behind", record)];
  }
  if (record.holder === host && sameGeneration(record.from, from)) {
    return [reply(request, { kind: "grant", record })];
  }
  if (record.holder === null && sameGeneration(record.gen, from)) {
    const granted = { ...record, gen, holder: host, from, counter: record.counter + 1 };
    return [persistChange(state, request, "grant", granted)];
  }
  return [reply(request, { kind: "refused", record }), note(state, request, "refused", record)];
}

/**
 * An operator's override wins over any record. It unregisters every generation that the other host
 * could claim from.
 */
function override(state: State, request: Request, gen: Generation): readonly QuorumEffect[] {
  const { vm, host } = request.frame;
  const record = recordOf(state, vm);
  if (record.holder === host && sameGeneration(record.gen, gen))
    return [reply(request, { kind: "record", record })];
  const counter = nextCounter(state, record);
  return [
    persistChange(state, request, "record", { ...record, gen, holder: host, from: gen, counter }),
  ];
}

/** Exceeds every counter that a host has seen, or its next `watch` would report a rollback. */
function nextCounter({ rolledBack }: State, { vm, counter }: QuorumRecord): number {
  return Math.max(counter, rolledBack.get(vm) ?? 0) + 1;
}

/**
 * Detects a rollback. Another instance's counters are not comparable and prove nothing, so only the
 * claim that carries them is rejected.
 */
function detectRollback(
  state: State,
  request: Request,
  seen: SeenCounter | null,
): readonly QuorumEffect[] {
  const { vm } = request.frame;
  const record = recordOf(state, vm);
  if (seen === null || seen.instance !== state.config.instance) return [];
  if (seen.counter <= record.counter) return [];
  const highest = state.rolledBack.get(vm);
  state.rolledBack.set(vm, Math.max(highest ?? 0, seen.counter));
  return highest === undefined ? [note(state, request, "behind", record)] : [];
}

function persistChange(
  state: State,
  request: Request,
  answer: Change["answer"],
  record: QuorumRecord,
): QuorumEffect {
  invariant(state.change === null, "one change is on its way at a time");
  state.lastToken += 1;
  state.change = { token: state.lastToken, request, answer, record };
  const records = [...new Map([...state.records, [record.vm, record]]).values()];
  return { kind: "persist", token: state.lastToken, records };
}

function onPersisted(state: State, token: number): readonly QuorumEffect[] {
  const { change } = state;
  invariant(change !== null && change.token === token, "the store ends what was given to it");
  const { request, record } = change;
  state.change = null;
  state.records.set(record.vm, reshaped(record));
  if (change.answer === "registered") {
    state.rolledBack.delete(record.vm);
    state.registered.add(record.vm);
  }
  const isAnswerable = state.connections.has(request.conn);
  return [
    ...(isAnswerable ? [reply(request, { kind: change.answer, record })] : []),
    ...notifyWatchers(state, request, record),
    note(state, request, NOTE_OF[change.answer], record),
  ];
}

/**
 * Pushes the record to all other connections for the VM. That includes the requester's newer ones,
 * since it may have lost the connection that carries the answer.
 */
function notifyWatchers(
  state: State,
  request: Request,
  record: QuorumRecord,
): readonly QuorumEffect[] {
  const { cluster } = state.config;
  return [...state.connections].flatMap(([conn, { host, vms }]): readonly QuorumEffect[] => {
    if (conn === request.conn || !vms.has(record.vm)) return [];
    const body: QuorumAnswer = { kind: "record", record };
    return [{ kind: "send", conn, frame: { cluster, vm: record.vm, host, request: 0, body } }];
  });
}

const NOTE_OF = { grant: "granted", registered: "registered", record: "overridden" } as const;

function recordOf(state: State, vm: VmId): QuorumRecord {
  const { cluster, instance } = state.config;
  const unknown = { cluster, vm, gen: null, holder: null, from: null, counter: 0, instance };
  return state.records.get(vm) ?? unknown;
}

function reply({ conn, frame }: Request, body: QuorumAnswer): QuorumEffect {
  const { cluster, vm, host, request } = frame;
  return { kind: "send", conn, frame: { cluster, vm, host, request, body } };
}

function note(
  state: State,
  request: Request,
  what: QuorumNote,
  record: QuorumRecord,
): QuorumEffect {
  const { service, instance } = state.config;
  const { vm, host } = request.frame;
  const { gen, holder, from, counter } = record;
  const ids = { gen: gen?.id ?? null, n: gen?.n ?? null, from: from?.id ?? null };
  return { kind: "note", what, fields: { service, instance, vm, host, holder, ...ids, counter } };
}
