/**
 * Makes the plans of one cell. The values are written into the scenario before it is validated, so
 * a cell is checked and planned exactly as that file would be.
 */
import { isFields } from "../../../harness/record/parse.ts";
import { cellName, type Variation, valuesText } from "../../../harness/record/variation.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { type Edit, readWritten, scenarioNames } from "../catalogue.ts";
import { UnfitWorkload } from "../load.ts";
import type { Plan } from "../plan.ts";
import type { RunSettings } from "../settings.ts";
import { adaptBuiltIn, withoutFixedTimeout } from "./built-in.ts";
import { withControls } from "./control.ts";
import type { Assignment, Cell } from "./grid.ts";
import { type Keys, REFERENCE, type Written } from "./names.ts";
import { asWritten } from "./values.ts";

interface Plans {
  readonly name: string;
  planFor(seed: number): Plan;
}

/** Fields that say the same thing. A varied one replaces the one that the scenario gives. */
const ALTERNATIVES = [
  ["distance", "rtt", "linkDelayMs"],
  ["quorumDistance", "quorumRtt"],
];

/**
 * @param plansOf loads the scenario with these flags, and with its fields edited
 * @throws UsageError, HarnessError BAD_SCENARIO naming the cell
 */
export function plansOfCell<
  Asked extends RunSettings & { readonly name: string },
  Own extends Plans,
>(
  asked: Asked,
  cell: Cell,
  plansOf: (asked: Asked, edit?: Edit) => Own,
): Own & { readonly scenario: string } {
  const settings = cell.map(({ shown }) => shown);
  const isBuiltIn = scenarioNames().includes(asked.name);
  if (isBuiltIn) refuseOtherLevel(asked.name, cell);
  const isRaised = cell.some((assignment) => levelIn(assignment) === "3");
  const flags = { ...withOptions(asked, cell), ...(isRaised && { level: 3 }) };
  const edit: Edit = (written) =>
    withValues(
      isBuiltIn ? withoutFixedTimeout(written as Written, cell) : (written as Written),
      cell,
    );
  const plans = naming(valuesText(settings), () => {
    const own = plansOf(flags, edit);
    planOnce(own);
    return own;
  });
  const vary: Variation = { scenario: plans.name, settings };
  const name = cellName(vary);
  const original = isBuiltIn ? plansOf(asked) : null;
  const isScaled = isBuiltIn && "scaleFromFailoverMs" in readWritten(asked.name);
  return {
    ...plans,
    name,
    scenario: plans.name,
    planFor(seed: number): Plan {
      const plan = { ...plans.planFor(seed), scenario: name, vary };
      return original === null ? plan : adaptBuiltIn(plan, original.planFor(seed), cell, isScaled);
    },
  };
}

function planOnce(plans: Plans): void {
  try {
    plans.planFor(1);
  } catch (error: unknown) {
    // `prepareRuns` makes this a reason to skip the scenario.
    if (!(error instanceof UnfitWorkload)) throw error;
  }
}

function naming<Value>(values: string, act: () => Value): Value {
  try {
    return act();
  } catch (cause: unknown) {
    if (!(cause instanceof HarnessError) || cause.code !== "BAD_SCENARIO") throw cause;
    throw new HarnessError(cause.code, `with ${values}: ${cause.message}`, {
      hint: cause.hint,
      cause,
    });
  }
}

function levelIn({ keys, shown }: Assignment): string | undefined {
  return keys.join(".") === "level" ? shown.text : undefined;
}

/** As with `--level`: the expectations of Level 3 do not hold below it. */
function refuseOtherLevel(name: string, cell: Cell): void {
  const level = cell.map(levelIn).find((text) => text === "1" || text === "2");
  if (level === undefined || readWritten(name)["level"] !== 3) return;
  const lower = name.replace("level3", "level2");
  const hint = lower !== name && scenarioNames().includes(lower) ? `Use ${lower}.` : REFERENCE;
  throw new UsageError(`${name} needs Level 3 and does not run at Level ${level}`, hint);
}

function optionsIn(cell: Cell, section: string): Readonly<Record<string, string>> | undefined {
  const options = cell
    .filter(({ keys }) => keys.slice(0, -1).join(".") === section)
    .map(({ keys, spelt }) => [keys.at(-1), typeof spelt === "string" ? spelt : asWritten(spelt)]);
  return options.length === 0 ? undefined : (Object.fromEntries(options) as Record<string, string>);
}

/** Options take the way of their flags, because their system or workload may come from a flag. */
function withOptions<Asked extends RunSettings>(asked: Asked, cell: Cell): Asked {
  const ofSystem = optionsIn(cell, "options");
  const ofWorkload = optionsIn(cell, "load.options");
  return {
    ...asked,
    ...(ofSystem && { option: { ...asked.option, ...ofSystem } }),
    ...(ofWorkload && { workloadOption: { ...asked.workloadOption, ...ofWorkload } }),
  };
}

/** The scenario with the cell's values, other than its options. */
export function withValues(written: Written, cell: Cell): Written {
  let edited: unknown = written;
  for (const { keys } of cell) {
    const others = ALTERNATIVES.find((fields) => fields.includes(String(keys[1]))) ?? [];
    if (keys[0] !== "topology") continue;
    for (const field of others) edited = withValue(edited, ["topology", field], undefined);
  }
  for (const assignment of cell) {
    const { keys, spelt } = assignment;
    // `--level 3` adapts the expectations of a Level 2 scenario.
    if (keys.at(-2) === "options" || levelIn(assignment) === "3") continue;
    const isOneChannel = keys.at(-1) === "channels" && typeof spelt === "string";
    edited = withValue(edited, keys, asWritten(isOneChannel ? [spelt] : spelt));
  }
  return withControls(edited as Written, cell);
}

/** Copies each level, because YAML aliases may share a step. Undefined removes the field. */
function withValue(parent: unknown, [key, ...rest]: Keys, value: unknown): unknown {
  if (key === undefined) return value;
  if (Array.isArray(parent) && typeof key === "number")
    return parent.with(key, withValue(parent[key], rest, value));
  // The schema refuses a section that is not a mapping.
  const section = parent ?? {};
  if (!isFields(section)) return parent;
  const { [key]: old, ...others } = section;
  const own = withValue(old, rest, value);
  return own === undefined ? others : { ...others, [key]: own };
}
