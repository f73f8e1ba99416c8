/**
 * Builds the state that a host reports in a handshake (its view), for the tests of what two hosts
 * decide when they reconnect.
 *
 * `page` is the host's persisted metadata, and a generation is like a data generation UUID in DRBD.
 * The `right` says what the host may do without its peer: `sole` is standalone, and `open` needs a
 * quorum service's grant.
 */

import { blankPage, type Page, type Right } from "../../../../node/core/disk/page.ts";
import type { Generation } from "../../../../node/core/identity.ts";
import type { ReportedState } from "../../../../node/core/pair/contract/frames.ts";
import { MACHINE } from "../support/world-state.ts";

const VOLUMES = [{ id: 0, blocks: 64 }];
export const gen = (n: number, name: string, kind: "joint" | "alone" = "joint"): Generation => ({
  n,
  id: name.padStart(32, "0"),
  kind,
  by: "a",
});
/** Three generations that both hosts shared, and one in which a host ran standalone. */
export const g1 = gen(1, "1");
export const g2 = gen(2, "2");
export const g3 = gen(3, "3");
export const s3 = gen(3, "5", "alone");

/** A host with a blank disk, except for the given fields. */
export function view(
  host: string,
  page: Partial<Page>,
  extra: Partial<ReportedState> = {},
): ReportedState {
  return {
    host,
    page: { ...blankPage({ cluster: "c", vm: "vm1", volumes: VOLUMES }), ...page },
    running: false,
    suspended: false,
    vmBoot: null,
    applied: 0,
    lastWrite: 0,
    intents: [],
    digests: [0],
    diskGood: true,
    rotten: [],
    torn: 0,
    mustFetch: false,
    filled: 0,
    protect: false,
    seen: [],
    doubts: false,
    mustRearm: false,
    machine: MACHINE,
    level: 2,
    lockstep: null,
    ...extra,
  };
}

/** A host whose copy is in sync in the generation `own`. */
export const synced = (
  host: string,
  right: Right,
  own: Generation,
  parent: Generation | null = null,
  extra: Partial<ReportedState> = {},
): ReportedState =>
  view(
    host,
    { right, copy: "in-sync", gen: own, parent, history: parent === null ? [] : [parent] },
    extra,
  );
/** A host's record of its peer's first start. */
export const firstStartRecord = (startId: string): Page["peer"] => {
  return { gen: g2, right: "open", copy: "in-sync", starts: 1, startId };
};
/** A host that went standalone from the shared generation `base`. */
export const standalone = (
  host: string,
  own: Generation,
  base: Generation,
  history: readonly Generation[] = [base],
): ReportedState =>
  view(host, {
    right: "sole",
    copy: "ahead",
    gen: own,
    parent: base,
    base: { gen: base, parent: null },
    history,
  });
/** As many past generations as a page keeps, newest first. */
export const FULL_HISTORY = Array.from({ length: 32 }, (_, index) => gen(98 - index, `L${index}`));
/** A view that has recorded more starts of its peer than the peer's disk shows. */
export const rememberingMoreStarts = (
  host: ReportedState,
  last: Generation | null = g1,
): ReportedState => {
  const peer = { gen: last, right: "open", copy: "in-sync", starts: 9, startId: "x" } as const;
  return { ...host, page: { ...host.page, peer } };
};
/** An in-sync host that has recorded this start of its peer. */
export const remembering = (host: string, starts: number, startId: string): ReportedState =>
  view(host, {
    right: "open",
    copy: "in-sync",
    gen: g2,
    peer: { gen: g2, right: "open", copy: "in-sync", starts, startId },
  });
