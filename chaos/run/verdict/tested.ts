/** Lists what a run that passed has exercised and checked, for the line below its verdict. */
import type { Tested } from "../../../harness/record/types.ts";
import { testedLine } from "../../../reports/model/tested.ts";
import { nameOfStep } from "../../plan/steps.ts";
import type { Evidence } from "./evidence.ts";
import type { Judged } from "./facts.ts";

/** These checks validate the run itself, not the system, so the list leaves them out. */
const OF_THE_RUN = ["faults", "proxied", "exercised", "unfinished-write", "replies"];
/** What users call the checks whose names are not plain. */
const WORDS = new Map([
  ["durability", "lost writes"],
  ["consistency", "your invariants"],
  ["convergence", "recovery"],
  ["divergence-at-end", "divergence"],
  ["processes", "exits"],
  ["stability", "crash loops"],
]);

export function testedBy({ injected }: Evidence, { checks, system, operations }: Judged): Tested {
  const effective = injected
    .filter(({ proof }) => proof?.hasBitten === true)
    .map(({ step, target, proof }) => {
      const by = proof?.replacedBy;
      const how = nameOfStep(step) === "kill-host" ? "restarted" : "replaced for a time";
      const replaced = by === undefined ? "" : ` (${how} by step ${by})`;
      return `${nameOfStep(step)} of ${target}${replaced}`;
    });
  const names = checks.flatMap(({ name }) => (OF_THE_RUN.includes(name) ? [] : name));
  const lists = {
    exercised: [...new Set(effective)].filter((fault) => !system?.notExercised?.includes(fault)),
    checked: [...new Set(names.map((name) => WORDS.get(name) ?? name))],
  };
  return { ...lists, summary: testedLine(lists, operations.ok) };
}
