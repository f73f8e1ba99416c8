/**
 * The header that `faultline trace` prints: the run's parameters, its verdict and its replay
 * command. `headOf` reads them from the run's verdict, or else from its plan (the scenario with its
 * seed applied).
 */

import { WORST_FIRST } from "../../harness/check/verdict.ts";
import { isFields } from "../../harness/record/parse.ts";
import type { Verdict } from "../../harness/record/types.ts";
import { FAULTLINE, quoted, storedCommand } from "../../harness/support/command-line.ts";
import { type Fields, numberIn, type Recorded, textIn, wordOf } from "./recorded.ts";

export interface Head {
  /** Null: the run left no verdict. */
  readonly verdict: Verdict | null;
  readonly scenario: string | null;
  readonly seed: number | null;
  readonly bed: string | null;
  readonly level: number | null;
  readonly commit: string | null;
  /** A command that can be pasted; null if the record has too little to build one. */
  readonly replay: string | null;
  /** Failures, inconclusive checks and missing data, each as a label and a sentence. */
  readonly troubles: readonly (readonly [label: string, text: string])[];
}

export function headOf({ plan, verdict, folder, gaps }: Recorded): Head {
  const text = (name: string): string | null => textIn(verdict, name) ?? textIn(plan, name);
  const number = (name: string): number | null => numberIn(verdict, name) ?? numberIn(plan, name);
  const scenario = text("scenario");
  const seed = number("seed");
  const bed = text("bed");
  return {
    verdict: WORST_FIRST.find((word) => word === verdict?.["verdict"]) ?? null,
    scenario,
    seed,
    bed,
    level: number("level"),
    commit: textIn(verdict, "commit"),
    replay: replayOf(textIn(verdict, "replay"), scenario, folder),
    troubles: [
      ...brokenOf(verdict),
      ...checksOf(verdict),
      ...gaps.map((gap) => ["record", gap] as const),
    ],
  };
}

/** A run that left no verdict can be repeated by its plan. */
function replayOf(stored: string | null, scenario: string | null, folder: string): string | null {
  if (stored !== null) return storedCommand(stored);
  if (scenario === null) return null;
  return `${FAULTLINE} run ${quoted(scenario)} --plan ${quoted(`${folder}/plan.json`)}`;
}

function brokenOf(verdict: Fields | null): Head["troubles"] {
  const broken = verdict?.["broken"];
  if (typeof broken !== "object" || broken === null) return [];
  const fields: Fields = { ...broken };
  return [
    [wordOf(fields["code"]), wordOf(fields["message"])],
    ["hint", wordOf(fields["hint"])],
  ];
}

function checksOf(verdict: Fields | null): Head["troubles"] {
  const checks: unknown = verdict?.["checks"];
  const list: readonly unknown[] = Array.isArray(checks) ? checks : [];
  const fields = list.filter(isFields);
  return WORST_FIRST.filter((word) => word !== "pass").flatMap((word) =>
    fields
      .filter((check) => check["verdict"] === word)
      .map((check) => [word, `${wordOf(check["name"])}: ${wordOf(check["why"])}`] as const),
  );
}
