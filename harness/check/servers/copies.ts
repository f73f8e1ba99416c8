/**
 * Classifies the differences between the replicas of an external server such as etcd. A copy is
 * *behind* if applying later writes could make it equal to the reference copy. Otherwise it has
 * *diverged*: it lacks a write older than one that it holds, or holds something that the reference
 * does not.
 *
 * `compare` picks the reference. `auditCopies` reports in the format of the disk comparison, with
 * keys in place of blocks: `known` means behind, and `silent` means diverged.
 */
import { BlockMapBuilder } from "../../record/block-map.ts";
import type { AuditFields } from "../../record/event-fields.ts";
import type { Micros } from "../../record/types.ts";
import { isChange } from "../pair/split-sides.ts";
import type { Operation } from "../shared/operations.ts";
import { groupBy } from "../shared/stats.ts";
import { counted } from "../shared/wording.ts";

/** A list is its elements on separate lines. Null: no such key. */
export type Value = string | null;

/**
 * How long after its invocation an indeterminate write may still be applied. This only separates
 * `behind` from `diverged`.
 */
const LATE_US = 4_000_000;
const SHOWN_MAX = 24;

/** The keys that clients may have written, and when each value may have been applied. */
export class WrittenKeys {
  readonly #updates: ReadonlyMap<string, readonly Operation[]>;

  constructor(operations: readonly Operation[]) {
    const updates = operations.filter((it) => it.end.kind !== "fail" && isChange(it));
    this.#updates = groupBy(updates, ({ key }) => key);
  }

  /** In the order of their first writes. */
  keys(): readonly string[] {
    return [...this.#updates.keys()];
  }

  isList(key: string): boolean {
    return this.#updates.get(key)?.[0]?.f === "append";
  }

  /** The earliest time at which a copy can have got this value. */
  since(key: string, value: Value): Micros {
    return (value === null ? undefined : this.#writersOf(key, value)[0]?.invokedAt) ?? -1;
  }

  /** Whether writes that ended at or after `newest` can take a copy from `own` to `wanted`. */
  leadsTo(key: string, own: Value, wanted: Value, newest: Micros): boolean {
    if (own !== null && this.#writersOf(key, own).length === 0) return false;
    if (this.isList(key) && wanted?.startsWith(own ?? "") === false) return false;
    return this.#writersOf(key, wanted).some(
      ({ end, invokedAt }) => (end.kind === "ok" ? end.at : invokedAt + LATE_US) >= newest,
    );
  }

  #writersOf(key: string, value: Value): readonly Operation[] {
    const last = this.isList(key) && value !== null ? value.split("\n").at(-1) : value;
    return this.#updates.get(key)?.filter((operation) => operation.value === last) ?? [];
  }
}

export interface Copy {
  readonly node: string;
  /** The latest `since` of its values. */
  newest: Micros;
  /** Its values of the keys on which the copies differ. */
  readonly values: Map<string, Value>;
  /** `firstAt`: the lowest position at which it had this hash. */
  digest: { readonly position: number; readonly firstAt: number; readonly hash: string } | null;
}

/** How one copy differs from the reference. */
export interface Difference {
  readonly copy: Copy;
  readonly behind: readonly string[];
  readonly diverged: readonly string[];
  readonly digest: "equal" | "behind" | "diverged";
}

export interface Comparison {
  readonly reference: Copy;
  readonly others: readonly Difference[];
}

export function hasDiverged({ diverged, digest }: Difference): boolean {
  return diverged.length > 0 || digest === "diverged";
}

export function isBehind(difference: Difference): boolean {
  return (
    !hasDiverged(difference) && (difference.behind.length > 0 || difference.digest === "behind")
  );
}

/** The reference is the copy from which the others diverge least. Of equals it is the first. */
export function compare(copies: readonly Copy[], written: WrittenKeys): Comparison {
  const candidates = copies.map((reference) => {
    const others = copies.flatMap((copy) =>
      copy === reference ? [] : differ(copy, reference, written),
    );
    const cost = others.reduce(
      (sum, difference) =>
        sum + difference.diverged.length + Number(difference.digest === "diverged"),
      0,
    );
    return { reference, others, cost };
  });
  return candidates.reduce((best, candidate) => (candidate.cost < best.cost ? candidate : best));
}

function differ(copy: Copy, reference: Copy, written: WrittenKeys): Difference {
  const found = { behind: [] as string[], diverged: [] as string[] };
  for (const [key, own] of copy.values) {
    const wanted = reference.values.get(key) ?? null;
    if (own !== wanted)
      found[written.leadsTo(key, own, wanted, copy.newest) ? "behind" : "diverged"].push(key);
  }
  const own = copy.digest;
  const wanted = reference.digest;
  if (own === null || wanted === null || own.hash === wanted.hash)
    return { copy, ...found, digest: "equal" };
  return { copy, ...found, digest: own.position < wanted.firstAt ? "behind" : "diverged" };
}

export interface Scope {
  /** The keys that were read on every node, and that one of them holds. */
  readonly keys: ReadonlySet<string>;
  /** What was compared, and what was left out. */
  readonly text: string;
  readonly waitedMs: number;
}

/** The fields of the events of the checks `divergence` and `catch-up`. */
export function auditCopies(
  { reference, others }: Comparison,
  written: WrittenKeys,
  scope: Scope,
): readonly [divergence: AuditFields, catchUp: AuditFields] {
  const diverged = others.filter(hasDiverged);
  const behind = others.filter(isBehind);
  const keysOf = (kind: "behind" | "diverged") => others.flatMap((difference) => difference[kind]);
  const silent = keysOf("diverged");
  const all = [...keysOf("diverged"), ...keysOf("behind")];
  const isByDigest = diverged.length + behind.length > 0 && silent.length === 0;
  const counts =
    isByDigest && (diverged.length > 0 || all.length === 0)
      ? ({ unit: "digest", silentBlocks: diverged.length, knownBlocks: behind.length } as const)
      : ({
          unit: "key",
          silentBlocks: new Set(silent).size,
          knownBlocks: new Set(all).size - new Set(silent).size,
        } as const);
  const after = `after ${(scope.waitedMs / 1_000).toFixed(0)} s without load`;
  const result = (name: string, bad: readonly Difference[], good: string) => {
    const findings = bad.map((difference) => describe(difference, reference)).join("; ");
    return bad.length === 0
      ? { name, verdict: "pass", why: good }
      : { name, verdict: "fail", why: `${findings}, ${after}; ${scope.text}` };
  };
  const maps =
    scope.keys.size === 0 ? [] : others.map((difference) => mapOf(difference, written, scope));
  const way = diverged.length > 0 ? "two" : behind.length > 0 ? "one" : "none";
  return [
    {
      ...result("divergence", diverged, scope.text),
      ...counts,
      way,
      maps,
      leftHost: reference.node,
    },
    { ...result("catch-up", behind, "no copy is only behind"), way: null },
  ];
}

function describe(found: Difference, reference: Copy): string {
  const { copy, behind, diverged } = found;
  const keys = hasDiverged(found) ? diverged : behind;
  const verb = hasDiverged(found) ? "has diverged from" : "is still behind";
  const head = `${copy.node} ${verb} ${reference.node}`;
  const both = (textOf: (copy: Copy) => string): string =>
    [copy, reference].map((copy) => `${copy.node} has ${textOf(copy)}`).join(", ");
  const [key] = keys;
  if (key === undefined)
    return `${head}: ${both(({ digest }) => `"${digest?.hash}" at position ${digest?.position}`)}`;
  const example = both(({ values }) => shown(values.get(key) ?? null));
  return `${head} in ${counted(keys.length, "key")}, such as ${key} (${example})`;
}

/** The end of a value, where lists differ. */
function shown(value: Value): string {
  if (value === null) return "nothing";
  const isList = value.includes("\n");
  const text = isList ? value.slice(value.lastIndexOf("\n") + 1) : value;
  const clipped = JSON.stringify(text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text);
  return isList ? `a list of ${value.split("\n").length} that ends in ${clipped}` : clipped;
}

/** A block map as for mirrored disks, with a key in place of each block. */
function mapOf({ copy, behind, diverged }: Difference, written: WrittenKeys, scope: Scope): object {
  const map = new BlockMapBuilder();
  const keys = written.keys();
  const known = new Set(behind);
  const silent = new Set(diverged);
  for (const [index, key] of keys.entries()) {
    if (scope.keys.has(key))
      map.add(index, silent.has(key) ? "silent" : known.has(key) ? "known" : "equal");
  }
  return { vm: copy.node, volume: 0, blocks: keys.length, ...map.build() };
}
