/**
 * Checks an expected split brain (policy `continue`, no quorum service). It passes if the split
 * occurred, both hosts reported it and both disks show it. It also counts the writes that only one
 * side has.
 */

import { eventsNamed } from "../../record/events.ts";
import type { CheckResult, RunEvent, SplitBrain } from "../../record/types.ts";
import { type AuditFigures, auditOf } from "../disk/audit-event.ts";
import { checkWrites } from "../durability/read-back.ts";
import { overlapOf, type Split, solePeriods, unbroken } from "./sole-periods.ts";
import type { SplitSide } from "./split-sides.ts";

export type SplitAudit = Omit<NonNullable<AuditFigures["found"]>, "divergence">;

export interface SplitBrainFigures {
  readonly check: CheckResult;
  /** Null: there was none. */
  readonly splitBrain: SplitBrain | null;
}

const NAME = "split-brain";

export function checkSplitBrain(found: {
  readonly split: Split | null;
  readonly sides: readonly SplitSide[];
  readonly events: readonly RunEvent[];
  /** Null: the disks were not read. */
  readonly audit: SplitAudit | null;
}): SplitBrainFigures {
  const { split, events, audit } = found;
  if (split === null) {
    const why = "none: the hosts were never both standalone";
    return { check: { name: NAME, verdict: "fail", why }, splitBrain: null };
  }
  const givenUp = split.sides.find(({ isGivenUp }) => isGivenUp);
  const { from, to } = overlapOf(split);
  const counted = audit?.isSplit === true ? audit : lastAuditOfSplit(events, split);
  const splitBrain: SplitBrain = {
    fromMs: split.from / 1_000,
    isResolved: givenUp !== undefined,
    ...(Number.isFinite(to) ? { durationMs: (to - from) / 1_000 } : {}),
    ...(givenUp === undefined ? {} : { discarded: givenUp.host }),
    sides: found.sides
      .map((side) => untilResynced(side, split, events))
      .map((side) => ({
        host: side.host,
        acknowledged: side.acknowledged.length,
        readBack: countKept(side),
        blocks: blocksOf(side.host, counted),
      })),
    bothBlocks: counted?.changed.both ?? null,
  };
  const silent = split.sides.flatMap(({ host }) => missingReport(host, events, split));
  const [verdict, remark] = judgeSplit(splitBrain, silent, audit);
  return { check: { name: NAME, verdict, why: `${describe(splitBrain)}; ${remark}` }, splitBrain };
}

/** The disks no longer show a resolved split, but a suite may have audited them while it lasted. */
function lastAuditOfSplit(events: readonly RunEvent[], split: Split): SplitAudit | null {
  const { from, to } = overlapOf(split);
  const event = eventsNamed(events, "interim-audit").findLast(
    ({ at, isSplit }) => isSplit === true && at >= from && at <= to,
  );
  return event === undefined || !Number.isFinite(to) ? null : auditOf(event).found;
}

/** The kept side goes on serving after the resync, but both hosts hold those writes. */
function untilResynced(side: SplitSide, split: Split, events: readonly RunEvent[]): SplitSide {
  const period = unbroken(solePeriods(events)).find(
    ({ host, until }) => host === side.host && until > overlapOf(split).from,
  );
  if (side.isGivenUp || period === undefined) return side;
  const acknowledged = side.acknowledged.filter(
    ({ end }) => end.kind === "ok" && end.at <= period.until,
  );
  return { ...side, acknowledged };
}

/** @param silent the reports that are missing */
function judgeSplit(
  { sides, isResolved }: SplitBrain,
  silent: readonly string[],
  audit: SplitAudit | null,
): readonly [verdict: CheckResult["verdict"], remark: string] {
  if (silent.length > 0) return ["fail", `not reported: ${silent.join(", ")}`];
  const idle = sides.filter(({ acknowledged }) => acknowledged === 0).map(({ host }) => host);
  if (idle.length > 0) return ["unknown", `no write was acknowledged by ${idle.join(" and ")}`];
  if (isResolved) return ["pass", "reported by both, and resolved"];
  if (audit === null) return ["unknown", "the disks were not compared"];
  const isShown = sides.every(({ blocks }) => (blocks ?? 0) > 0);
  return isShown ? ["pass", "reported by both"] : ["fail", "the disks do not show both sides"];
}

function describe({ fromMs, sides, bothBlocks }: SplitBrain): string {
  const names = sides.map(({ host }) => host).join(" and ");
  const said = sides.map(({ host, acknowledged, readBack, blocks }) => {
    const changed = blocks === null ? "" : ` and changed ${blocks} blocks`;
    return `${host} alone holds ${acknowledged} acknowledged writes (${readBack} read back there)${changed}`;
  });
  const both = bothBlocks === null ? "" : `, ${bothBlocks} blocks on both`;
  return `split brain of ${names} from ${fromMs.toFixed(1)} ms: ${said.join(", ")}${both}`;
}

/** Counts the writes exclusive to this side that were read back from it. */
function countKept({ operations, acknowledged }: SplitSide): number {
  const own = new Set(acknowledged.map(({ op }) => op));
  return checkWrites(operations).filter(
    ({ operation, outcome }) => outcome.kind === "kept" && own.has(operation.op),
  ).length;
}

function blocksOf(host: string, audit: SplitAudit | null): number | null {
  if (audit === null) return null;
  const [left, right] = audit.hosts;
  if (host === left) return audit.changed.left;
  return host === right ? audit.changed.right : null;
}

/** The report that the host failed to make after reconnecting. */
function missingReport(host: string, events: readonly RunEvent[], split: Split): readonly string[] {
  const own = events.filter(({ source, at }) => source === `host ${host}` && at >= split.from);
  const hasState = own.some(({ what, derived }) => what === "state" && derived === NAME);
  const hasAlert = own.some(({ what, code }) => what === "alert" && code === NAME);
  return [
    ...(hasState ? [] : [`state ${NAME} by ${host}`]),
    ...(hasAlert ? [] : [`alert ${NAME} by ${host}`]),
  ];
}
