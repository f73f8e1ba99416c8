/**
 * Computes how long a quorum grant forbids the other host to accept input, for one-runner.ts.
 *
 * A host that loses its peer sends a claim to the quorum service. A grant gives it the right to run
 * standalone in one generation, a numbered period of the pair. The host then persists that right in
 * its metadata: a `page` event with `right: "sole"`.
 *
 * A host ignores a grant if it restarted or cancelled the claim (rule P10 in
 * docs/internals/protocol/authority.md). Once it has a session with its peer again, the peer may
 * serve until they agree on a new generation. The grant applies again if a later claim wins it or
 * the host uses it after all.
 */

import type { Micros, RunEvent } from "../../record/types.ts";
import { nameOf, numberField, textField } from "../shared/events.ts";

/** A host's right to run standalone. */
export interface Right {
  readonly gen: string;
  readonly n: number;
  readonly host: string;
  readonly at: Micros;
  /** From here on it forbids nothing; Infinity: for ever. */
  readonly until: Micros;
  readonly how: "granted" | "persisted";
}

const ABOUT_CLAIMS: ReadonlySet<string> = new Set(["granted", "claim", "page", "session", "exit"]);

/** Returns the periods in which each grant applied, in the order of the events. */
export function grantedRights(events: readonly RunEvent[]): readonly Right[] {
  const relevant = events.filter(({ what }) => ABOUT_CLAIMS.has(what));
  return relevant.flatMap((event): readonly Right[] => {
    if (nameOf(event.source, "quorum") === null || event.what !== "granted") return [];
    const right = {
      gen: textField(event, "gen"),
      n: numberField(event, "n"),
      host: textField(event, "holder"),
      at: event.at,
      until: Number.POSITIVE_INFINITY,
      how: "granted",
    } as const;
    return spansOf(right, relevant);
  });
}

function spansOf(right: Right, events: readonly RunEvent[]): readonly Right[] {
  const { host, gen } = right;
  const isOwnClaim = (event: RunEvent, state: string): boolean =>
    isClaim(event, state) && event["gen"] === gen;
  const isSolePage = (event: RunEvent): boolean =>
    event.what === "page" && event.right === "sole" && event.gen === gen;
  const own = events.filter(
    ({ source, what, process }) =>
      source === `host ${host}` || (source === "harness" && what === "exit" && process === host),
  );
  const sentAt = own.findIndex((event) => isOwnClaim(event, "sent"));
  // A host that died while claiming may have logged nothing but its exit.
  const diedAt = own.findLastIndex(({ what, at }) => what === "exit" && at <= right.at);
  const afterwards = sentAt >= 0 ? own.slice(sentAt + 1) : diedAt >= 0 ? own.slice(diedAt) : [];
  const endAt = afterwards.findIndex(
    (event) => event.what === "exit" || isOwnClaim(event, "cancelled"),
  );
  // Receiving a grant is not using it: the disk may fail before it is persisted.
  const usedAt = afterwards.findIndex(isSolePage);
  if (endAt < 0 || (usedAt >= 0 && usedAt < endAt)) return [right];
  const later = afterwards.slice(endAt + 1);
  const met = later.find(({ what, state }) => what === "session" && state === "open");
  const use = later.find((event) => isOwnClaim(event, "granted") || isSolePage(event));
  if (met === undefined) return [right];
  const first = { ...right, until: met.at };
  if (use === undefined) return [first];
  // The host used the grant without claiming it again, so the grant applied throughout.
  const isAskedAgain = later.some((event) => isClaim(event, "sent") && event.at <= use.at);
  return isAskedAgain && use.what === "claim" ? [first, { ...right, at: use.at }] : [right];
}

function isClaim(event: RunEvent, state: string): boolean {
  return event.what === "claim" && event.state === state;
}
