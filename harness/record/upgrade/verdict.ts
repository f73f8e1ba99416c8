/**
 * The door of a verdict, in a run folder or in a summary. Every release up to 0.12.0 wrote schema
 * 1, each with more fields than the last. A damaged field passes unchanged, for its reader to refuse.
 */

import { usesServices } from "../beds.ts";
import type { CheckCode } from "../check-codes.ts";
import { protectionLevelOf } from "../level.ts";
import { type Fields, isFields } from "../parse.ts";
import { knownSchema, VERDICT_SCHEMA } from "../schemas.ts";
import type { VerdictDocument } from "../types.ts";
import { eachOf, fieldsIn, numberOf } from "./fields.ts";

/** How releases that stored no codes worded these results. A group holds the `rule`. */
const WORDING: readonly { code: CheckCode; name?: string; pattern: RegExp }[] = [
  { code: "violated-as-expected", pattern: /^violated as expected: / },
  { code: "recovered-late", name: "convergence", pattern: /^recovered .*, but the deadline is / },
  { code: "process-aborted", name: "invariants", pattern: /^\S+ (?:aborted|ended itself) at / },
  { code: "rule-broken", name: "invariants", pattern: /^(.+?) at \d+\.\d{3} ms: / },
];

/** The former name of `limits --with-dr`. */
const OLD_DR_FLAG = /( limits\b.*?) --dr(?!\S)/;

/** @throws HarnessError BAD_RECORD if a newer release wrote it */
export function currentVerdict(stored: Fields, place: string): Fields {
  if (knownSchema(stored["schema"], VERDICT_SCHEMA, place) === VERDICT_SCHEMA) return stored;
  const { replay } = stored;
  const unmeasured = { redundancyLosses: null, writeLatencyMs: null };
  return {
    conditions: null,
    falseFailovers: null,
    ...stored,
    schema: VERDICT_SCHEMA,
    ...(typeof replay === "string" && { replay: replay.replace(OLD_DR_FLAG, "$1 --with-dr") }),
    checks: eachOf(stored["checks"], withCode),
    recovery: eachOf(stored["recovery"], (entry) => ({ ...unmeasured, ...entry })),
    lost: withDiscardedSide(stored["lost"], stored["splitBrain"]),
  };
}

function withCode(check: Fields): Fields {
  if (check["code"] !== undefined) return check;
  for (const { code, name = check["name"], pattern } of WORDING) {
    const match = name === check["name"] ? pattern.exec(String(check["why"])) : null;
    if (match === null) continue;
    const [, rule] = match;
    return { ...check, code, ...(rule !== undefined && { rule }) };
  }
  return check;
}

/** Releases without `givenUp` left out the side that the resolution of a split brain discarded. */
function withDiscardedSide(lost: unknown, split: unknown): unknown {
  if (!isFields(lost) || !isFields(split) || lost["givenUp"] !== undefined) return lost;
  const side = fieldsIn(split["sides"]).find(({ host }) => host === split["discarded"]);
  const givenUp = numberOf(side?.["acknowledged"]);
  if (givenUp === 0) return lost;
  const acknowledged = numberOf(lost["acknowledged"]) + givenUp;
  const oldestMs = Math.max(numberOf(lost["oldestMs"]), numberOf(split["durationMs"]));
  return { acknowledged, oldestMs, givenUp };
}

/**
 * Releases that stored no conditions have only a system's name, from which no upgrade can tell its
 * `--system`. The names then decide, except for a stack, which is named after its folder.
 */
export function areOfOtherSystems(one: VerdictDocument, other: VerdictDocument): boolean {
  if (one.conditions !== null && other.conditions !== null) return false;
  const nameOf = (run: VerdictDocument): string | undefined =>
    usesServices(run.bed) || protectionLevelOf(run) !== null ? undefined : run.system?.name;
  return nameOf(one) !== nameOf(other);
}

/**
 * What `check` compares a run's new verdict with: only the fields that were stored, since an
 * upgrade's `null` says nothing against a new figure. Checks that a release listed in another way
 * are no difference either.
 *
 * @param stored as the file has it
 */
export function comparableVerdict(stored: Fields, fresh: Fields): Fields {
  const { schema, ...fields } = stored;
  if (schema === VERDICT_SCHEMA) return fields;
  const before = fieldsIn(stored["checks"]);
  const skipped = new Set(fieldsIn(fresh["notJudged"]).map(({ name }) => name));
  const isFailed = (wanted: string): boolean =>
    before.some(({ name, verdict }) => name === wanted && verdict === "fail");
  const wasImplied = ({ name, verdict }: Fields): boolean => {
    // Release 0.1.0 had no `liveness`, and a split brain once failed only `one-runner`.
    if (name === "liveness") return verdict === "pass";
    if (name === "split-brain" && isFailed("one-runner")) return true;
    return skipped.has(name) && verdict === "pass";
  };
  // A check that judged nothing was stored as passed.
  const kept = before.filter(({ name, verdict }) => !(skipped.has(name) && verdict === "pass"));
  const added = fieldsIn(fresh["checks"]).filter(
    (check) => wasImplied(check) && !kept.some(({ name }) => name === check["name"]),
  );
  return { ...fields, checks: [...kept, ...added] };
}
