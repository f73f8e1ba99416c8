/** Checks a stored run again from its record, and compares the result with its stored verdict. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { truncationCheck } from "../../harness/check/history/check-history.ts";
import { checkFileSize } from "../../harness/check/history/size-limit.ts";
import { phaseStart } from "../../harness/check/shared/operations.ts";
import { timelineOf } from "../../harness/check/timeline/timeline.ts";
import { worstVerdict } from "../../harness/check/verdict.ts";
import { canonicalJson } from "../../harness/record/json.ts";
import { isFields } from "../../harness/record/parse.ts";
import {
  type HistoryFile,
  readDocument,
  readEvents,
  readHistory,
  readObject,
  readVerdictFields,
} from "../../harness/record/reader.ts";
import { RUN_FILES } from "../../harness/record/run-folder.ts";
import { NewerFileError } from "../../harness/record/schemas.ts";
import { ASSERTIONS_CHECK, SUITE_REPLAY } from "../../harness/record/suite-replay.ts";
import type {
  CheckResult,
  GateResult,
  Gates,
  VerdictDocument,
} from "../../harness/record/types.ts";
import { withBlankReadBack } from "../../harness/record/upgrade/requests.ts";
import { StoredFindings } from "../../harness/record/upgrade/stored-findings.ts";
import { comparableVerdict } from "../../harness/record/upgrade/verdict.ts";
import { checkSchema } from "../../harness/record/verdict-file.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { hasCapability } from "../../harness/systems/registry.ts";
import { clipped } from "../../reports/model/format.ts";
import { readDataFile } from "../plan/data-file.ts";
import { type Plan, parsePlan } from "../plan/plan.ts";
import { rateOf } from "../plan/rate.ts";
import { withInterruptions } from "./failovers.ts";
import { identityOf } from "./identity.ts";
import { checkersOf, planDigestOf, setupOf } from "./judge-run.ts";
import { type Evidence, evidenceOf } from "./verdict/evidence.ts";
import { excuseFor } from "./verdict/excuses.ts";
import { factsOf } from "./verdict/facts.ts";
import { judge } from "./verdict/judge.ts";
import type { MissedLimit } from "./verdict/misses.ts";
import { type Setup, setupSchema } from "./verdict/setup.ts";
import { judgeUnfinished } from "./verdict/unfinished.ts";

export interface Recheck extends VerdictDocument {
  /** Null if the run has no stored verdict. */
  readonly stored: { readonly isSame: boolean; readonly differences: readonly string[] } | null;
  readonly truncated: string | null;
}

/** @param given the folder as the user wrote it */
export function recheckRun(path: string, given: string): Recheck {
  for (const file of [RUN_FILES.history, RUN_FILES.events]) checkFileSize(join(path, file));
  const plan = planIn(join(path, RUN_FILES.plan), given);
  const verdictPath = join(path, RUN_FILES.verdict);
  const stored = storedIn(verdictPath);
  const historyPath = join(path, RUN_FILES.history);
  const history = existsSync(historyPath) ? readHistory(historyPath) : NO_HISTORY;
  const events = readEvents(join(path, RUN_FILES.events));
  const setup = setupIn(path, plan);
  const evidence = evidenceOf({
    plan,
    setup,
    ...seenIn(history, verdictPath),
    events: events.lines,
  });
  const isWhole = hasFinished(evidence, stored.document?.["replay"]) && !stored.isUnfinished;
  const judged = isWhole
    ? withInterruptions(judge(evidence, checkersOf(plan)), evidence)
    : judgeUnfinished(
        evidence,
        checkersOf(plan),
        stored.broken === null ? "interrupted" : "broken",
      );
  const cut =
    truncationCheck(RUN_FILES.history, history.truncated) ??
    truncationCheck(RUN_FILES.events, events.truncated);
  const kept = (name: string): string => textOf(stored.document?.[name] ?? "unknown");
  const recomputed = {
    ...identityOf(plan, events.lines),
    proxy: kept("proxy"),
    commit: kept("commit"),
    replay: kept("replay"),
    ...rateOf(plan),
    ...judged,
    verdict: judged.verdict === "pass" ? (cut?.verdict ?? "pass") : judged.verdict,
    checks: cut === null ? judged.checks : [...judged.checks, cut],
    broken: stored.broken,
  };
  const document = withAssertions(recomputed, assertionsIn(stored));
  const differences =
    stored.document === null
      ? null
      : differencesOf(comparableVerdict(readObject(verdictPath), { ...document }), document);
  return {
    ...document,
    stored: differences === null ? null : { isSame: differences.length === 0, differences },
    truncated: cut?.why ?? null,
  };
}

/** What excuses a stored run for a time above a limit. A record that cannot be read excuses nothing. */
export function excuseInRecord(folder: string, missed: MissedLimit): string | undefined {
  try {
    const evidence = evidenceIn(folder);
    const facts = factsOf(evidence, checkersOf(evidence.plan));
    return excuseFor(missed, "time", { ...facts, timeline: timelineOf(facts) })?.why;
  } catch (error: unknown) {
    if (error instanceof HarnessError) return undefined;
    throw error;
  }
}

/**
 * The results of a stored run's gates, had its plan set these limits.
 * @throws HarnessError BAD_RECORD
 */
export function gatesInRecord(folder: string, limits: Gates): readonly GateResult[] {
  const evidence = evidenceIn(folder);
  const { plan } = evidence;
  const expect = { ...plan.expect, ...limits };
  return judge({ ...evidence, plan: { ...plan, expect } }, checkersOf(plan)).gates ?? [];
}

function evidenceIn(folder: string): Evidence {
  const plan = planIn(join(folder, RUN_FILES.plan), folder);
  const historyPath = join(folder, RUN_FILES.history);
  const history = existsSync(historyPath) ? readHistory(historyPath) : NO_HISTORY;
  const events = readEvents(join(folder, RUN_FILES.events)).lines;
  const seen = seenIn(history, join(folder, RUN_FILES.verdict));
  return evidenceOf({ plan, setup: setupIn(folder, plan), ...seen, events });
}

function seenIn(
  { lines, hasDroppedReadBack }: HistoryFile,
  verdictPath: string,
): Pick<Evidence, "lines" | "storedFindings"> {
  if (hasDroppedReadBack !== true) return { lines };
  const storedFindings = new StoredFindings(storedIn(verdictPath).document);
  return { lines: withBlankReadBack(lines), storedFindings };
}

/** Today's definitions stand in if the record has none, or that of another plan. */
function setupIn(folder: string, plan: Plan): Setup {
  const path = join(folder, RUN_FILES.setup);
  if (!existsSync(path)) return setupOf(plan);
  try {
    const stored = v.parse(setupSchema, readDocument(path));
    return stored.planDigest === planDigestOf(plan) ? stored : setupOf(plan);
  } catch (cause: unknown) {
    if (cause instanceof NewerFileError) throw cause;
    const hint = "Delete that file, and the check derives it from the plan.";
    throw new HarnessError("BAD_RECORD", `${path} is damaged`, { hint, cause });
  }
}

/** Adds the result of a suite's own assertions, if it is known. */
export function withAssertions(
  run: VerdictDocument,
  check: CheckResult | undefined,
): VerdictDocument {
  if (check === undefined) return run;
  const checks = [...run.checks, check];
  if (check.verdict === "pass") return { ...run, checks };
  const { tested: _onlyIfPassed, ...rest } = run;
  return { ...rest, checks, verdict: worstVerdict([run.verdict, check.verdict]) };
}

/** They are kept as stored, since only the suite could repeat them. */
function assertionsIn({ document }: Stored): CheckResult | undefined {
  const checks = document?.["checks"];
  if (document?.["replay"] !== SUITE_REPLAY || !v.is(v.array(checkSchema), checks))
    return undefined;
  return checks.findLast(({ name }) => name === ASSERTIONS_CHECK);
}

/** A run ends with its read-back, which follows the audit of its disks if it has any. */
function hasFinished({ plan, lines, audit, watchedTo }: Evidence, replay: unknown): boolean {
  const isAudited = hasCapability(plan.topology, "disks") ? audit !== null : watchedTo !== null;
  // A suite may run without any load.
  const isIdle = lines.length === 0 && replay === SUITE_REPLAY;
  return isAudited && (isIdle || phaseStart(lines, "end") !== null);
}

const NO_HISTORY = { lines: [], truncated: null } as const;

interface Stored {
  /** Null: the run left no verdict. */
  readonly document: Readonly<Record<string, unknown>> | null;
  readonly broken: VerdictDocument["broken"];
  /** The verdict says that the run was interrupted or broken, perhaps after its read-back. */
  readonly isUnfinished: boolean;
}

function storedIn(path: string): Stored {
  if (!existsSync(path)) return { document: null, broken: null, isUnfinished: false };
  const document = readVerdictFields(path);
  const broken = document["broken"];
  if (typeof broken !== "object" || broken === null)
    return { document, broken: null, isUnfinished: checksByName(document["checks"]).has("run") };
  const [code = "", message = "", hint = ""] = ["code", "message", "hint"].map((name) =>
    textOf(Reflect.get(broken, name)),
  );
  return { document, broken: { code, message, hint }, isUnfinished: true };
}

/** An unreadable plan is a damaged record here, not a usage error. */
export function planIn(path: string, given: string): Plan {
  try {
    return parsePlan(readDataFile(path), join(given, RUN_FILES.plan));
  } catch (cause: unknown) {
    if (!(cause instanceof HarnessError)) throw cause;
    throw new HarnessError("BAD_RECORD", cause.message, {
      hint: "Use the version of Faultline that recorded the run.",
      cause,
    });
  }
}

/** Ignores fields added since the run was stored, and the wording of checks. */
function differencesOf(stored: unknown, fresh: unknown, path = ""): readonly string[] {
  if (path === "" && isFields(stored) && isFields(fresh)) {
    const { checks, notJudged: _, tested: _wording, quotes: _quotes, ...figures } = stored;
    return [
      ...differentChecks(checks, fresh["checks"]),
      ...Object.keys(figures).flatMap((name) => differencesOf(stored[name], fresh[name], name)),
    ];
  }
  if (Array.isArray(stored) && Array.isArray(fresh) && stored.length === fresh.length) {
    return stored.flatMap((item, index) => differencesOf(item, fresh[index], `${path}[${index}]`));
  }
  if (isFields(stored) && isFields(fresh)) {
    return Object.keys(stored).flatMap((name) =>
      differencesOf(stored[name], fresh[name], `${path}.${name}`),
    );
  }
  const before = canonicalJson(stored ?? null);
  const after = canonicalJson(fresh ?? null);
  if (before === after) return [];
  return [`${path}: stored ${clipped(before, 120)}, now ${clipped(after, 120)}`];
}

function differentChecks(stored: unknown, judged: unknown): readonly string[] {
  const before = checksByName(stored);
  const after = checksByName(judged);
  const names = [...new Set([...before.keys(), ...after.keys()])];
  return names.flatMap((name) => {
    const old = before.get(name) ?? "nothing";
    const fresh = after.get(name) ?? "nothing";
    return old === fresh ? [] : [`check ${name}: stored ${old}, now ${fresh}`];
  });
}

/** The verdicts under each name. A check that runs for every step has several. */
function checksByName(checks: unknown): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  const list: readonly unknown[] = Array.isArray(checks) ? checks : [];
  for (const check of list) {
    const fields: Readonly<Record<string, unknown>> =
      typeof check === "object" && check !== null ? { ...check } : {};
    const name = textOf(fields["name"]);
    const text = textOf(fields["verdict"]);
    const known = found.get(name);
    found.set(name, known === undefined ? text : `${known}; ${text}`);
  }
  return found;
}

function textOf(value: unknown): string {
  return typeof value === "string" ? value : canonicalJson(value ?? null);
}
