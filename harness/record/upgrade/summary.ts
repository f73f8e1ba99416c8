/**
 * The door of a `summary.json`, and of the small summary of `--reporter history`. Every release up
 * to 0.12.0 wrote schema 1. The checksum covers the stored form, so verify it first.
 */
import { basename } from "node:path";
import { type Fields, isFields } from "../parse.ts";
import { startedAtOf } from "../run-folder.ts";
import { knownSchema, SUMMARY_SCHEMA } from "../schemas.ts";
import { eachOf, fieldsIn } from "./fields.ts";
import { currentVerdict } from "./verdict.ts";

const NO_PROJECT = { commit: null, branch: null };

/** @throws HarnessError BAD_RECORD if a newer release wrote it */
export function currentSummary(stored: Fields, place: string): Fields {
  if (knownSchema(stored["schema"], SUMMARY_SCHEMA, place) === SUMMARY_SCHEMA) return stored;
  const { runs, tests, points, baseline } = stored;
  const date = firstStartIn(stored);
  const head = {
    ...(date !== null && { date }),
    project: NO_PROJECT,
    ...stored,
    schema: SUMMARY_SCHEMA,
  };
  if (points !== undefined)
    return { ...head, points: eachOf(points, (point) => ({ conditions: null, ...point })) };
  const withRun = (test: Fields): Fields =>
    isFields(test["run"]) ? { ...test, run: currentRun(test["run"], place) } : test;
  return {
    ...head,
    runs: eachOf(runs, (run) => currentRun(run, place)),
    tests: eachOf(tests, withRun),
    baseline: isFields(baseline) ? { project: NO_PROJECT, changes: [], ...baseline } : baseline,
  };
}

function currentRun(run: Fields, place: string): Fields {
  const { verdict, test } = run;
  return {
    ...run,
    verdict: isFields(verdict) ? currentVerdict({ schema: 1, ...verdict }, place) : verdict,
    ...(isFields(test) && { test: { steps: null, ...test } }),
  };
}

/** A summary without a date has the time only in the names of its run folders. */
function firstStartIn({ runs, points }: Fields): string | null {
  const folders = fieldsIn(points ?? runs).map(({ id, record }) => basename(String(id ?? record)));
  return folders.flatMap((name) => startedAtOf(name) ?? []).sort()[0] ?? null;
}
