/** Finds one dependency cycle of each class, and explains each of its steps. */
import type { CycleStep } from "../../record/types.ts";
import type { AnyOperation } from "../shared/operations.ts";
import { grouped } from "../shared/wording.ts";
import type { Anomaly, AnomalyName, Examples } from "./anomalies.ts";
import { addImpliedOrder, addRealTime, type Dependencies, type Evidence } from "./dependencies.ts";
import { EDGE, type Edge, Graph } from "./graph.ts";
import { type MicroOperation, microOperationsOf, nameOf } from "./lists.ts";

type Cycle = readonly Edge<Evidence>[];

interface Search {
  readonly operations: readonly AnyOperation[];
  readonly found: Examples;
  readonly isOutOfTime: () => boolean;
}

const FLOW = EDGE.ww | EDGE.wr;
const ANY = ~0;
/** Cycles to compare in length before one is reported. */
const CANDIDATES = 16;

/** @returns false if time ran out before G-single was decided */
export function findCycles(dependencies: Dependencies, search: Search): boolean {
  const { graph } = dependencies;
  const all = graph.components(ANY);
  // Each node is a component of its own, so there is no cycle at all.
  if (all.includes(all.length - 1)) return true;
  report("G0", cyclesOf(graph, EDGE.ww, EDGE.ww), search);
  report("G1c", cyclesOf(graph, EDGE.wr, FLOW), search);
  const isOrdered = addImpliedOrder(dependencies, all, search.isOutOfTime);
  const flow = graph.components(FLOW | EDGE.implied);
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
  const isSkew = (cycle: Cycle): boolean => classOf(stepsOf(cycle, search)) === "G2-item";
  if (!graver) {
    const forks = isComplete
      ? nonadjacent(graph, all, search)
      : several.filter((cycle) => !isSkew(cycle));
    report("G-nonadjacent", forks, search);
  }
  report("G2-item", several.filter(isSkew), search);
  return isComplete && isOrdered;
}

/** For a graph without cycles: finds one that real-time order closes. */
export function findRealTimeCycle({ graph }: Dependencies, search: Search): void {
  addRealTime(graph, search.operations);
  // A read that missed an append is the plainest evidence.
  const stale = cyclesOf(graph, EDGE.rw, ANY);
  const steps = shortest(stale.length > 0 ? stale : cyclesOf(graph, FLOW, ANY), search);
  if (steps !== undefined) search.found.add(`${classOf(steps)}-realtime`, () => explain(steps));
}

/** Some cycles that start with an edge of the kinds `first`, and continue over `kinds`. */
function cyclesOf<Label>(graph: Graph<Label>, first: number, kinds: number): Edge<Label>[][] {
  const components = graph.components(kinds);
  const cycles: Edge<Label>[][] = [];
  for (const edge of graph.edgesWithin(components, first)) {
    const follows = ({ kind, to }: Edge<Label>): boolean =>
      (kind & kinds) !== 0 && components[to] === components[edge.to];
    if (cycles.push(graph.cycleThrough(edge, follows) ?? []) === CANDIDATES) break;
  }
  return cycles;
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
  for (const label of graph.edgesWithin(all, ANY)) {
    const { from, to, kind } = label;
    split.add({ from: half(from, false), to: half(to, kind === EDGE.rw), kind, label });
    if (kind === EDGE.rw) continue;
    // An edge out of a list's end node only continues the one that entered it.
    split.add({ from: half(from, true), to: half(to, from >= operations.length), kind, label });
  }
  return cyclesOf(split, EDGE.rw, ANY).map((cycle) => cycle.map(({ label }) => label));
}

/** A dependency between two transactions. */
interface Step {
  readonly from: AnyOperation;
  readonly to: AnyOperation;
  readonly kind: number;
  readonly label: Evidence;
}

/** Leaves out the extra nodes, and joins a run of edges that holds between its ends as well. */
function stepsOf(cycle: Cycle, { operations }: Search): readonly Step[] {
  const start = cycle.findIndex(({ from }) => from < operations.length);
  const steps: Step[] = [];
  let first: Edge<Evidence> | undefined;
  for (const edge of [...cycle.slice(start), ...cycle.slice(0, start)]) {
    first ??= edge;
    const { kind } = first;
    const from = operations[first.from];
    const to = operations[edge.to];
    if (from === undefined || to === undefined) continue;
    const last = steps.at(-1);
    const isRun = (kind === EDGE.ww || kind === EDGE.rt) && last?.kind === kind;
    const isJoined = isRun && last.label.key === edge.label.key && last.from !== to;
    if (isJoined) steps.pop();
    steps.push({ from: isJoined ? last.from : from, to, kind, label: edge.label });
    first = undefined;
  }
  return steps;
}

function classOf(steps: readonly Step[]): "G0" | "G1c" | "G-single" | "G-nonadjacent" | "G2-item" {
  const missed = steps.flatMap(({ kind }, at) => (kind === EDGE.rw ? at : []));
  if (missed.length === 0) return steps.some(({ kind }) => kind === EDGE.wr) ? "G1c" : "G0";
  if (missed.length === 1) return "G-single";
  return missed.some((at) => steps.at(at - 1)?.kind === EDGE.rw) ? "G2-item" : "G-nonadjacent";
}

function shortest(cycles: readonly Cycle[], search: Search): readonly Step[] | undefined {
  return cycles
    .map((cycle) => stepsOf(cycle, search))
    .sort((one, other) => one.length - other.length)[0];
}

function report(name: AnomalyName, cycles: readonly Cycle[], search: Search): void {
  const steps = shortest(cycles, search);
  if (steps !== undefined) search.found.add(name, () => explain(steps));
}

const SHOWN_STEPS = 8;

function explain(steps: readonly Step[]): Omit<Anomaly, "name"> {
  const cycle = steps.map(explainStep);
  const whys = cycle.map(({ why }) => why);
  const hidden = whys.length - SHOWN_STEPS;
  if (hidden > 1) whys.splice(SHOWN_STEPS / 2, hidden, `… ${grouped(hidden)} more steps …`);
  return { why: whys.join("; "), cycle };
}

function explainStep({ from, to, kind, label: { key, append } }: Step): CycleStep {
  const first = `T${from.op}`;
  const second = `T${to.op}`;
  const what = `append of ${append?.element} to key ${key}`;
  const step = { name: nameOf(from), detail: microOperationsOf(from).map(describe).join(", ") };
  if (kind === EDGE.rt)
    return { ...step, edge: "rt", why: `${first} ended before ${second} began` };
  if (kind === EDGE.wr) return { ...step, edge: "wr", why: `${second} read ${first}'s ${what}` };
  if (kind === EDGE.rw) return { ...step, edge: "rw", why: `${first} missed ${second}'s ${what}` };
  const reason = kind === EDGE.implied ? `, as ${first} read from before ${second}'s commit` : "";
  return { ...step, edge: "ww", why: `${second}'s ${what} follows ${first}'s${reason}` };
}

const SHOWN_ELEMENTS = 3;

function describe([f, key, value]: MicroOperation): string {
  if (f === "append") return `append(${key}, ${value})`;
  const more = (value?.length ?? 0) > SHOWN_ELEMENTS ? "… " : "";
  return value === null
    ? `read(${key})`
    : `read(${key}) = [${more}${value.slice(-SHOWN_ELEMENTS).join(" ")}]`;
}
