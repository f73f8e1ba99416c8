/**
 * Generates the operations of `reference`, the default workload. It is deterministic: the same seed
 * and the same sequence of outcomes give the same choices, in the simulator and against real hosts.
 *
 * Half of the operations are reads. The writes are split evenly among shared keys, write-once keys
 * ("once-keys") and lists. Old once-keys and full lists are read back and then deleted, so that a
 * guest (the application in the VM) with little memory can run for hours.
 *
 * This cleanup is suspended during fault windows, where it would hide the fault's effects, unless
 * new keys need the room. Without room only overwrites succeed, and an overwritten value cannot be
 * checked. So overwrites never outnumber the other acknowledged writes, once each shared key has
 * had its turn.
 */
import { invariant } from "../../../node/core/invariant.ts";
import { createAgedQueue } from "../aged-queue.ts";
import { type KeyValueChoice as Choice, type Outcome, readBack } from "../history/choice.ts";
import { forkRandom, type Random } from "../random/forked-random.ts";

export interface ReferenceLoadOptions {
  readonly seed: number;
  readonly clients: number;
  /**
   * Prefix of all keys and client names. Loads with different prefixes are disjoint. Default: none.
   */
  readonly prefix?: string;
  /** Default 128. */
  readonly sharedKeyCount?: number;
  /**
   * Maximum live once-keys outside fault windows. Inside them the count may grow by half; after
   * that, once-writes go to shared keys. Default 8,000.
   */
  readonly onceLiveMax?: number;
  /** Elements of a full list. Default 64. */
  readonly listLengthMax?: number;
  /**
   * Maximum full lists awaiting deletion. Beyond it, appends become writes to shared keys, because
   * the lists would fill the guest's memory. Default 96.
   */
  readonly fullListsMax?: number;
  /** Size of every value. Default 100. */
  readonly valueBytes?: number;
}

/** Default size of a value. */
export const VALUE_BYTES = 100;
/** Lists open for appends at once. Fewer than the clients, so that appends contend. */
const OPEN_LISTS = 4;
/** Read mix, out of eight. The remainder goes to lists, whose replies are long. */
const READS = { shared: 4, once: 3, of: 8 } as const;

interface List {
  readonly key: string;
  appended: number;
  underWay: number;
}

class Keys {
  readonly prefix: string;
  readonly shared: readonly string[];
  readonly once = createAgedQueue<string>();
  /** Once-keys that a client is currently writing or deleting. */
  onceElsewhere = 0;
  readonly openLists: (List | null)[] = Array.from({ length: OPEN_LISTS }, () => null);
  readonly fullLists = createAgedQueue<List>();
  listCount = 0;
  /** The guest was full or an overwrite was withheld, and no key has been deleted since. */
  needsRoom = false;
  /** Writes to shared keys that are acknowledged or under way. */
  overwrites = 0;
  /** Acknowledged once-writes and appends. */
  checkable = 0;
  readonly limits: Record<"onceLive" | "listLength" | "fullLists" | "slack" | "valueBytes", number>;

  constructor({ prefix = "", sharedKeyCount = 128, ...options }: ReferenceLoadOptions) {
    this.prefix = prefix;
    this.shared = Array.from({ length: sharedKeyCount }, (_, index) => `${prefix}s${index}`);
    this.limits = {
      onceLive: options.onceLiveMax ?? 8_000,
      listLength: options.listLengthMax ?? 64,
      fullLists: options.fullListsMax ?? 96,
      slack: 8 * options.clients,
      valueBytes: options.valueBytes ?? VALUE_BYTES,
    };
  }
}

/** A key being evicted: it is read back, then deleted. */
interface Leaving {
  readonly key: string;
  readonly f: "read" | "list";
  isReadBack: boolean;
}

type UnderWay =
  | { readonly kind: "other" | "overwrite" }
  | { readonly kind: "once"; readonly key: string }
  | { readonly kind: "append"; readonly list: List }
  | { readonly kind: "leaving"; readonly leaving: Leaving };

class Client {
  readonly name: string;
  readonly kinds: Random;
  readonly picks: Random;
  values = 0;
  leaving: Leaving | null = null;
  /** Cleaning and load take turns, so that a long backlog does not replace the load. */
  isCleaningNext = true;
  underWay: UnderWay | null = null;

  constructor(seed: number, name: string) {
    this.name = name;
    this.kinds = forkRandom(seed, `${name}/kinds`);
    this.picks = forkRandom(seed, `${name}/picks`);
  }
}

/** The clients of one workload: they share all keys. */
export function createReferenceLoad(options: ReferenceLoadOptions) {
  const keys = new Keys(options);
  const clients: Client[] = [];
  return {
    /** `index` counts from 0. An open loop may use more than `clients`. */
    client(index: number) {
      while (clients.length <= index)
        clients.push(new Client(options.seed, `${keys.prefix}c${clients.length}`));
      const client = clients[index];
      invariant(client !== undefined, "a client's index is not negative");
      return {
        /** @param isFaultWindow while true, no key is cleaned up unless new ones need room */
        next: (isFaultWindow: boolean) => next(keys, client, isFaultWindow),
        /** Call it after each `next`. */
        ended: (outcome: Outcome) => ended(keys, client, outcome),
      };
    },
    /** Reads of every key that may exist. Call only when no operation is in flight. */
    finalReads: () => finalReads(keys, clients),
    onceLive: () => onceLive(keys),
  };
}

function next(keys: Keys, client: Client, isFaultWindow: boolean): Choice {
  invariant(client.underWay === null, "a client has one operation under way");
  if ((!isFaultWindow || keys.needsRoom) && client.isCleaningNext) {
    client.leaving ??= takeLeaving(keys);
    if (client.leaving !== null) {
      client.isCleaningNext = false;
      client.underWay = { kind: "leaving", leaving: client.leaving };
      const { f, key, isReadBack } = client.leaving;
      return { f: isReadBack ? "delete" : f, key, value: null, role: "readback" };
    }
  }
  client.isCleaningNext = true;
  const kind = client.kinds.below(6);
  client.underWay = { kind: "other" };
  if (kind >= 3) return read(keys, client);
  if (kind === 1 && onceLive(keys) < 1.5 * keys.limits.onceLive) return writeOnce(keys, client);
  if (kind === 2 && keys.fullLists.size() < keys.limits.fullLists) return append(keys, client);
  return overwrite(keys, client);
}

function overwrite(keys: Keys, client: Client): Choice {
  if (keys.overwrites >= Math.max(keys.checkable, keys.shared.length)) {
    keys.needsRoom = true;
    return read(keys, client);
  }
  keys.overwrites += 1;
  client.underWay = { kind: "overwrite" };
  return load("write", pick(keys.shared, client), newValue(keys, client));
}

function takeLeaving(keys: Keys): Leaving | null {
  const list = keys.fullLists.at(0);
  if (list !== undefined && list.underWay === 0) {
    keys.fullLists.shift();
    return { key: list.key, f: "list", isReadBack: false };
  }
  // Start below the limit, to leave room for the other clients' in-flight writes.
  const isNearLimit = onceLive(keys) > keys.limits.onceLive - keys.limits.slack;
  if (!isNearLimit && !keys.needsRoom) return null;
  const key = keys.once.shift();
  if (key === undefined) return null;
  keys.onceElsewhere += 1;
  return { key, f: "read", isReadBack: false };
}

function writeOnce(keys: Keys, client: Client): Choice {
  const value = newValue(keys, client);
  const key = `${keys.prefix}o${client.name}.${client.values}`;
  keys.onceElsewhere += 1;
  client.underWay = { kind: "once", key };
  return load("write", key, value);
}

function append(keys: Keys, client: Client): Choice {
  const slot = client.picks.below(keys.openLists.length);
  let list = keys.openLists[slot] ?? null;
  if (list === null) {
    keys.listCount += 1;
    list = { key: `${keys.prefix}l${keys.listCount}`, appended: 0, underWay: 0 };
  }
  list.appended += 1;
  list.underWay += 1;
  const isFull = list.appended >= keys.limits.listLength;
  if (isFull) keys.fullLists.push(list);
  keys.openLists[slot] = isFull ? null : list;
  client.underWay = { kind: "append", list };
  return load("append", list.key, newValue(keys, client));
}

function read(keys: Keys, client: Client): Choice {
  const kind = client.picks.below(READS.of);
  if (kind >= READS.shared + READS.once) {
    const list = keys.openLists[client.picks.below(keys.openLists.length)];
    if (list !== null && list !== undefined) return load("list", list.key, null);
  } else if (kind >= READS.shared && keys.once.size() > 0) {
    const key = keys.once.at(client.picks.below(keys.once.size()));
    if (key !== undefined) return load("read", key, null);
  }
  return load("read", pick(keys.shared, client), null);
}

function ended(keys: Keys, client: Client, outcome: Outcome): void {
  const { underWay } = client;
  invariant(underWay !== null, "only an operation under way ends");
  client.underWay = null;
  if (outcome === "full") keys.needsRoom = true;
  if (underWay.kind === "overwrite" && outcome !== "ok") keys.overwrites -= 1;
  if (outcome === "ok" && (underWay.kind === "once" || underWay.kind === "append"))
    keys.checkable += 1;
  if (underWay.kind === "once") {
    keys.onceElsewhere -= 1;
    if (outcome !== "fail" && outcome !== "full") keys.once.push(underWay.key);
  }
  if (underWay.kind === "append") underWay.list.underWay -= 1;
  // An eviction is retried unless it succeeded: the key may still exist.
  if (underWay.kind !== "leaving" || outcome !== "ok") return;
  const { leaving } = underWay;
  if (!leaving.isReadBack) {
    leaving.isReadBack = true;
    return;
  }
  if (leaving.f === "read") keys.onceElsewhere -= 1;
  keys.needsRoom = false;
  client.leaving = null;
}

function finalReads(keys: Keys, clients: readonly Client[]): readonly Choice[] {
  const leaving = clients.flatMap((client) => (client.leaving === null ? [] : [client.leaving]));
  const lists = [...keys.fullLists.items(), ...keys.openLists].flatMap((list) =>
    list === null ? [] : [readBack("list", list.key)],
  );
  return [
    ...keys.shared.map((key) => readBack("read", key)),
    ...leaving.map(({ f, key }) => readBack(f, key)),
    ...keys.once.items().map((key) => readBack("read", key)),
    ...lists,
  ];
}

/** Number of once-keys that may currently exist. */
function onceLive(keys: Keys): number {
  return keys.once.size() + keys.onceElsewhere;
}

/** Unique within the workload. The name repeats, so corruption at any offset is detectable. */
function newValue({ limits }: Keys, client: Client): string {
  client.values += 1;
  return "".padEnd(limits.valueBytes, `${client.name}.${client.values}|`);
}

function pick(from: readonly string[], client: Client): string {
  const key = from[client.picks.below(from.length)];
  invariant(key !== undefined, "a draw stays within its range");
  return key;
}

function load(f: Choice["f"], key: string, value: string | null): Choice {
  return { f, key, value, role: "load" };
}
