/** The flags of `faultline fault`, made from the faults' definitions. */
import { InvalidArgumentError, Option } from "@commander-js/extra-typings";
import { readBandwidth } from "../../../harness/support/input/bandwidth.ts";
import type { Flag } from "../../faults/fault.ts";
import { FAULTS, faultOf } from "../../faults/registry.ts";
import { parseDelay, parseDuration, parsePercent } from "../shared/values.ts";

const PARSERS: Readonly<Record<NonNullable<Flag["parse"]>, (text: string) => unknown>> = {
  duration: parseDuration,
  delay: parseDelay,
  rate: parseBandwidth,
  percent: parsePercent,
  list: (text) => text.split(","),
};

function parseBandwidth(text: string): number {
  const kBps = text === "0" ? 0 : Math.round(readBandwidth(text) ?? -1);
  if (kBps > 0 || text === "0") return kBps;
  throw new InvalidArgumentError("Write at least 1kB/s, with a unit: 100Mbit or 50kB/s.");
}

interface Use extends Flag {
  readonly fault: string;
  readonly field: string;
}

const USES: readonly Use[] = FAULTS.flatMap(({ name, flags = {} }) =>
  Object.entries(flags).flatMap(([field, flag]) =>
    flag === undefined ? [] : { ...flag, fault: name, field },
  ),
);

/** One option for each flag, however many faults take it. */
export function faultOptions(): readonly Option[] {
  return [...new Set(USES.map(({ flag }) => flag))].flatMap((flag) => {
    const uses = USES.filter((use) => use.flag === flag);
    const option: Option = new Option(flag, helpOf(uses, "help"));
    const { parse, negated } = uses[0] ?? {};
    if (parse !== undefined) option.argParser(PARSERS[parse]);
    if (negated === undefined) return [option];
    return [option, new Option(flag.replace("--", "--no-"), helpOf(uses, "negated"))];
  });
}

function helpOf(uses: readonly Use[], form: "help" | "negated"): string {
  return [...new Set(uses.map((use) => use[form]))]
    .map((text) => {
      const faults = uses.filter((use) => use[form] === text).map(({ fault }) => fault);
      return `${faults.join(", ")}: ${text}`;
    })
    .join("; ");
}

/** The fields that the given flags set. The cluster refuses those that its fault does not take. */
export function fieldsOfFlags(options: object): Readonly<Record<string, unknown>> {
  const fields: Record<string, unknown> = {};
  for (const { flag, field, implies } of USES) {
    const value: unknown = Reflect.get(options, new Option(flag).attributeName());
    if (value !== undefined) Object.assign(fields, { ...implies, ...fields, [field]: value });
  }
  return fields;
}

/** The names of the flags that a fault takes. */
export function flagsOf(fault: string): readonly string[] {
  const { fields = {}, flags = {} } = faultOf(fault) ?? {};
  return Object.keys(fields).flatMap((field) =>
    field === "on" ? "--on" : (flags[field]?.flag.split(" ")[0] ?? []),
  );
}
