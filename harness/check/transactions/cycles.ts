/** Finds one dependency cycle of each class, and explains each of its steps. */
import type { CycleStep } from "../../record/types.ts";
import type { AnyOperation } from "../operations.ts";
import type { AnomalyName, Examples } from "./anomalies.ts";
import type { Evidence } from "./dependencies.ts";
import { EDGE, type Edge, Graph } from "./graph.ts";
import { type MicroOperation, microOperationsOf, nameOf } from "./lists.ts";

type Cycle = readonly Edge<Evidence>[];

interface Search {
  readonly operations: readonly AnyOperation[];
  readonly found: Examples;
  readonly isOutOfTime: () => boolean;
}

const FLOW = EDGE.ww | EDGE.wr;
/** Cycles to compare in length before one is reported. */
const CANDIDATES = 16;

/** @returns false if time ran out before G-single was decided */
export function findCycles(graph: Graph<Evidence>, search: Search): boolean {
  const all = graph.components(FLOW | EDGE.rw);
  // Each node is a component of its own, so there is no cycle at all.
  if (all.includes(all.length - 1)) return true;
  const flow = graph.components(FLOW);
  const shortest = (components: Int32Array, first: number, kinds: number): Cycle[] => {
    const cycles: Cycle[] = [];
    for (const edge of graph.edgesWithin(components, first)) {
      const follows = ({ kind, to }: Edge<Evidence>): boolean =>
        (kind & kinds) !== 0 && components[to] === components[edge.to];
      if (cycles.push(graph.cycleThrough(edge, follows) ?? []) === CANDIDATES) break;
    }
    return cycles;
  };
  report("G0", shortest(graph.components(EDGE.ww), EDGE.ww, EDGE.ww), search);
  report("G1c", shortest(flow, EDGE.wr, FLOW), search);
  const single: Cycle[] = [];
  const several: Cycle[] = [];
  let isComplete = true;
  for (const edge of graph.edgesWithin(all, EDGE.rw)) {
    const isInside = ({ to }: Edge<Evidence>): boolean => all[to] === all[edge.to];
    // `flow` is a topological order, so no path leads back from a lower number.
    const mayReturn = (next: Edge<Evidence>): boolean =>
      next.kind !== EDGE.rw && isInside(next) && (flow[next.to] ?? 0) >= (flow[edge.from] ?? 0);
    const cycle = graph.cycleThrough(edge, mayReturn);
    if (cycle !== null) single.push(cycle);
    else if (several.length < CANDIDATES) several.push(graph.cycleThrough(edge, isInside) ?? []);
    isComplete = single.length > 0 || !search.isOutOfTime();
    if (single.length === CANDIDATES || search.isOutOfTime()) break;
  }
  report("G-single", single, search);
  // A cycle of a graver class has no adjacent rw edges either.
  const graver = (["G0", "G1c", "G-single"] as const).some((name) => search.found.has(name));
  if (isComplete && !graver) report("G-nonadjacent", nonadjacent(graph, all, search), search);
  report("G2-item", several, search);
  return isComplete;
}

/**
 * Snapshot isolation permits a cycle only if it has two rw edges in a row. To find the others, each
 * node is split in two: the half that rw edges enter has no rw edge out.
 */
function nonadjacent(graph: Graph<Evidence>, all: Int32Array, { operations }: Search): Cycle[] {
  const split = new Graph<Edge<Evidence>>(0);
  const halves = new Int32Array(2 * all.length).fill(-1);
  const half = (node: number, isAfterRw: boolean): number => {
    const at = 2 * node + Number(isAfterRw);
    if (halves[at] === -1) halves[at] = split.addNode();
    return halves[at] ?? -1;
  };
  for (const label of graph.edgesWithin(all, FLOW | EDGE.rw)) {
    const { from, to, kind } = label;
    split.add({ from: half(from, false), to: half(to, kind === EDGE.rw), kind, label });
    if (kind === EDGE.rw) continue;
    // An edge out of a list's end node only continues the one that entered it.
    split.add({ from: half(from, true), to: half(to, from >= operations.length), kind, label });
  }
  const components = split.components(FLOW | EDGE.rw);
  const cycles: Cycle[] = [];
  for (const edge of split.edgesWithin(components, EDGE.rw)) {
    const cycle = split.cycleThrough(edge, ({ to }) => components[to] === components[edge.to]);
    if (cycles.push(cycle?.map(({ label }) => label) ?? []) === CANDIDATES) break;
  }
  return cycles;
}

function report(name: AnomalyName, cycles: Cycle[], { operations, found }: Search): void {
  const [edges] = cycles.sort((one, other) => one.length - other.length);
  if (edges === undefined) return;
  const cycle = edges.flatMap((edge, at) => {
    // An edge into a list's end node continues with the next, which names the append.
    const onward = edge.label.append === null ? edges[(at + 1) % edges.length] : edge;
    const [from, to] = [operations[edge.from], operations[onward?.to ?? -1]];
    if (from === undefined || to === undefined || onward === undefined) return [];
    return [stepOf({ from, to }, { ...onward, kind: edge.kind })];
  });
  found.add(name, () => ({ why: cycle.map(({ why }) => why).join("; "), cycle }));
}

function stepOf(
  { from, to }: { readonly from: AnyOperation; readonly to: AnyOperation },
  { kind, label: { key, append } }: Edge<Evidence>,
): CycleStep {
  const [first, second] = [`T${from.op}`, `T${to.op}`];
  const what = `append of ${append?.element} to key ${key}`;
  const step = { name: nameOf(from), detail: microOperationsOf(from).map(describe).join(", ") };
  if (kind === EDGE.ww)
    return { ...step, edge: "ww", why: `${second}'s ${what} follows ${first}'s` };
  if (kind === EDGE.wr) return { ...step, edge: "wr", why: `${second} read ${first}'s ${what}` };
  return { ...step, edge: "rw", why: `${first} missed ${second}'s ${what}` };
}

const SHOWN_ELEMENTS = 3;

function describe([f, key, value]: MicroOperation): string {
  if (f === "append") return `append(${key}, ${value})`;
  const more = (value?.length ?? 0) > SHOWN_ELEMENTS ? "… " : "";
  return value === null
    ? `read(${key})`
    : `read(${key}) = [${more}${value.slice(-SHOWN_ELEMENTS).join(" ")}]`;
}
