/**
 * Chooses a link for a connection whose sender is unknown. The kernel forgets which process held a
 * connection once it is closed, and a node that connects, writes and closes is done before the
 * relay on an advertised address can ask.
 */
import type { Link } from "../../bed/proxy/link-table.ts";

type LinkState = Pick<Link, "cut" | "added" | "ownMs">;

/** A jam only delays bytes, so it is milder than the cuts that lose them. */
const HARM_OF_CUT = { jam: 1, blackhole: 2, refuse: 2 } as const;

/**
 * Takes the link that treats the bytes worst, so that none slip through a partition.
 * @param candidates the links of all nodes that may have sent them
 * @returns `isGuess` if another candidate would have treated them better
 */
export function worstLinkOf<Candidate extends LinkState>(
  candidates: readonly Candidate[],
): { readonly link: Candidate | undefined; readonly isGuess: boolean } {
  const link = candidates.toSorted(byHarm).at(-1);
  const isGuess = link !== undefined && candidates.some((other) => byHarm(other, link) < 0);
  return { link, isGuess };
}

function byHarm(first: LinkState, second: LinkState): number {
  return harmOfCut(first) - harmOfCut(second) || delayMsOf(first) - delayMsOf(second);
}

/** Only the forward direction counts, since nobody reads a reply. */
function harmOfCut({ cut }: LinkState): number {
  return cut === null || cut.direction === "backward" ? 0 : HARM_OF_CUT[cut.kind];
}

function delayMsOf({ ownMs, added }: LinkState): number {
  return ownMs + (added?.forward.latencyMs ?? 0);
}
