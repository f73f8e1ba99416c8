/**
 * The reconnect table: decides how two hosts continue when a session opens, like DRBD's comparison
 * of generation UUIDs. For example, it decides which host resyncs the other.
 *
 * Each host calls `reconnect` with its own state and the state that its peer reported. The function
 * is pure and symmetric, so both reach the same verdict without another message. The first row that
 * applies wins. The rows (D1 to D17) are listed in docs/internals/protocol/sessions.md. `low` and
 * `high` are the hosts, ordered by name.
 *
 * `page` is a host's persisted metadata. Its `right` says what the host may do without its peer:
 *
 * - `sole`: it is standalone.
 * - `open`: it may continue if a quorum service agrees.
 * - `elected`: it may continue unasked, because its peer has `ceded` (agreed not to).
 * - `none`: its copy is blank or quarantined.
 */

import { isSameShape } from "../../disk/format.ts";
import { type Generation, type HostId, sameBoot, sameGeneration } from "../../identity.ts";
import type { ExtentList, ReportedState } from "../contract/frames.ts";
import { chooseSource, hasRestarted } from "./choose-source.ts";
import { keepDetachedVm } from "./detached-vm.ts";
import { countExtents, differencesOf, extentsIn } from "./digests.ts";
import {
  hasSuperseded,
  historyIndexOf,
  historyIndexOfCopy,
  isStaleSnapshot,
} from "./stale-snapshot.ts";
import type { InSyncVerdict, Refusal, Row, Verdict } from "./verdict.ts";

/** Commutative: `reconnect(x, y)` and `reconnect(y, x)` are the same verdict. */
export function reconnect(one: ReportedState, two: ReportedState): Verdict {
  const low = one.host < two.host ? one : two;
  const high = one.host < two.host ? two : one;
  return keepDetachedVm(firstRow(low, high), low, high);
}

function firstRow(low: ReportedState, high: ReportedState): Verdict {
  return (
    /** Case D1: the hosts do not belong to the same pair. */
    differentVms(low, high) ??
    otherGuest(low, high) ??
    /** Cases D2, D3: one disk is blank, or both are. */
    blankDisks(low, high) ??
    checkRememberedStarts(low, high) ??
    staleStandalone(low, high) ??
    /** Cases D5, D6: both hosts ran standalone, or an operator's decision about that is pending. */
    splitBrain(low, high) ??
    deadDisk(low, high) ??
    /**
     * Cases D7 to D10, D15, D16: one host ran standalone, and resyncs the other if they share a
     * history.
     */
    withOneStandalone(low, high) ??
    withQuarantined(low, high) ??
    /**
     * Cases D11 to D14: neither host ran standalone. One may have missed the last change of
     * generation.
     */
    inSync(low, high)
  );
}

function inBothOrders(
  low: ReportedState,
  high: ReportedState,
): readonly (readonly [ReportedState, ReportedState])[] {
  return [[low, high] as const, [high, low] as const];
}

function refusal(
  row: Row,
  code: string,
  why: string,
  overrides: Partial<Pick<Refusal, "quarantine" | "keep" | "survivor">> = {},
): Refusal {
  const defaults = { quarantine: [], keep: "inconsistent", survivor: null } as const;
  return { kind: "refuse", row, code, why, ...defaults, ...overrides };
}

/** The host, if it may go standalone once the session is closed. */
function survivorOf(view: ReportedState): HostId | null {
  const { right, copy } = view.page;
  const mayContinue = right === "open" || right === "elected";
  return mayContinue && copy === "in-sync" && view.diskGood ? view.host : null;
}

function differentVms(low: ReportedState, high: ReportedState): Verdict | null {
  const same =
    low.page.cluster === high.page.cluster &&
    low.page.vm === high.page.vm &&
    isSameShape(low.page.volumes, high.page.volumes);
  return same ? null : refusal("D1", "foreign", "cluster, VM or volumes differ");
}

/** After a failover the other guest would overwrite the volume. */
function otherGuest(low: ReportedState, high: ReportedState): Verdict | null {
  const lowGuest = low.machine.guestName ?? "kv";
  const highGuest = high.machine.guestName ?? "kv";
  const why = `${low.host} runs the guest ${lowGuest} and ${high.host} runs ${highGuest}`;
  return lowGuest === highGuest ? null : refusal("D1", "other-guest", why);
}

function blankDisks(low: ReportedState, high: ReportedState): Verdict | null {
  const blanks = [low, high].filter((view) => view.page.copy === "blank");
  const [first] = blanks;
  if (first === undefined) return null;
  if (blanks.length === 1) return withBlankDisk(first === low ? high : low, first);
  const source = [low, high].find((view) => view.protect);
  return source === undefined
    ? refusal("D3", "both-blank", "both copies are blank and neither was told to protect")
    : { kind: "protect", row: "D3", source: source.host };
}

function withBlankDisk(other: ReportedState, empty: ReportedState): Verdict {
  if (other.page.right === "sole" && other.page.hold?.kind !== "discard") {
    return { kind: "resync", row: "D2", source: other.host, isFull: true };
  }
  const survivor = survivorOf(other);
  const why = `the disk of ${empty.host} is blank`;
  return refusal("D2", "blank-peer", why, { survivor });
}

/** Case D4: a disk with fewer starts than the peer remembers is a stale snapshot or a clone. */
function checkRememberedStarts(low: ReportedState, high: ReportedState): Verdict | null {
  const stale = inBothOrders(low, high).flatMap(([observer, peer]) =>
    isStaleSnapshot(observer.page, peer.page) ? [{ observer, peer }] : [],
  );
  const [first] = stale;
  if (first === undefined) return null;
  const quarantine = stale.map(({ peer }) => peer.host);
  const why = `the disk of ${quarantine.join(" and ")} is a stale snapshot or a clone`;
  const survivor = stale.length === 1 ? survivorOf(first.observer) : null;
  return refusal("D4", "old-image", why, { quarantine, survivor });
}

/**
 * Case D9: a host is standalone in a generation that the pair has since left, so its disk is stale.
 */
function staleStandalone(low: ReportedState, high: ReportedState): Verdict | null {
  for (const [past, other] of inBothOrders(low, high)) {
    if (past.page.right !== "sole" || !hasSuperseded(other.page, past.page)) continue;
    return refusal("D9", "old-image", `${past.host} restarted from a stale snapshot`, {
      quarantine: [past.host],
      keep: "behind",
      survivor: survivorOf(other),
    });
  }
  return null;
}

function splitBrain(low: ReportedState, high: ReportedState): Verdict | null {
  if (isDiscardDone(low, high) || isDiscardDone(high, low)) return null;
  const views = [low, high];
  // The metadata of a failed disk is not trusted (rule P23).
  if (views.some(({ diskGood }) => !diskGood)) return null;
  const losers = views.filter((view) => view.page.hold?.kind === "discard");
  const [loser] = losers;
  const areStandalone = views.every((view) => view.page.right === "sole");
  if (loser !== undefined && losers.length === 1 && areStandalone) {
    const keeper = loser === low ? high : low;
    return { kind: "discard", row: "D5", keeper: keeper.host, loser: loser.host };
  }
  const isHeld = views.some((view) => view.page.hold?.kind === "split-brain");
  if (areStandalone) return { kind: "split-brain", row: isHeld || losers.length > 0 ? "D5" : "D6" };
  if (!isHeld && loser === undefined) return null;
  // The peer never went standalone, so there is nothing to discard.
  const isDiscardVoid = !isHeld && losers.length === 1 && loser?.page.right === "sole";
  if (isDiscardVoid && views.every(({ page }) => page.right !== "none")) return null;
  return refusal(
    "D5",
    "held",
    "an operator decision is pending, but the other host is no longer standalone",
  );
}

/** The discard has been carried out, so any decision still stored in `hold` is void. */
function isDiscardDone(standalone: ReportedState, other: ReportedState): boolean {
  const { right, copy, resyncFrom } = other.page;
  const isGivenUp = right === "ceded" && copy !== "in-sync";
  return (
    isGivenUp && standalone.page.right === "sole" && sameGeneration(resyncFrom, standalone.page.gen)
  );
}

/** A running VM whose disk has failed. That disk's metadata is not trusted (rule P23). */
function deadDisk(low: ReportedState, high: ReportedState): Verdict | null {
  const dead = [low, high].filter((view) => !view.diskGood);
  const [broken] = dead;
  if (broken === undefined) return null;
  if (dead.length === 2) return refusal("dead-disk", "disk-dead", "both disks are dead");
  const other = broken === low ? high : low;
  const why = `the disk of ${broken.host} is dead`;
  if (other.page.right !== "sole") {
    return refusal("dead-disk", "disk-dead", why, { survivor: survivorOf(other) });
  }
  // In lockstep the other host may have continued this same boot and crashed since.
  const isSameMemory =
    broken.running &&
    broken.lockstep === null &&
    broken.page.right !== "sole" &&
    !other.running &&
    sameBoot(other.page.vmBoot, broken.vmBoot);
  return isSameMemory
    ? { kind: "redirect", row: "dead-disk", diskHost: other.host, activeHost: broken.host }
    : refusal("dead-disk", "disk-dead", `${why}, and ${other.host} has booted since`);
}

function withOneStandalone(low: ReportedState, high: ReportedState): Verdict | null {
  const standalone = [low, high].find((view) => view.page.right === "sole");
  if (standalone === undefined) return null;
  const other = standalone === low ? high : low;
  const source = standalone.host;
  if (other.page.right === "none") {
    return other.page.copy === "behind"
      ? refusal("D16", "old-image", `${other.host} is in quarantine until an operator decides`)
      : { kind: "resync", row: "D16", source, isFull: !isDeltaValid(standalone, other) };
  }
  const isHalfPaired =
    other.page.right === "ceded" &&
    other.page.copy === "in-sync" &&
    sameGeneration(other.page.parent, standalone.page.gen);
  const mayFollow =
    other.page.right === "ceded" ||
    other.page.right === "open" ||
    (other.page.right === "elected" &&
      (isForced(standalone.page.gen) || hasSuperseded(standalone.page, other.page)));
  if (mayFollow && isDeltaValid(standalone, other)) {
    return { kind: "resync", row: isHalfPaired ? "D15" : "D7", source, isFull: false };
  }
  const isInHistory = historyIndexOfCopy(standalone.page, other.page) !== null;
  if (mayFollow && (isInHistory || other.page.copy === "inconsistent")) {
    return { kind: "resync", row: "D8", source, isFull: true };
  }
  if (historyIndexOf(other.page, standalone.page.gen) !== null) {
    const why = `${source} restarted from a stale snapshot`;
    const survivor = survivorOf(other);
    return refusal("D9", "old-image", why, { quarantine: [source], keep: "behind", survivor });
  }
  return refusal("D10", "unrelated", "the copies share no history");
}

/** Whether an operator forced this generation. An elected peer completed no write without it. */
export function isForced(gen: Generation | null): boolean {
  return gen?.kind === "forced" || gen?.kind === "damaged";
}

/**
 * Whether a partial resync is enough: the standalone host's dirty map and both intent logs cover
 * every difference (rule P18).
 */
function isDeltaValid(standalone: ReportedState, other: ReportedState): boolean {
  const { copy, gen, parent, resyncFrom } = other.page;
  if (sameGeneration(resyncFrom, standalone.page.gen)) return true;
  if (copy === "inconsistent") return false;
  const { base } = standalone.page;
  const known =
    base === null ? [standalone.page.gen] : [base.gen, base.parent, standalone.page.gen];
  return [gen, parent].some((own) => known.some((candidate) => sameGeneration(candidate, own)));
}

/** One copy is quarantined, and the other is not standalone. */
function withQuarantined(low: ReportedState, high: ReportedState): Verdict | null {
  const quarantined = [low, high].filter((view) => view.page.right === "none");
  const [first] = quarantined;
  if (first === undefined) return null;
  const other = first === low ? high : low;
  const survivor = quarantined.length === 1 ? survivorOf(other) : null;
  const isStuck = survivor === null && quarantined.length === 1;
  const next = isStuck ? `: run force-boot on ${other.host} to continue with its copy` : "";
  const why = `the copy of ${first.host} is in quarantine${next}`;
  return refusal("D16", "quarantine", why, { survivor });
}

function inSync(low: ReportedState, high: ReportedState): Verdict {
  const views = [low, high];
  if (views.some((view) => view.page.copy !== "in-sync")) return withStaleCopy(low, high);
  const isRearmDue = low.mustRearm || high.mustRearm;
  const withRight = (right: string): ReportedState | undefined =>
    views.find((view) => view.page.right === right);
  const elected = withRight("elected");
  const ceded = withRight("ceded");
  const open = withRight("open");
  if (elected !== undefined && sameGeneration(elected.page.gen, ceded?.page.gen ?? null)) {
    return compareCopies(low, high, { row: "D11", isRearmDue: false, elected });
  }
  if (
    low.page.right === "open" &&
    high.page.right === "open" &&
    sameGeneration(low.page.gen, high.page.gen)
  ) {
    return compareCopies(low, high, { row: "D12", isRearmDue, elected: null });
  }
  if (open !== undefined && ceded !== undefined) {
    if (sameGeneration(ceded.page.parent, open.page.gen))
      return compareCopies(low, high, { row: "D13", isRearmDue: false, elected: open });
    if (sameGeneration(open.page.parent, ceded.page.gen))
      return compareCopies(low, high, { row: "D14", isRearmDue, elected: null });
  }
  return withStaleCopy(low, high);
}

/**
 * Both hosts persisted a later generation together (`joint`), so a copy from before it is a stale
 * snapshot. This also finds snapshots taken since the last start, which the count of starts misses
 * (reconnect case D4).
 */
function withStaleCopy(low: ReportedState, high: ReportedState): Verdict {
  for (const [stale, other] of inBothOrders(low, high)) {
    const isPast = historyIndexOfCopy(other.page, stale.page) !== null;
    if (!isPast || other.page.copy !== "in-sync" || other.page.gen?.kind !== "joint") continue;
    const why = `${stale.host} restarted from an obsolete generation`;
    const survivor = survivorOf(other);
    return refusal("D4", "old-image", why, { quarantine: [stale.host], survivor });
  }
  return impossible(low, high);
}

/**
 * Compares the digests of two copies that are recorded as in sync, since the bitmaps may not cover
 * every difference (rule P18).
 */
function compareCopies(
  low: ReportedState,
  high: ReportedState,
  context: {
    readonly row: InSyncVerdict["row"];
    readonly isRearmDue: boolean;
    readonly elected: ReportedState | null;
  },
): Verdict {
  const { row, isRearmDue } = context;
  const { markedCount, unmarked } = differencesOf(low, high);
  const synced = { kind: "in-sync", row, isRearmDue, unmarked } as const;
  // Even with equal bytes, a block that fails its checksum must be rewritten.
  const isTorn = low.torn + high.torn > 0;
  const active =
    [low, high].find((view) => view.running) ??
    [low, high].find((view) => view.lockstep?.isAwaitingTakeover === true);
  if (active !== undefined) {
    const standby = active === low ? high : low;
    // Digests miss writes that are not yet on the active host's disk.
    const isBehind = active.applied < active.lastWrite;
    // The active host resends only unacknowledged writes. These differences need a resync.
    const isBeyondResend =
      (markedCount > 0 && active.doubts) ||
      ((markedCount > 0 || isBehind) && hasRestarted(active, standby));
    if (unmarked.length === 0 && !isBeyondResend && !isTorn)
      return { ...synced, resyncSource: null };
    return { ...synced, resyncSource: active.host };
  }
  if (markedCount === 0 && unmarked.length === 0 && !isTorn)
    return { ...synced, resyncSource: null };
  const source = chooseSource(low, high, context.elected);
  if (low.mustFetch || high.mustFetch)
    return { ...synced, unmarked: [], resyncSource: (source ?? low).host, isRepairing: true };
  if (source !== null) return { ...synced, resyncSource: source.host };
  if (!isOnlyCorruption(unmarked, low, high)) {
    const count = countExtents(unmarked);
    return refusal(
      row,
      "silent-divergence",
      `${count} extents differ and neither copy is known to be correct: run force-boot on the host to keep`,
    );
  }
  // Either copy will do: the differences are unacknowledged writes or corrupt blocks.
  return {
    ...synced,
    resyncSource: low.protect === high.protect || low.protect ? low.host : high.host,
  };
}

/** Known corrupt blocks explain every difference. They are fetched from the other copy at boot. */
function isOnlyCorruption(
  unmarked: readonly ExtentList[],
  low: ReportedState,
  high: ReportedState,
): boolean {
  return unmarked.every(({ volume, extents }) => {
    const corrupt = new Set([...extentsIn(low.rotten, volume), ...extentsIn(high.rotten, volume)]);
    return extents.every((extent) => corrupt.has(extent));
  });
}

/** Case D17: a combination that the protocol never produces. */
function impossible(low: ReportedState, high: ReportedState): Verdict {
  const describe = (view: ReportedState): string =>
    `${view.host} ${view.page.right}, ${view.page.copy}, ${view.page.gen?.id.slice(0, 8) ?? "no generation"}`;
  return refusal("D17", "impossible", `${describe(low)} beside ${describe(high)}`);
}
