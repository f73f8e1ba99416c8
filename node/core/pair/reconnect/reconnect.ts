/**
 * The reconnect table: what two hosts do about each other when a session opens. A pure function of
 * the two views, so both compute the same. The first row that applies counts.
 */

import { isSameShape } from "../../disk/format.ts";
import { type Generation, type HostId, sameBoot, sameGeneration } from "../../identity.ts";
import type { ExtentList, HelloView } from "../contract/frames.ts";
import { countExtents, differencesOf, extentsIn } from "./equality.ts";
import { hasRestarted, sourceOf } from "./source.ts";
import { hasLeft, historyIndexOf, historyIndexOfCopy, isStaleSnapshot } from "./stale-snapshot.ts";
import type { InSyncVerdict, Refusal, Row, Verdict } from "./verdict.ts";

/** Commutative: `reconnect(x, y)` and `reconnect(y, x)` are the same verdict. */
export function reconnect(one: HelloView, two: HelloView): Verdict {
  const [low, high] = one.host < two.host ? [one, two] : [two, one];
  return (
    foreign(low, high) ??
    otherGuest(low, high) ??
    blank(low, high) ??
    checkRememberedStarts(low, high) ??
    staleStandalone(low, high) ??
    splitBrain(low, high) ??
    deadDisk(low, high) ??
    withOneStandalone(low, high) ??
    withQuarantined(low, high) ??
    inSync(low, high)
  );
}

function bothWays(low: HelloView, high: HelloView): readonly (readonly [HelloView, HelloView])[] {
  return [[low, high] as const, [high, low] as const];
}

function refusal(
  row: Row,
  code: string,
  why: string,
  more: Partial<Pick<Refusal, "quarantine" | "keep" | "survivor">> = {},
): Refusal {
  const plain = { quarantine: [], keep: "inconsistent", survivor: null } as const;
  return { kind: "refuse", row, code, why, ...plain, ...more };
}

/** The host, if it may go standalone once the session is closed. */
function survivorOf(view: HelloView): HostId | null {
  const { right, copy } = view.page;
  const mayGo = right === "open" || right === "elected";
  return mayGo && copy === "in-sync" && view.diskGood ? view.host : null;
}

function foreign(low: HelloView, high: HelloView): Verdict | null {
  const same =
    low.page.cluster === high.page.cluster &&
    low.page.vm === high.page.vm &&
    isSameShape(low.page.volumes, high.page.volumes);
  return same ? null : refusal("D1", "foreign", "cluster, VM or volumes differ");
}

/** After a failover the other guest would overwrite the volume. */
function otherGuest(low: HelloView, high: HelloView): Verdict | null {
  const [one, two] = [low, high].map(({ machine }) => machine.guestName ?? "kv");
  const why = `${low.host} runs the guest ${one} and ${high.host} runs ${two}`;
  return one === two ? null : refusal("D1", "other-guest", why);
}

function blank(low: HelloView, high: HelloView): Verdict | null {
  const blanks = [low, high].filter((view) => view.page.copy === "blank");
  const [first] = blanks;
  if (first === undefined) return null;
  if (blanks.length === 1) return withBlankDisk(first === low ? high : low, first);
  const source = [low, high].find((view) => view.protect);
  return source === undefined
    ? refusal("D3", "both-blank", "both copies are blank and neither was told to protect")
    : { kind: "protect", row: "D3", source: source.host };
}

function withBlankDisk(other: HelloView, empty: HelloView): Verdict {
  if (other.page.right === "sole" && other.page.hold?.kind !== "discard") {
    return { kind: "resync", row: "D2", source: other.host, isFull: true };
  }
  const survivor = survivorOf(other);
  const why = `the disk of ${empty.host} is blank`;
  return refusal("D2", "blank-peer", why, { survivor });
}

/** D4: a disk with fewer starts than the peer remembers is a stale snapshot or a clone. */
function checkRememberedStarts(low: HelloView, high: HelloView): Verdict | null {
  const old = bothWays(low, high).flatMap(([watcher, seen]) =>
    isStaleSnapshot(watcher.page, seen.page) ? [{ watcher, seen }] : [],
  );
  const [first] = old;
  if (first === undefined) return null;
  const quarantine = old.map(({ seen }) => seen.host);
  const why = `the disk of ${quarantine.join(" and ")} is a stale snapshot or a clone`;
  const survivor = old.length === 1 ? survivorOf(first.watcher) : null;
  return refusal("D4", "old-image", why, { quarantine, survivor });
}

/** D9: a standalone page from a generation that the pair has since left. */
function staleStandalone(low: HelloView, high: HelloView): Verdict | null {
  for (const [past, other] of bothWays(low, high)) {
    if (past.page.right !== "sole" || !hasLeft(other.page, past.page)) continue;
    return refusal("D9", "old-image", `${past.host} restarted from a stale snapshot`, {
      quarantine: [past.host],
      keep: "behind",
      survivor: survivorOf(other),
    });
  }
  return null;
}

function splitBrain(low: HelloView, high: HelloView): Verdict | null {
  if (isDiscardDone(low, high) || isDiscardDone(high, low)) return null;
  const views = [low, high];
  // P23: a failed disk's page does not count.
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
  const isVoid = !isHeld && losers.length === 1 && loser?.page.right === "sole";
  if (isVoid && views.every(({ page }) => page.right !== "none")) return null;
  return refusal(
    "D5",
    "held",
    "an operator decision is pending, but the other host is no longer standalone",
  );
}

/** The discard has been carried out, so any remaining hold is void. */
function isDiscardDone(sole: HelloView, other: HelloView): boolean {
  const { right, copy, resyncFrom } = other.page;
  const isGivenUp = right === "ceded" && copy !== "in-sync";
  return isGivenUp && sole.page.right === "sole" && sameGeneration(resyncFrom, sole.page.gen);
}

/** A running VM whose disk has failed. That disk's page does not count (P23). */
function deadDisk(low: HelloView, high: HelloView): Verdict | null {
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
    ? { kind: "redirect", row: "dead-disk", disk: other.host, runner: broken.host }
    : refusal("dead-disk", "disk-dead", `${why}, and ${other.host} has booted since`);
}

function withOneStandalone(low: HelloView, high: HelloView): Verdict | null {
  const sole = [low, high].find((view) => view.page.right === "sole");
  if (sole === undefined) return null;
  const other = sole === low ? high : low;
  const source = sole.host;
  if (other.page.right === "none") {
    return other.page.copy === "behind"
      ? refusal("D16", "old-image", `${other.host} is in quarantine until an operator decides`)
      : { kind: "resync", row: "D16", source, isFull: !isDeltaValid(sole, other) };
  }
  const isHalfPaired =
    other.page.right === "ceded" &&
    other.page.copy === "in-sync" &&
    sameGeneration(other.page.parent, sole.page.gen);
  const mayFollow =
    other.page.right === "ceded" ||
    other.page.right === "open" ||
    (other.page.right === "elected" && (isForced(sole.page.gen) || hasLeft(sole.page, other.page)));
  if (mayFollow && isDeltaValid(sole, other)) {
    return { kind: "resync", row: isHalfPaired ? "D15" : "D7", source, isFull: false };
  }
  const isDeeper = historyIndexOfCopy(sole.page, other.page) !== null;
  if (mayFollow && (isDeeper || other.page.copy === "inconsistent")) {
    return { kind: "resync", row: "D8", source, isFull: true };
  }
  if (historyIndexOf(other.page, sole.page.gen) !== null) {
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

/** P18: the blocks that differ lie in the standalone one's dirty map and both intent logs. */
function isDeltaValid(sole: HelloView, other: HelloView): boolean {
  const { copy, gen, parent, resyncFrom } = other.page;
  if (sameGeneration(resyncFrom, sole.page.gen)) return true;
  if (copy === "inconsistent") return false;
  const { base } = sole.page;
  const known = base === null ? [sole.page.gen] : [base.gen, base.parent, sole.page.gen];
  return [gen, parent].some((own) => known.some((candidate) => sameGeneration(candidate, own)));
}

/** One copy is quarantined, and the other is not standalone. */
function withQuarantined(low: HelloView, high: HelloView): Verdict | null {
  const lost = [low, high].filter((view) => view.page.right === "none");
  const [first] = lost;
  if (first === undefined) return null;
  const other = first === low ? high : low;
  const survivor = lost.length === 1 ? survivorOf(other) : null;
  const isStuck = survivor === null && lost.length === 1;
  const next = isStuck ? `: run force-boot on ${other.host} to continue with its copy` : "";
  const why = `the copy of ${first.host} is in quarantine${next}`;
  return refusal("D16", "quarantine", why, { survivor });
}

function inSync(low: HelloView, high: HelloView): Verdict {
  const views = [low, high];
  if (views.some((view) => view.page.copy !== "in-sync")) return withStaleCopy(low, high);
  const isRearmDue = low.mustRearm || high.mustRearm;
  const of = (right: string): HelloView | undefined =>
    views.find((view) => view.page.right === right);
  const elected = of("elected");
  const ceded = of("ceded");
  const open = of("open");
  if (elected !== undefined && sameGeneration(elected.page.gen, ceded?.page.gen ?? null)) {
    return compared(low, high, { row: "D11", isRearmDue: false, first: elected });
  }
  if (
    low.page.right === "open" &&
    high.page.right === "open" &&
    sameGeneration(low.page.gen, high.page.gen)
  ) {
    return compared(low, high, { row: "D12", isRearmDue, first: null });
  }
  if (open !== undefined && ceded !== undefined) {
    if (sameGeneration(ceded.page.parent, open.page.gen))
      return compared(low, high, { row: "D13", isRearmDue: false, first: open });
    if (sameGeneration(open.page.parent, ceded.page.gen))
      return compared(low, high, { row: "D14", isRearmDue, first: null });
  }
  return withStaleCopy(low, high);
}

/**
 * Both hosts persisted a later joint generation, so a copy from before it is a stale snapshot. This
 * also finds snapshots taken since the last start, which D4 misses.
 */
function withStaleCopy(low: HelloView, high: HelloView): Verdict {
  for (const [old, other] of bothWays(low, high)) {
    const isPast = historyIndexOfCopy(other.page, old.page) !== null;
    if (!isPast || other.page.copy !== "in-sync" || other.page.gen?.kind !== "joint") continue;
    const why = `${old.host} restarted from an obsolete generation`;
    const survivor = survivorOf(other);
    return refusal("D4", "old-image", why, { quarantine: [old.host], survivor });
  }
  return impossible(low, high);
}

/** Compares two copies that claim to be in sync (P18). `first` is the elected host, if any. */
function compared(
  low: HelloView,
  high: HelloView,
  by: {
    readonly row: InSyncVerdict["row"];
    readonly isRearmDue: boolean;
    readonly first: HelloView | null;
  },
): Verdict {
  const { row, isRearmDue } = by;
  const { inside, outside } = differencesOf(low, high);
  const synced = { kind: "par", row, isRearmDue, silent: outside } as const;
  // Even with equal bytes, a block that fails its checksum must be rewritten.
  const isTorn = low.torn + high.torn > 0;
  const runner =
    [low, high].find((view) => view.running) ??
    [low, high].find((view) => view.lockstep?.isAwaitingTakeover === true);
  if (runner !== undefined) {
    const standby = runner === low ? high : low;
    // Digests miss writes that are not yet on the active host's disk.
    const isBehind = runner.applied < runner.lastWrite;
    const isUntold =
      (inside > 0 && runner.doubts) || ((inside > 0 || isBehind) && hasRestarted(runner, standby));
    if (outside.length === 0 && !isUntold && !isTorn) return { ...synced, equalise: null };
    return { ...synced, equalise: runner.host };
  }
  if (inside === 0 && outside.length === 0 && !isTorn) return { ...synced, equalise: null };
  const source = sourceOf(low, high, by.first);
  if (low.mustFetch || high.mustFetch)
    return { ...synced, silent: [], equalise: (source ?? low).host, isRepairing: true };
  if (source !== null) return { ...synced, equalise: source.host };
  if (!isOnlyCorruption(outside, low, high)) {
    const count = countExtents(outside);
    return refusal(
      row,
      "silent-divergence",
      `${count} extents differ and neither copy is known to be correct: run force-boot on the host to keep`,
    );
  }
  // Either copy will do: the differences are unacknowledged writes or corrupt blocks.
  return {
    ...synced,
    equalise: low.protect === high.protect || low.protect ? low.host : high.host,
  };
}

/** Known corrupt blocks explain every difference. They are fetched from the other copy at boot. */
function isOnlyCorruption(
  outside: readonly ExtentList[],
  low: HelloView,
  high: HelloView,
): boolean {
  return outside.every(({ volume, extents }) => {
    const rotten = new Set([...extentsIn(low.rotten, volume), ...extentsIn(high.rotten, volume)]);
    return extents.every((extent) => rotten.has(extent));
  });
}

function impossible(low: HelloView, high: HelloView): Verdict {
  const say = (view: HelloView): string =>
    `${view.host} ${view.page.right}, ${view.page.copy}, ${view.page.gen?.id.slice(0, 8) ?? "no generation"}`;
  return refusal("D17", "impossible", `${say(low)} beside ${say(high)}`);
}
