/** The flags of chaos/plan/settings.ts, and those of them that other commands share. */
import { Option } from "@commander-js/extra-typings";
import { SETTINGS, type Setting } from "../../plan/settings.ts";
import { parseFlag } from "./values.ts";

type Options = Readonly<Record<string, string>>;

export const SYSTEM = [SETTINGS.system.flag, SETTINGS.system.help] as const;
export const GUEST = [SETTINGS.guest.flag, SETTINGS.guest.help] as const;
export const OPTION = [SETTINGS.option.flag, SETTINGS.option.help, addOption] as const;

export const SITE = [
  "--site <site=services>",
  "place a compose file's services at a, b or third",
  (text: string, earlier: readonly string[] | undefined) => [...(earlier ?? []), text],
] as const;

export function addOption(text: string, earlier: Options | undefined): Options {
  return { ...earlier, ...parseFlag(SETTINGS.option.schema, text) };
}

/** One option for each setting. */
export function settingOptions(): readonly Option[] {
  return Object.values<Setting>(SETTINGS).map((setting) => {
    const { flag, help, schema, choices, load, gate, group = "What to run:" } = setting;
    const option: Option = new Option(flag, help);
    option.helpGroup(gate === undefined ? (load === undefined ? group : "Load:") : "Gates:");
    if (choices !== undefined) option.choices(choices);
    else if (schema === SETTINGS.option.schema) option.argParser(addOption);
    else option.argParser((text) => parseFlag(schema, text));
    return option;
  });
}
