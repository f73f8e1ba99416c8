/** The released names of flags that have another name now. They work, but `--help` hides them. */
import { type Command, Option } from "@commander-js/extra-typings";
import { PROFILES } from "../../../harness/rig/profiles.ts";
import { parseMinutes } from "./values.ts";

interface Alias {
  readonly commands: readonly string[];
  readonly released: string;
  /** The flag whose value it sets. Absent: the command reads it under its released name. */
  readonly sets?: string;
  /** Converts its text to the unit of that flag. */
  readonly parse?: (text: string) => unknown;
  readonly choices?: readonly string[];
}

export const ALIASES: readonly Alias[] = [
  {
    commands: ["run", "sim"],
    released: "--minutes <n>",
    sets: "--time-limit",
    parse: (text) => parseMinutes(text) * 60_000,
  },
  { commands: ["run"], released: "--keep", sets: "--keep-cluster" },
  // The argument `swarm/<profile>`.
  { commands: ["sim"], released: "--profile <profile>", choices: [...PROFILES, "pool"] },
];

/** Call after adding all commands. */
export function addAliases(program: Command): void {
  for (const { commands, released, sets, parse, choices } of ALIASES) {
    for (const command of program.commands.filter((it) => commands.includes(it.name()))) {
      const option: Option = new Option(released).hideHelp();
      if (sets !== undefined) option.attributeName = () => new Option(sets).attributeName();
      if (parse !== undefined) option.argParser(parse);
      if (choices !== undefined) option.choices(choices);
      command.addOption(option);
    }
  }
}
