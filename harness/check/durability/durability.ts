/**
 * Durability: finds acknowledged writes that are missing or changed when read back. An overwrite
 * hides a lost write, so only lists and keys written once are checked (read-back.ts).
 */
import type { CheckResult, Micros, RunEvent } from "../../record/types.ts";
import { faultsOf } from "../events.ts";
import type { Operation } from "../operations.ts";
import { counted, grouped } from "../wording.ts";
import { type AcknowledgedWrite, judgeWrites } from "./read-back.ts";

export interface DurabilityOptions {
  /** The check is `unknown` if it covers a smaller share of acknowledged writes. Default 0.5. */
  readonly judgedShareMin?: number;
}

export interface DurabilityFigures {
  readonly check: CheckResult;
  readonly lost: {
    readonly acknowledged: number;
    /**
     * Time from the oldest lost acknowledgement to the last fault before the loss was seen (without
     * a fault, to that read), or to the newest lost acknowledgement if later. Null: nothing lost.
     */
    readonly oldestMs: number | null;
  };
  readonly acknowledged: number;
  readonly judged: number;
  /** Op numbers of the lost writes, at most `LISTED_MAX`. */
  readonly lostOperations: readonly number[];
}

const LISTED_MAX = 100;

export function checkDurability(
  operations: readonly Operation[],
  events: readonly RunEvent[],
  options: DurabilityOptions = {},
): DurabilityFigures {
  return durabilityOf(judgeWrites(operations), events, options);
}

export function durabilityOf(
  writes: readonly AcknowledgedWrite[],
  events: readonly RunEvent[],
  options: DurabilityOptions = {},
): DurabilityFigures {
  const judged = writes.filter(isJudged).length;
  const lost = writes.filter((write) => write.judgement.kind === "lost");
  const unanswered = writes.filter((write) => write.judgement.kind === "unanswered");
  const instants = faultsOf(events).map((fault) => fault.at);
  const newest = lost.reduce((last, { ackedAt }) => Math.max(last, ackedAt), 0);
  const ages = lost.map((write) => ageMs(write, instants, newest));
  const oldestMs = ages.length === 0 ? null : ages.reduce((a, b) => Math.max(a, b));
  const share = options.judgedShareMin ?? 0.5;
  return {
    check: summarize({ acknowledged: writes.length, judged, lost, unanswered, oldestMs, share }),
    lost: { acknowledged: lost.length, oldestMs },
    acknowledged: writes.length,
    judged,
    lostOperations: lost.slice(0, LISTED_MAX).map((write) => write.operation.op),
  };
}

export function isJudged({ judgement }: AcknowledgedWrite): boolean {
  return judgement.kind === "kept" || judgement.kind === "lost";
}

function ageMs(write: AcknowledgedWrite, instants: readonly Micros[], newest: Micros): number {
  if (write.judgement.kind !== "lost") return 0;
  const { seenAt } = write.judgement;
  const last = instants.filter((instant) => instant <= seenAt).at(-1) ?? seenAt;
  return (Math.max(last, newest) - write.ackedAt) / 1_000;
}

function summarize(found: {
  readonly acknowledged: number;
  readonly judged: number;
  readonly lost: readonly AcknowledgedWrite[];
  readonly unanswered: readonly AcknowledgedWrite[];
  readonly oldestMs: number | null;
  readonly share: number;
}): CheckResult {
  const name = "durability";
  const looked = `${grouped(found.judged)} of ${counted(found.acknowledged, "acknowledged write")} read back`;
  const [first] = found.lost;
  if (first?.judgement.kind === "lost") {
    const { op, key } = first.operation;
    const example = `operation ${op} on key ${JSON.stringify(key)}, found ${first.judgement.found}`;
    const count = `${found.lost.length} lost, up to ${found.oldestMs} ms old`;
    return { name, verdict: "fail", why: `${looked}: ${count}; e.g. ${example}` };
  }
  if (found.acknowledged === 0) {
    return { name, verdict: "unknown", why: "no write was acknowledged" };
  }
  if (found.judged < found.share * found.acknowledged) {
    const why = `${looked}: fewer than ${found.share * 100} % can be checked`;
    return { name, verdict: "unknown", why };
  }
  const [asked] = found.unanswered;
  if (asked !== undefined) {
    const key = JSON.stringify(asked.operation.key);
    const why = `${looked}: no reply to the read-back of ${counted(found.unanswered.length, "write")}, e.g. key ${key}`;
    return { name, verdict: "unknown", why };
  }
  const kept = `${counted(found.judged, "acknowledged write")} read back intact`;
  const rest = found.acknowledged - found.judged;
  const why =
    rest === 0
      ? `${looked}: none missing or changed`
      : `${kept}; ${grouped(rest)} others cannot be checked: overwritten, deleted or not read`;
  return { name, verdict: "pass", why };
}
