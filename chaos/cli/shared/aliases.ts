/** Keeps the old names of renamed flags working. `--help` hides them. */
import { type Command, type CommandUnknownOpts, Option } from "@commander-js/extra-typings";
import { PROFILES } from "../../../harness/rig/profiles.ts";
import { duration, wholeNumber } from "../../../harness/support/input/quantities.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { parseDuration, parseFlag, parseTimes } from "./values.ts";

interface Alias {
  readonly commands: readonly string[];
  /** The old name, which an earlier release had. */
  readonly released: string;
  /** The flag whose value it sets. Absent: the command reads it under its released name. */
  readonly sets?: string;
  /** Converts its text to the unit of that flag. */
  readonly parse?: (text: string) => unknown;
  readonly choices?: readonly string[];
}

const minutes = (text: string): number =>
  60_000 * parseFlag(duration({ unit: "m", min: 1 / 60, max: 10_000, fractions: true }), text);
const seconds = (text: string): number =>
  1_000 * parseFlag(duration({ unit: "s", min: 1, max: 86_400 }), text);
const kBps = (text: string): number => parseFlag(wholeNumber(0, 100_000_000), text);

export const ALIASES: readonly Alias[] = [
  { commands: ["run", "sim"], released: "--minutes <n>", sets: "--time-limit", parse: minutes },
  { commands: ["shrink"], released: "--seconds <n>", sets: "--time-limit", parse: seconds },
  { commands: ["check"], released: "--budget-ms <ms>", sets: "--time-limit", parse: parseDuration },
  { commands: ["replay", "shrink"], released: "--times <n>", sets: "--runs", parse: parseTimes },
  { commands: ["run"], released: "--keep", sets: "--keep-cluster" },
  { commands: ["up"], released: "--name <name>", sets: "--cluster" },
  { commands: ["fault"], released: "--rate <kB/s>", sets: "--bandwidth", parse: kBps },
  { commands: ["limits"], released: "--link <file>", sets: "--ping" },
  { commands: ["limits"], released: "--dr", sets: "--with-dr" },
  // These two act as `--distance`, and give bare numbers their unit.
  { commands: ["limits"], released: "--miles <range>" },
  { commands: ["limits"], released: "--km <range>" },
  // Stands for the scenario argument `swarm/<profile>`, which selects random plans.
  { commands: ["sim"], released: "--profile <profile>", choices: [...PROFILES, "pool"] },
];

/** Call after adding all commands. */
export function addAliases(program: Command): void {
  for (const { commands, released, sets, parse, choices } of ALIASES) {
    for (const command of program.commands.filter((command) => commands.includes(command.name()))) {
      const option: Option = new Option(released).hideHelp();
      if (sets !== undefined) option.attributeName = () => new Option(sets).attributeName();
      if (parse !== undefined) option.argParser(parse);
      if (choices !== undefined) option.choices(choices);
      command.addOption(option);
      if (sets !== undefined) refuseBoth(command, option, new Option(sets));
    }
  }
}

/** Refuses an alias together with its new name, because the later one would silently win. */
function refuseBoth(command: CommandUnknownOpts, alias: Option, flag: Option): void {
  const given = new Set<Option>();
  for (const option of [alias, flag]) {
    command.on(`option:${option.name()}`, () => {
      if (given.add(option).size < 2) return;
      throw new UsageError(`${alias.long} is another name for ${flag.long}`, "Give only one.");
    });
  }
}
