/**
 * Turns a user's compose file into a system that the harness can test. A stack is the services of
 * such a file. ../registry.ts calls `defineStack` to run one, and `recordedStack` to check a stored
 * run. See docs/guides/compose-file.md.
 */

import { parse } from "node:path";
import { conflictOfCopies } from "../../docker/file/side-by-side.ts";
import type { Stack } from "../../docker/file/stack.ts";
import type { ServerSystem, ServiceFacts, SystemDefinition, Timing } from "../../rig/definition.ts";
import { countedOf, entrancesOf, startersOf } from "../../servers/external/entrances/starters.ts";
import { PROBE_PERIOD_MS } from "../../servers/protocols/contract.ts";
import { findingsOf } from "./findings.ts";
import { OPTIONS, operationsOfStack, optionsOf, withStackFlags } from "./setup/options.ts";
import { topologyOf, validate, validateRun } from "./setup/topology.ts";
import { composeMs, healthAllowanceMs, STABILITY_OPTIONS } from "./stability.ts";
import { requireVolumeDisks } from "./volumes/choice.ts";

const SERVERS: ServerSystem = {
  operations: operationsOfStack,
  probePeriodMs: PROBE_PERIOD_MS,
  // Nothing says which service could take over from which.
  hasTakeover: false,
};

const TIMING: Timing = {
  failoverMs: (spec) => optionsOf(spec).failoverMs,
  unnoticedMs: (spec) => optionsOf(spec).failoverMs,
};

/** `docker stop` is given at most this long, whatever `stop_grace_period` says. */
const GRACE_MAX_MS = 600_000;

/**
 * TCP and Docker double their waits, so their next attempt can come as long after an outage as that
 * lasted. The service then still has to start or reconnect.
 */
const BACK_OFF_FACTOR = 3;

/** Enough to check the record of a run without the compose file. */
export function recordedStack(path: string): SystemDefinition {
  return {
    name: parse(path).name,
    summary: path,
    level: 0,
    capabilities: ["signals", "containers"],
    settings: ["switches", "linkDelayMs", "quorumRtt"],
    options: { ...OPTIONS, ...STABILITY_OPTIONS },
    stack: { expandFlags: withStackFlags },
    servers: SERVERS,
    random: { tolerates: { "cut-power": false, overlap: true } },
    timing: TIMING,
    topology: () => ({ hosts: [], services: [], switches: [], links: [] }),
    start: {},
    check: findingsOf,
  };
}

/** @param files the compose files and client modules, as the user ordered them */
export function defineStack(
  stack: Stack,
  clients: readonly string[] = [],
  files: readonly string[] = stack.files,
): SystemDefinition {
  return {
    ...recordedStack([...stack.files, ...clients].join(",")),
    name: stack.name,
    stack: {
      expandFlags: withStackFlags,
      files,
      services: servicesOf(stack),
      copies: { conflict: conflictOfCopies(stack) },
      starters: () => startersOf(stack.nodes),
      counted: countedOf(stack.nodes),
      entrances: (env) => entrancesOf(stack.nodes, env),
      validateRun: (spec, run) => validateRun(stack, spec, run),
    },
    servers: { ...SERVERS, requireDevices: (_spec, needs) => requireVolumeDisks(needs) },
    timing: {
      ...TIMING,
      recoverMs: (spec, longestFaultMs) =>
        Math.max(
          Math.min(optionsOf(spec).startMs, healthAllowanceMs(stack)),
          BACK_OFF_FACTOR * longestFaultMs,
        ),
    },
    validate: (spec) => validate(stack, spec),
    topology: (spec) => topologyOf(stack, spec),
    start: {
      containers: async (spec, context) =>
        (await import("./start.ts")).startStack(stack, spec, context),
    },
  };
}

function servicesOf(stack: Stack): readonly ServiceFacts[] {
  return stack.nodes.flatMap(({ name, isJob, networks, config }) => {
    const given = composeMs(config["stop_grace_period"]);
    const graceMs = given === undefined ? given : Math.min(GRACE_MAX_MS, Math.ceil(given) || 1);
    return isJob ? [] : { name, graceMs, hasLinks: networks.length > 0 };
  });
}
