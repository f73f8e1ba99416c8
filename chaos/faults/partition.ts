import * as v from "valibot";
import type { Direction } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { defineFault, type SpecOf } from "./fault.ts";
import { cutLinks } from "./link-cuts.ts";
import { isolateHost } from "./link-faults.ts";
import { CUT_FLAG, LINK_FLAGS, type LinkTarget, linkTargetEntries } from "./link-target.ts";
import { reachOf, SHAPES } from "./partition-groups.ts";
import { type Places, targetSchema } from "./target.ts";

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
  // The record has the groups in place of `on` if the step lists them.
  impairs: (spec, places) =>
    resolvePartition(
      typeof spec.groups === "string" ? spec : { ...spec, on: "active" },
      places,
    ).links.map(({ id }) => id),
  async inject(spec, rig) {
    const { name, links } = resolvePartition(spec, rig);
    const isSilent = (node: string): boolean => !rig.alive(node) || rig.isPaused(node);
    const idle = rig.topology.links.filter((it) => isSilent(it.dialler) || isSilent(it.listener));
    const marked = links.map((it) => ({ ...it, mayBeIdle: idle.some(({ id }) => id === it.id) }));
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
