/**
 * Infers which transaction must precede which. `ww`: the second appended after the first. `wr`: the
 * second read the first's append. `rw`: the first read a list without the second's append.
 */
import type { AnyOperation } from "../shared/operations.ts";
import type { Examples } from "./anomalies.ts";
import { EDGE, type Edge, Graph } from "./graph.ts";
import { type Append, type Element, nameOf } from "./lists.ts";
import type { Versions } from "./versions.ts";

/** The append behind an edge. Null on an edge into a list's end node, and on a real-time edge. */
export interface Evidence {
  readonly key: Element;
  readonly append: Append | null;
}

export interface Dependencies {
  /** Its first nodes are the transactions. The others only stand for sets of edges. */
  readonly graph: Graph<Evidence>;
  /** For each transaction, its committed appends whose order against another's no read shows. */
  readonly unordered: ReadonlyMap<number, readonly Evidence[]>;
}

export function dependenciesOf(
  operations: readonly AnyOperation[],
  lists: readonly Versions[],
  found: Examples,
): Dependencies {
  const unordered = new Map<number, Evidence[]>();
  const graph = new Graph<Evidence>(operations.length);
  // An indeterminate transaction committed if any of its appends was read.
  const isCommitted = operations.map(({ end }) => end.kind === "ok");
  for (const { order } of lists) for (const { by } of order) isCommitted[by] = true;
  for (const list of lists) {
    addObserved(graph, list);
    const last = list.order.at(-1);
    const unread = list.unread.filter(
      ({ by, isFinal }) => isFinal && isCommitted[by] && by !== last?.by,
    );
    if (unread.length === 0) continue;
    for (const append of unread.length > 1 ? unread : []) {
      const known = unordered.get(append.by) ?? [];
      known.push({ key: list.key, append });
      unordered.set(append.by, known);
    }
    const [first, second] = addUnread(graph, { ...list, unread }).map((by) => operations[by]);
    if (first === undefined || second === undefined) continue;
    const why = `${nameOf(first)} and ${nameOf(second)} read the same version of key ${list.key}, and both appended to it`;
    found.add("G-single", () => ({ why }));
  }
  return { graph, unordered };
}

/**
 * Under snapshot isolation, two transactions that append to one list do not overlap. So if one did
 * not see the other, or something that the other depends on, it appended first.
 *
 * @param components of the whole graph; an edge between two of them could close no cycle
 * @returns false if time or memory ran out
 */
export function addImpliedOrder(
  { graph, unordered }: Dependencies,
  components: Int32Array,
  isOutOfTime: () => boolean,
): boolean {
  const implied: Edge<Evidence>[] = [];
  for (const [from, appends] of unordered) {
    if (isOutOfTime()) return false;
    const keys = new Set(appends.map(({ key }) => key));
    const follows = (edge: Edge<Evidence>): boolean =>
      components[edge.to] === components[from] && (edge.kind !== EDGE.rw || edge.from === from);
    for (const { to } of graph.walk(from, follows)) {
      const label = unordered.get(to)?.find(({ key }) => keys.has(key));
      if (label !== undefined) implied.push({ from, to, kind: EDGE.implied, label });
    }
    if (implied.length > IMPLIED_MAX) break;
  }
  for (const edge of implied) graph.add(edge);
  return implied.length <= IMPLIED_MAX;
}

/** Bounds the memory: the edges are quadratic in the number of unread appends to a list. */
const IMPLIED_MAX = 1_000_000;

/**
 * A committed transaction precedes all that begin after it ends. A chain with one extra node for
 * each commit keeps the number of edges linear.
 */
export function addRealTime(graph: Graph<Evidence>, operations: readonly AnyOperation[]): void {
  const label = { key: "", append: null };
  const link = (from: number, to: number): void => graph.add({ from, to, kind: EDGE.rt, label });
  const instants = operations.flatMap(({ invokedAt, end }, by) => [
    { at: invokedAt, by, isEnd: false },
    ...(end.kind === "ok" ? [{ at: end.at, by, isEnd: true }] : []),
  ]);
  // Transactions that share a time stamp overlap.
  instants.sort((one, other) => one.at - other.at || Number(one.isEnd) - Number(other.isEnd));
  let latest: number | null = null;
  for (const { by, isEnd } of instants) {
    const to: number = isEnd ? graph.addNode() : by;
    if (latest !== null) link(latest, to);
    if (!isEnd) continue;
    link(by, to);
    latest = to;
  }
}

function addObserved(graph: Graph<Evidence>, { key, order, reads }: Versions): void {
  const labels = order.map((append) => ({ key, append }));
  for (const [at, label] of labels.entries()) {
    const from = order[at - 1]?.by;
    if (from !== undefined) graph.add({ from, to: label.append.by, kind: EDGE.ww, label });
  }
  for (const { by, elements, own } of reads) {
    if (own > 0) continue;
    const seen = labels[elements.length - 1];
    const next = labels[elements.length];
    if (seen !== undefined) graph.add({ from: seen.append.by, to: by, kind: EDGE.wr, label: seen });
    if (next !== undefined) graph.add({ from: by, to: next.append.by, kind: EDGE.rw, label: next });
  }
}

/**
 * Committed appends that nobody read follow all that was read, in an unknown order. One extra node
 * for the end of the list keeps the number of edges linear.
 *
 * @returns the transactions that read the last known version and then appended to it
 */
function addUnread(graph: Graph<Evidence>, { key, order, reads, unread }: Versions): number[] {
  const end = graph.addNode();
  const label = { key, append: null };
  const last = order.at(-1);
  if (last !== undefined) graph.add({ from: last.by, to: end, kind: EDGE.ww, label });
  const link = (from: number, kind: number): void => {
    for (const append of unread) graph.add({ from, to: append.by, kind, label: { key, append } });
  };
  link(end, EDGE.ww);
  const writers = new Set(unread.map(({ by }) => by));
  const updaters = new Set<number>();
  for (const { by, elements, own } of reads) {
    if (own > 0 || elements.length < order.length) continue;
    // Through the end node, a writer would seem to precede itself.
    if (writers.has(by)) updaters.add(by);
    else graph.add({ from: by, to: end, kind: EDGE.rw, label });
  }
  // A second one is a lost update, so its edges could show nothing graver.
  const [first] = updaters;
  if (first !== undefined) link(first, EDGE.rw);
  return [...updaters];
}
