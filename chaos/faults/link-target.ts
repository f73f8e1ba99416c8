/**
 * Resolves a link fault's `on`, `channels` and `way` to links and directions. A link such as
 * `a>b/alink0` joins the process that connects (the dialler) to the one that listens. Its channel
 * names its purpose: `alink0` and `alink1`, the A-links, carry replication.
 */
import * as v from "valibot";
import type { Direction, LinkName, Topology } from "../../harness/rig/rig.ts";
import { isBetweenSites } from "../../harness/rig/sites.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { type Places, targetSchema } from "./target.ts";

const CHANNELS = [
  "alink",
  "alink0",
  "alink1",
  "mgmt",
  "quorum",
  "lan",
  "trunk",
  "peer",
  "storage",
  "wan",
] as const;

/** Fields common to all link faults. */
export const linkTargetEntries = {
  /**
   * A link id (`a>b/alink0`), a process name or role (all its links), `between-sites`, or `all`.
   * On a server with client proxies also `clients`, `clients-a` or `clients-b`.
   */
  on: targetSchema,
  /** Only these channels; `alink` means every A-link. */
  channels: v.optional(v.pipe(v.array(v.picklist(CHANNELS)), v.minLength(1))),
  /**
   * `out`: traffic that the target sends; `in`: traffic that it receives. For a link id, the target
   * is the end that is named first.
   */
  way: v.optional(v.picklist(["both", "out", "in"]), "both"),
};

export const LINK_FLAGS = {
  channels: {
    flag: "--channels <names>",
    help: "only these links (alink,mgmt)",
    parse: "list",
  },
  way: { flag: "--way <way>", help: "both, out, in" },
} as const;

export const CUT_FLAG = { flag: "--cut <kind>", help: "blackhole, refuse, jam" } as const;

export interface LinkTargetSpec {
  readonly on: string;
  readonly channels?: readonly string[] | undefined;
  /** Default `both`. */
  readonly way?: "both" | "out" | "in";
}

export interface LinkTarget {
  /** The target as the run's events name it. */
  readonly name: string;
  readonly links: readonly {
    readonly id: string;
    readonly direction: Direction;
    /** Left out of the proof, because the fault silences one of its ends in another way. */
    readonly mayBeIdle?: boolean;
  }[];
}

/** @throws HarnessError BAD_SCENARIO if the target does not exist or matches no link */
export function resolveLinks(
  { on, channels, way = "both" }: LinkTargetSpec,
  rig: Places,
): LinkTarget {
  const { clientLinks = [] } = rig.topology;
  const links = [...rig.topology.links, ...clientLinks];
  const exact = links.filter(({ id }) => id === on);
  // Two containers have one link, which may be named from either end.
  const turnedId = on.replace(/^(.+)>(.+)\//, "$2>$1/");
  const turned = exact.length > 0 ? [] : links.filter(({ id }) => id === turnedId);
  const named = [...exact, ...turned];
  if (named.length === 0 && on.includes(">")) {
    const message = `there is no link "${on}": use ${links.map(({ id }) => id).join(", ")}`;
    throw new HarnessError("BAD_SCENARIO", message, {
      hint: "faultline list --system shows them.",
    });
  }
  const chosen = [...named, ...linksOfClients(on, rig.topology)];
  const isWhole = chosen.length > 0 || on === "all" || on === "between-sites";
  const target = isWhole ? on : rig.resolve(on);
  const among = channels?.includes("lan") === true ? { ...rig.topology, links } : rig.topology;
  const own = chosen.length > 0 ? chosen : linksOf(target, among);
  const meant = own.filter(({ channel }) => channels?.some((word) => isOf(word, channel)) ?? true);
  if (meant.length === 0) {
    const of = channels === undefined ? "" : ` of ${channels.join(", ")}`;
    const cause = own.length === 0 && isWhole ? ": set a `distance` to get two sites" : "";
    throw new HarnessError("BAD_SCENARIO", `${target} has no link${of}${cause}`, {
      hint: `Use ${links.map(({ id }) => id).join(", ")}.`,
    });
  }
  return {
    name: channels === undefined ? target : `${target} (${channels.join(", ")})`,
    links: meant.map(({ id, listener }) => {
      const isTurned = turned.length > 0 || (!isWhole && listener === target);
      return { id, direction: directionOf(way, isTurned) };
    }),
  };
}

/** The `impairs` of a fault that affects the links it hits, in either direction. */
export function itsLinks(spec: LinkTargetSpec, places: Places): readonly string[] {
  return resolveLinks(spec, places).links.map(({ id }) => id);
}

/** Empty unless `on` names clients. */
function linksOfClients(on: string, { clientLinks }: Topology): readonly LinkName[] {
  if (!/^clients(-[ab])?$/.test(on)) return [];
  if (clientLinks !== undefined) return clientLinks.filter((link) => link.dialler.startsWith(on));
  const message = `${on} have no links of their own here: an adapter needs \`clientProxies\`, and a VM has the channel lan`;
  throw new HarnessError("BAD_SCENARIO", message, { hint: "See docs/guides/adapters.md." });
}

function linksOf(target: string, { links, ...topology }: Topology): readonly LinkName[] {
  if (target === "all") return links;
  if (target !== "between-sites") {
    return links.filter(({ dialler, listener }) => dialler === target || listener === target);
  }
  return links.filter((link) => isBetweenSites(link, topology));
}

function isOf(word: string, channel: string): boolean {
  return word === channel || ((word === "alink" || word === "peer") && channel.startsWith(word));
}

function directionOf(way: LinkTargetSpec["way"], isTurned: boolean): Direction {
  if (way === "both") return "both";
  return (way === "out") === isTurned ? "backward" : "forward";
}
