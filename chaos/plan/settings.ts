/**
 * The table of a run's settings. An entry gives `run` and `sim` a flag with its help and
 * validation, and puts that flag in the replay command. It may also set a field of the load, or a
 * gate: a limit that fails the run. The file imports little, to keep `--help` fast.
 */

import * as v from "valibot";
import { BEDS } from "../../harness/record/beds.ts";
import type { Gates } from "../../harness/record/types.ts";
import { readDuration } from "../../harness/support/input/duration.ts";
import { readPerSecond } from "../../harness/support/input/per-second.ts";
import {
  byteCount,
  duration,
  quantity,
  wholeNumber,
} from "../../harness/support/input/quantities.ts";
import { systemWords } from "../../harness/support/system-flags.ts";
import { isModulePath } from "../../harness/support/user-module.ts";
import { blockCount } from "./block-count.ts";

export interface Setting {
  /** The entry's key is this flag in camel case. */
  readonly flag: string;
  readonly help: string;
  /** Reads the flag's text, and the scenario's field if there is one. */
  readonly schema: v.GenericSchema;
  readonly choices?: readonly string[];
  /** The field of a scenario's `load`, and of the plan's workload, that it sets. */
  readonly load?: string;
  readonly gate?: keyof Gates;
  /** Follows the value in the replay command. */
  readonly unit?: string;
  /** A stored plan cannot supply it, so it is given beside `--plan`. */
  readonly isBesidePlan?: true;
  /** Its heading in `--help`, unless `load` or `gate` decides that. */
  readonly group?: "Load:";
}

/** A repeatable `name=value`. */
const pair = v.pipe(
  v.string(),
  v.regex(/^[^=]+=/, "must be written as name=value"),
  v.transform((text): Readonly<Record<string, string>> => {
    const at = text.indexOf("=");
    return { [text.slice(0, at)]: text.slice(at + 1) };
  }),
);

const TIME_GATE = {
  unit: "ms",
  schema: quantity({
    read: readDuration,
    min: 0,
    max: Number.MAX_VALUE,
    expected: "a time such as 500ms or 1.5s",
  }),
};

function readShare(text: string): number {
  const [, digits, percent] = /^(\d*\.?\d+) ?(%)?$/.exec(text) ?? [];
  // An exponent shifts the decimal point exactly; 99.9 / 100 is not 0.999.
  return Number(percent === undefined ? digits : `${digits}e-2`);
}

/** In the order of the replay command. */
export const SETTINGS = {
  bed: {
    flag: "--bed <bed>",
    help: "test bed (default: the scenario's first)",
    schema: v.picklist(BEDS),
    choices: BEDS,
    isBesidePlan: true,
  },
  ssh: {
    flag: "--ssh <sites>",
    help: "use your own sites: b=ops@ams1,third=ops@par1",
    schema: v.string(),
    isBesidePlan: true,
  },
  system: {
    flag: "--system <name|file>",
    help: "system to test (see `list`), an adapter or a compose file",
    schema: v.string(),
    isBesidePlan: true,
  },
  guest: {
    flag: "--guest <name|file>",
    help: "what the VM runs: a compose file, or see `list` (default: kv)",
    schema: v.string(),
    isBesidePlan: true,
  },
  workload: {
    flag: "--workload <name|file|url>",
    help: "the load: a .http file, a folder of them, or see `list`",
    schema: v.string(),
    group: "Load:",
  },
  level: {
    flag: "--level <n>",
    help: "protection: 2 or 3; with swarm/pool or swarm/native also 1",
    schema: v.pipe(
      v.picklist(["1", "2", "3"], "must be 1, 2 or 3"),
      v.transform((text) => Number(text) as 1 | 2 | 3),
    ),
  },
  failovers: {
    flag: "--failovers <n>",
    help: "repeat the fault n times on one cluster",
    schema: wholeNumber(1, 1_000),
  },
  rate: {
    flag: "--rate <n>",
    help: "operations a second, in an open loop",
    schema: quantity({
      read: readPerSecond,
      min: 0.1,
      max: 10_000,
      expected: "operations a second, from 0.1 to 10000",
    }),
    load: "rate",
  },
  valueBytes: {
    flag: "--value-bytes <n>",
    help: "size of the values written",
    // A shorter value could not be unique. The default guest stores at most 32 KiB.
    schema: byteCount(16, 32_768),
    load: "valueBytes",
  },
  clientTimeout: {
    flag: "--client-timeout <time>",
    help: "how long clients wait (default: 2s)",
    schema: duration({ min: 10, max: 60_000 }),
    load: "timeoutMs",
  },
  workloadOption: {
    flag: "--workload-option <name=value>",
    help: "an option of that workload; repeatable",
    schema: pair,
    load: "options",
  },
  bootMs: { flag: "--boot-ms <ms>", help: "extra boot time of the guest", schema: duration() },
  deadline: {
    flag: "--deadline <time>",
    help: "how long the system may take to recover",
    schema: duration({ min: 1 }),
    unit: "ms",
  },
  option: {
    flag: "--option <name=value>",
    help: "an option of that system; repeatable",
    schema: pair,
  },
  maxDowntime: {
    flag: "--max-downtime <time>",
    help: "fail above this downtime, such as 2s",
    gate: "maxDowntimeMs",
    ...TIME_GATE,
  },
  maxRedundancy: {
    flag: "--max-redundancy <time>",
    help: "fail above this time to redundancy",
    gate: "maxRedundancyMs",
    ...TIME_GATE,
  },
  minAvailability: {
    flag: "--min-availability <share>",
    help: "fail below this availability, such as 99%",
    schema: quantity({
      read: readShare,
      min: 0,
      max: 1,
      expected: "a percentage such as 99.9%, or a share such as 0.999",
    }),
    gate: "minAvailability",
  },
  maxWriteLatency: {
    flag: "--max-write-latency <time>",
    help: "fail above this p99 during a fault",
    gate: "maxWriteLatencyMs",
    ...TIME_GATE,
  },
  maxLostWrites: {
    flag: "--max-lost-writes <n>",
    help: "fail above this many lost writes",
    schema: wholeNumber(),
    gate: "maxLostWrites",
  },
  maxRpo: {
    flag: "--max-rpo <time>",
    help: "fail if an older write was lost",
    gate: "maxRpoMs",
    ...TIME_GATE,
  },
  maxDivergence: {
    flag: "--max-divergence <blocks>",
    help: "fail above this peak, such as 100 or 2MiB",
    schema: blockCount,
    gate: "maxDivergenceBlocks",
  },
  hostCommand: {
    flag: "--host-command <command>",
    help: "run this program as the host (bed local)",
    schema: v.pipe(
      v.string(),
      v.transform((text): readonly string[] => text.split(" ").filter((word) => word !== "")),
    ),
    isBesidePlan: true,
  },
} as const satisfies Record<string, Setting>;

type Table = typeof SETTINGS;
type Name = keyof Table;
type LoadField<Key extends Name> = Table[Key] extends { load: infer Field extends string }
  ? Exclude<Field, "options">
  : never;

/** The values of the settings, as plain data. */
export type RunSettings = {
  readonly [Key in Name]?: v.InferOutput<Table[Key]["schema"]> | undefined;
};

const ALL = Object.entries(SETTINGS) as [Name, Setting][];

/** The fields of a scenario's `load` and a plan's workload, other than the workload's options. */
export const LOAD_FIELDS = Object.fromEntries(
  ALL.flatMap(([, { load = "options", schema }]) =>
    load === "options" ? [] : [[load, v.exactOptional(schema)]],
  ),
) as { [Key in Name as LoadField<Key>]: v.ExactOptionalSchema<Table[Key]["schema"], undefined> };

/** The settings that have a value. */
export function givenIn(values: RunSettings): (Setting & { name: Name; value: unknown })[] {
  return ALL.flatMap(([name, setting]) =>
    values[name] === undefined ? [] : { ...setting, name, value: values[name] },
  );
}

/** The given load fields or gates, by their names in a plan. */
export function fieldsOf(values: RunSettings, kind: "load" | "gate"): object {
  return Object.fromEntries(
    givenIn(values).flatMap((setting) =>
      setting[kind] === undefined ? [] : [[setting[kind], setting.value]],
    ),
  );
}

/** The command-line words that give a setting this value. */
export function wordsOf({ flag, unit = "", value }: Setting & { value: unknown }): string[] {
  const name = flag.replace(/ .*/, "");
  if (name === "--system") return systemWords(String(value));
  if (Array.isArray(value)) return [name, value.join(" ")];
  if (typeof value !== "object" || value === null) return [name, `${String(value)}${unit}`];
  return Object.entries(value).flatMap((entry) => [name, entry.join("=")]);
}

/**
 * Whether a setting must be given again beside `--plan`. That includes a workload's file or URL,
 * which a stored plan is not allowed to load.
 */
export function isBesidePlan(given: ReturnType<typeof givenIn>[number]): boolean {
  return given.name === "workload"
    ? isModulePath(String(given.value))
    : given.isBesidePlan === true;
}
