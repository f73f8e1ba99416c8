/**
 * Infers which transaction must precede which. `ww`: the second appended after the first. `wr`: the
 * second read the first's append. `rw`: the first read a list without the second's append.
 */
import type { AnyOperation } from "../operations.ts";
import type { Examples } from "./anomalies.ts";
import { EDGE, Graph } from "./graph.ts";
import { type Append, type Element, nameOf } from "./lists.ts";
import type { Versions } from "./versions.ts";

/** The append behind an edge. Null on an edge into a list's end node. */
export interface Evidence {
  readonly key: Element;
  readonly append: Append | null;
}

export function dependenciesOf(
  operations: readonly AnyOperation[],
  lists: readonly Versions[],
  found: Examples,
): Graph<Evidence> {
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
    const [first, second] = addUnread(graph, { ...list, unread }).map((by) => operations[by]);
    if (first === undefined || second === undefined) continue;
    const why = `${nameOf(first)} and ${nameOf(second)} read the same version of key ${list.key}, and both appended to it`;
    found.add("G-single", () => ({ why }));
  }
  return graph;
}

function addObserved(graph: Graph<Evidence>, { key, order, reads }: Versions): void {
  const labels = order.map((append) => ({ key, append }));
  for (const [at, label] of labels.entries()) {
    const from = order[at - 1]?.by;
    if (from !== undefined) graph.add({ from, to: label.append.by, kind: EDGE.ww, label });
  }
  for (const { by, elements, own } of reads) {
    if (own > 0) continue;
    const [seen, next] = [labels[elements.length - 1], labels[elements.length]];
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
