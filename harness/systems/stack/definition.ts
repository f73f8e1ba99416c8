/** Makes a system of a user's compose file. See docs/guides/your-compose-file.md. */

import { parse } from "node:path";
import type { SystemDefinition } from "../../rig/definition.ts";
import { PROBE_PERIOD_MS } from "../external/protocols/contract.ts";
import type { Stack } from "./file/stack.ts";
import { findingsOf } from "./findings.ts";
import { OPTIONS, operationsOfStack, optionsOf, withStackFlags } from "./setup/options.ts";
import { entrancesOf, startersOf } from "./setup/starters.ts";
import { refuseDiskFaults, topologyOf, validate, validateRun } from "./setup/topology.ts";
import { composeMs, healthAllowanceMs, STABILITY_OPTIONS } from "./stability.ts";

/** Enough to check the record of a run without the compose file. */
export function recordedStack(path: string): SystemDefinition {
  return {
    name: parse(path).name,
    summary: path,
    level: 0,
    capabilities: ["signals"],
    settings: ["switches", "linkDelayMs", "quorumRtt"],
    options: { ...OPTIONS, ...STABILITY_OPTIONS },
    hasContainers: true,
    expandFlags: withStackFlags,
    operationsFor: operationsOfStack,
    // Nothing says which service could take over from which.
    hasTakeover: false,
    tolerates: { "cut-power": false, overlap: true },
    probePeriodMs: PROBE_PERIOD_MS,
    failoverMs: (spec) => optionsOf(spec).failoverMs,
    unnoticedMs: (spec) => optionsOf(spec).failoverMs,
    topology: () => ({ hosts: [], services: [], switches: [], links: [] }),
    start: {},
    check: findingsOf,
  };
}

export function defineStack(stack: Stack, clients: readonly string[] = []): SystemDefinition {
  return {
    ...recordedStack([...stack.files, ...clients].join(",")),
    name: stack.name,
    starters: () => startersOf(stack.nodes),
    entrances: (env) => entrancesOf(stack.nodes, env),
    services: stack.nodes.flatMap(({ name, isJob, networks, config }) => {
      const given = composeMs(config["stop_grace_period"]);
      const graceMs = given === undefined ? given : Math.min(600_000, Math.ceil(given) || 1);
      return isJob ? [] : { name, graceMs, hasLinks: networks.length > 0 };
    }),
    recoverMs: (spec) => Math.min(optionsOf(spec).startMs, healthAllowanceMs(stack)),
    requireDevices: (_spec, needs) => refuseDiskFaults(needs),
    validate: (spec) => validate(stack, spec),
    validateRun: (spec, run) => validateRun(stack, spec, run),
    topology: (spec) => topologyOf(stack, spec),
    start: {
      containers: async (spec, context) =>
        (await import("./system.ts")).startStack(stack, spec, context),
    },
  };
}
