/**
 * The fault `partition`, and which nodes can reach each other during one. Its shapes are Jepsen's:
 * a majority and a minority, two sides with a bridge node that reaches both, or a ring of
 * overlapping majorities.
 */
import * as v from "valibot";
import type { Direction } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { defineFault, type SpecOf } from "./fault.ts";
import { cutLinks, withIdleLinks } from "./link-cuts.ts";
import { isolateHost } from "./link-faults.ts";
import { CUT_FLAG, LINK_FLAGS, type LinkTarget, linkTargetEntries } from "./link-target.ts";
import { type Places, targetSchema } from "./target.ts";

export const SHAPES = ["majority", "bridge", "ring"] as const;
type Shape = (typeof SHAPES)[number];

/** Nodes can talk if they share a group. A node that is in no group keeps all its links. */
export type Groups = readonly (readonly string[])[];

export interface Reach {
  /** The partition as the run's events name it, such as `a | b c`. */
  readonly text: string;
  readonly reaches: (from: string, to: string) => boolean;
}

/** Traffic that the first group sends (`out`) or receives (`in`), or all of it. */
export type Way = "both" | "out" | "in";

/** @param nodes in order; the shape is built around the first */
export function reachOf(groups: Shape | Groups, nodes: readonly string[], way: Way): Reach {
  if (groups === "ring") return ringOf(nodes);
  const lists = typeof groups === "string" ? groupsOf(groups, nodes) : groups;
  const [first = []] = lists;
  const isListed = (node: string): boolean => lists.some((group) => group.includes(node));
  const isApart = (from: string, to: string): boolean =>
    isListed(from) &&
    isListed(to) &&
    !lists.some((list) => list.includes(from) && list.includes(to));
  return {
    text: lists.map((group) => group.join(" ")).join(" | "),
    reaches: (from, to) =>
      !isApart(from, to) || (way !== "both" && !first.includes(way === "out" ? from : to)),
  };
}

function groupsOf(shape: "majority" | "bridge", nodes: readonly string[]): Groups {
  const minority = Math.max(1, Math.floor((nodes.length - 1) / 2));
  if (shape === "majority") return [nodes.slice(0, minority), nodes.slice(minority)];
  const [bridge = "", ...rest] = nodes;
  return [
    [...rest.slice(0, minority), bridge],
    [bridge, ...rest.slice(minority)],
  ];
}

/**
 * Every node reaches a majority, and no two reach the same one. Three nodes allow that only if
 * traffic flows in one direction.
 */
function ringOf(nodes: readonly string[]): Reach {
  const count = nodes.length;
  const neighbours = Math.ceil(Math.floor(count / 2) / 2);
  const ahead = (from: string, to: string): number =>
    (nodes.indexOf(to) - nodes.indexOf(from) + count) % count;
  return {
    text: `ring ${nodes.join(" ")}`,
    reaches: (from, to) =>
      ahead(from, to) <= neighbours || (count > 3 && ahead(to, from) <= neighbours),
  };
}

const listsSchema = v.pipe(
  v.array(v.pipe(v.array(targetSchema), v.minLength(1))),
  v.minLength(2, "must have at least two groups"),
);
const shapeSchema = v.picklist(SHAPES);
/** The form of the command line: `a,b/c`. */
const textSchema = v.pipe(
  v.string(),
  v.transform((text) => text.split("/").map((group) => group.split(","))),
  listsSchema,
);

const fields = {
  /** The node in the minority, the bridge, or the first node of the ring. */
  on: v.optional(targetSchema, "active"),
  /** A shape, or lists of node names. */
  groups: v.optional(
    v.lazy((input) => {
      if (Array.isArray(input)) return listsSchema;
      return typeof input === "string" && input.includes("/") ? textSchema : shapeSchema;
    }),
    "majority",
  ),
  /** `out`: only traffic that the first group sends; `in`: only traffic that it receives. */
  way: linkTargetEntries.way,
  cut: isolateHost.fields.cut,
};
type Spec = SpecOf<typeof fields>;

/** Cuts the links between groups of nodes. Clients still reach every node. */
export const partition = defineFault({
  name: "partition",
  summary: "splits the nodes into groups: a majority and a minority, a bridge, a ring or your own",
  effect: {
    local: "the named cut (default `blackhole`) on every link between two groups",
    sim: "the same",
  },
  proves: "every link between running nodes stopped traffic",
  fields,
  flags: {
    groups: { flag: "--groups <groups>", help: `${SHAPES.join(", ")}, or names (a,b/c)` },
    way: LINK_FLAGS.way,
    cut: CUT_FLAG,
  },
  conflict: conflictIn,
  targets: { on: (spec, places) => pivotOf(spec, places), groups: resolvePartition },
  // If the step lists its groups, the recorded `on` holds those groups and not a node.
  impairs: (spec, places) =>
    resolvePartition(
      typeof spec.groups === "string" ? spec : { ...spec, on: "active" },
      places,
    ).links.map(({ id }) => id),
  async inject(spec, rig) {
    const { name, links } = resolvePartition(spec, rig);
    const isSilent = (node: string): boolean => !rig.alive(node) || rig.isPaused(node);
    const marked = withIdleLinks(links, rig, isSilent);
    // With only idle links there would be nothing left to prove the cut.
    const isProvable = marked.some(({ mayBeIdle }) => !mayBeIdle);
    return cutLinks({ name, links: isProvable ? marked : links }, spec.cut, rig);
  },
});

function conflictIn({ on, groups, way }: Spec): string | null {
  if (typeof groups !== "string" && on !== "active") return "`on` needs a shape, not a list";
  return groups === "ring" && way !== "both" ? "a ring takes no `way`" : null;
}

/** Witnesses come before the other hosts, so that a minority has one data node if it can. */
function nodesIn({ topology: { hosts, services, others = [] } }: Places): readonly string[] {
  return [...services, ...hosts, ...others];
}

function pivotOf({ on, groups }: Spec, places: Places): readonly string[] {
  return typeof groups === "string" ? [requireNode(places.resolve(on), places)] : [];
}

/** @throws HarnessError BAD_SCENARIO if a node does not exist, or the groups cut no link */
function resolvePartition(spec: Spec, places: Places): LinkTarget {
  const { groups, way, cut } = spec;
  const conflict = conflictIn(spec);
  if (conflict !== null) refuse(conflict);
  const pivot = pivotOf(spec, places);
  if (typeof groups !== "string") for (const node of groups.flat()) requireNode(node, places);
  const nodes = [...new Set([...pivot, ...nodesIn(places)])];
  const { text, reaches } = reachOf(groups, nodes, way);
  const links = places.topology.links.flatMap(({ id, dialler, listener }) => {
    if (!nodes.includes(dialler) || !nodes.includes(listener)) return [];
    const direction = directionOf(!reaches(dialler, listener), !reaches(listener, dialler));
    return direction === null ? [] : [{ id, direction }];
  });
  if (links.length === 0) refuse(`the partition ${text} cuts no link`);
  if (cut === "refuse" && links.some(({ direction }) => direction !== "both"))
    refuse(`the partition ${text} is one-way, so it needs the cut blackhole or jam`);
  const detail = way === "both" ? text : `${text}, ${way} only`;
  return { name: pivot.length === 0 ? detail : `${pivot.join()} (${detail})`, links };
}

function directionOf(isForwardCut: boolean, isBackwardCut: boolean): Direction | null {
  if (isForwardCut) return isBackwardCut ? "both" : "forward";
  return isBackwardCut ? "backward" : null;
}

function requireNode(name: string, places: Places): string {
  const nodes = nodesIn(places);
  if (!nodes.includes(name)) refuse(`"${name}" is not a node: use ${[...nodes].sort().join(", ")}`);
  return name;
}

function refuse(message: string): never {
  throw new HarnessError("BAD_SCENARIO", message, {
    hint: "Write groups: majority, bridge or ring, or list the nodes: [[a], [b, c]].",
  });
}
