/**
 * Command-line options that several commands share. Most are generated from the table of run
 * settings in chaos/plan/settings.ts.
 */

import { Option } from "@commander-js/extra-typings";
import { SETTINGS, type Setting } from "../../plan/settings.ts";
import { addText, type Collector, type Pairs, pairCollector } from "./repeated-flags.ts";
import { parseFlag } from "./values.ts";

export const addOption: Collector<Pairs> = pairCollector((text) =>
  parseFlag(SETTINGS.option.schema, text),
);

export const SYSTEM = [SETTINGS.system.flag, SETTINGS.system.help] as const;
export const SSH = [SETTINGS.ssh.flag, SETTINGS.ssh.help] as const;
export const GUEST = [SETTINGS.guest.flag, SETTINGS.guest.help] as const;
export const OPTION = [SETTINGS.option.flag, SETTINGS.option.help, addOption] as const;

export const SITE = [
  "--site <site=services>",
  "compose file: put services at a site, as in b=db; with --guest, b=all; repeatable",
  addText,
] as const;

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

/** Flags for the site fields of chaos/plan/sites.ts, which validates their values. */
export const SITE_FLAGS = {
  distance: ["--distance <distance>", "straight line between the sites: 150mi, 240km"],
  rtt: ["--rtt <time>", "round trip between the sites: 3.5ms"],
  routeFactor: ["--route-factor <n>", "fibre length over straight line (default: 1.5)"],
  quorumSite: ["--quorum-site <sites>", "site of each quorum service: a, b or third"],
  quorumDistance: ["--quorum-distance <distance>", "distance to the third site"],
  quorumRtt: ["--quorum-rtt <time>", "round trip to the quorum service's site"],
  failureTimeout: ["--failure-timeout <time>", "silence after which a host suspects its peer"],
  lease: ["--lease <time>", "how long a heartbeat lets the active host serve"],
  assumedRtt: ["--assumed-rtt <time>", "size timeouts for this round trip"],
} as const;
