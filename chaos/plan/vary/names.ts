/** Lists the settings that a scenario can vary, and finds the one that a name means. */

import { programOf } from "../../../harness/guests/guest.ts";
import { guestOf } from "../../../harness/guests/registry.ts";
import { isFields } from "../../../harness/record/parse.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { workloadOf } from "../../../harness/workload/registry.ts";
import { faultsOf } from "../../faults/custom.ts";
import { faultOf } from "../../faults/registry.ts";
import { didYouMean } from "../problems.ts";
import { clientsSchema } from "../scenario.ts";
import { LOAD_FIELDS, type RunSettings } from "../settings.ts";
import { policySchema, topologyEntries } from "../topology.ts";

/** A scenario file's content, before validation. */
export type Written = Readonly<Record<string, unknown>>;
/** The place of a setting in a scenario, such as `steps`, 0, `forMs`. */
export type Keys = readonly (string | number)[];

export const REFERENCE = "See Vary in docs/reference/scenarios.md.";

const below = (parent: Keys, fields: object = {}): readonly Keys[] =>
  Object.keys(fields).map((field) => [...parent, field]);

/** The settings of any scenario. */
export const SHARED_SETTINGS: readonly Keys[] = [
  ["level"],
  ["guest"],
  ["workload"],
  ...below(["topology"], topologyEntries),
  ...below(["topology", "policy"], policySchema.entries),
  ...below(["load"], LOAD_FIELDS),
  ...below(["clients"], clientsSchema.entries),
];

export function valueAt(written: unknown, [key, ...rest]: Keys): unknown {
  if (key === undefined) return written;
  const isInside = typeof written === "object" && written !== null && Object.hasOwn(written, key);
  return isInside ? valueAt(Reflect.get(written, key), rest) : undefined;
}

/** @throws HarnessError BAD_SCENARIO if the scenario names an unknown system or guest */
export function settingsOf(written: Written, flags: RunSettings): readonly Keys[] {
  const named = (field: "system" | "guest" | "workload"): string | undefined => {
    const own = written[field];
    return flags[field] ?? (typeof own === "string" ? own : undefined);
  };
  const system = named("system") ?? (String(written["level"]) === "1" ? "pool" : undefined);
  const program = programOf(guestOf({ guest: named("guest") }));
  const steps: readonly unknown[] = Array.isArray(written["steps"]) ? written["steps"] : [];
  return [
    ...SHARED_SETTINGS,
    ...below(["options"], { ...systemOf({ system }).options, ...program?.options }),
    ...below(["load", "options"], workloadOf(named("workload") ?? "reference").options),
    ...steps.flatMap((step, index) =>
      isFields(step) ? fieldsOfStep(step, system).map((keys) => ["steps", index, ...keys]) : [],
    ),
  ];
}

/** The fields that the step has, and those that it may have. */
function fieldsOfStep(step: Written, system: string | undefined): readonly Keys[] {
  const { when, ...own } = step;
  const fault = faultOf(String(step["fault"]), faultsOf({ system }));
  const timing = { forMs: null, ...("during" in step && { intoWriteUs: null }) };
  return [
    ...below([], { ...own, ...(fault && { ...timing, ...fault.fields }) }),
    ...(isFields(when) ? below(["when"], { plusMs: null, withinMs: null, ...when }) : []),
  ];
}

/**
 * A name is a path, or the end of one. Of several steps that may have a field, it means those that
 * give it.
 */
function matchesOf(name: string, settings: readonly Keys[], written: Written): readonly Keys[] {
  const exact = settings.filter((keys) => keys.join(".") === name);
  if (exact.length > 0) return exact;
  const ending = settings.filter((keys) => keys.join(".").endsWith(`.${name}`));
  const given = ending.filter((keys) => valueAt(written, keys) !== undefined);
  return given.length > 0 && ending.every(([section]) => section === "steps") ? given : ending;
}

/** @throws UsageError unless the name means exactly one setting */
export function findSetting(
  name: string,
  settings: readonly Keys[],
  written: Written,
  scenario: string,
): Keys {
  const [found, ...others] = matchesOf(name, settings, written);
  if (found === undefined) {
    const fields = settings.map((keys) => String(keys.at(-1)));
    const near = didYouMean(name.slice(name.lastIndexOf(".") + 1), fields);
    const paths = settings.filter((keys) => name.includes(".") && name.endsWith(`.${keys.at(-1)}`));
    const hint = paths.length === 0 ? hintFor(name) : `Use ${pathsText(paths)}.`;
    throw new UsageError(
      `vary: ${scenario} has no setting ${name}${paths.length === 0 ? near : ""}`,
      hint,
    );
  }
  if (others.length === 0) return found;
  throw new UsageError(
    `vary: ${name} is ambiguous in ${scenario}`,
    `Use ${pathsText([found, ...others])}.`,
  );
}

const LINK_FIELDS = [
  [/^(packet)?loss/i, "lossPercent"],
  [/^(bandwidth|rateKBps)/i, "rateKBps"],
  [/^(latency|delay)/i, "latencyMs"],
  [/^jitter/i, "jitterMs"],
] as const;

function hintFor(name: string): string {
  const field = LINK_FIELDS.find(([guess]) => guess.test(name))?.[1];
  return field === undefined ? REFERENCE : `Vary ${field}, in a scenario with a delay-link step.`;
}

function pathsText(settings: readonly Keys[]): string {
  return settings.map((keys) => keys.join(".")).join(" or ");
}

/** The field's name if that is enough, and else its path. */
export function shortestName(keys: Keys, settings: readonly Keys[], written: Written): string {
  const field = String(keys.at(-1));
  const [only, ...others] = matchesOf(field, settings, written);
  return only === keys && others.length === 0 ? field : keys.join(".");
}
