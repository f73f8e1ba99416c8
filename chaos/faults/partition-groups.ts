/** Which nodes can reach each other during a partition. */

export const SHAPES = ["majority", "bridge", "ring"] as const;
type Shape = (typeof SHAPES)[number];

/** Nodes can talk if they share a group. A node that is in no group keeps all its links. */
export type Groups = readonly (readonly string[])[];

export interface Reach {
  /** For the record, such as `a | b c`. */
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
    isListed(from) && isListed(to) && !lists.some((it) => it.includes(from) && it.includes(to));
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
