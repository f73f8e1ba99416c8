/**
 * Turns an adapter into a `SystemDefinition` that the harness can run and check. An adapter is a
 * module, built in or from a user's file, that starts and queries a third-party system.
 */

import { parse } from "node:path";
import * as v from "valibot";
import { topologyOf } from "../../bed/local/address-plan.ts";
import { leadersIn } from "../../check/servers/leaders.ts";
import { checkProxied } from "../../check/servers/proxied.ts";
import { counted } from "../../check/shared/wording.ts";
import { eventsNamed } from "../../record/events.ts";
import type {
  Contender,
  SystemDefinition,
  SystemFindings,
  SystemRecord,
} from "../../rig/definition.ts";
import type { SystemSpec } from "../../rig/rig.ts";
import { choiceNamed } from "../../support/input/choices.ts";
import { duration, quantity } from "../../support/input/quantities.ts";
import { CLIENT_OPTIONS } from "../external/options.ts";
import { PROBE_PERIOD_MS } from "../protocols/contract.ts";
import type { Adapter, AdapterOptions } from "./adapter.ts";
import {
  chooseStorage,
  DEVICE_OPTIONS,
  storageNotes,
  strictnessOfTears,
  tearNotes,
} from "./devices/choice.ts";
import { membersOfAdapter, operationsOfAdapter } from "./members.ts";
import { installedVersion } from "./programs.ts";
import { failoverMsOfAdapter } from "./settings.ts";

/** Without `libfaketime`, the planned faults decide. */
const FAULT_OPTIONS = { ...DEVICE_OPTIONS, libfaketime: v.optional(v.picklist(["on", "off"])) };

export function defineSystem(adapter: Adapter): SystemDefinition {
  const { name, summary = name, options = {}, variants = {} } = adapter;
  const contenders = Object.entries({ [name]: {}, ...variants }).map(
    ([key, given]): [string, Contender] => [key, (step) => ({ options: given, steps: [step] })],
  );
  return {
    ...recordedSystem(name),
    summary,
    options: { ...CLIENT_OPTIONS, ...optionSchemasOf(options), ...FAULT_OPTIONS },
    topology: (spec) => topologyOf(membersOfAdapter(sized(adapter, spec), spec)),
    start: {
      local: async (spec, context) =>
        (await import("./start.ts")).startAdapter(sized(adapter, spec), spec, context),
    },
    faults: adapter.faults,
    checkers: adapter.checkers,
    contenders: Object.fromEntries(contenders),
    random: { tolerates: adapter.tolerates },
    timing: {
      timeouts: (spec) => adapter.timeouts?.(spec.options as AdapterOptions) ?? {},
      timeoutOption: adapter.timeoutOption,
      failoverMs: (spec) => failoverMsOfAdapter(adapter, spec.options as AdapterOptions),
      unnoticedMs: (spec) => failoverMsOfAdapter(adapter, spec.options as AdapterOptions),
    },
    servers: {
      operations: () => operationsOfAdapter(adapter),
      probePeriodMs: PROBE_PERIOD_MS,
      hasDirectClients: adapter.clientProxies !== true,
      installed: (env) => installedVersion(adapter, env),
      requireDevices: (spec, needs) => void chooseStorage(spec, needs),
    },
  };
}

function sized(adapter: Adapter, { options }: SystemSpec): Adapter {
  const given = v.parse(v.object(optionSchemasOf(adapter.options)), options ?? {});
  const nodes = adapter.nodesFor?.(given as AdapterOptions);
  return nodes === undefined ? adapter : { ...adapter, nodes };
}

/** Enough to check the record of an adapter's run without executing the adapter. */
export function recordedSystem(path: string): SystemDefinition {
  return {
    name: parse(path).name,
    summary: path,
    level: 0,
    capabilities: ["drives", "signals", "files", "clocks"],
    settings: ["switches", "linkDelayMs", "quorumRtt"],
    options: {},
    timing: {},
    servers: { probePeriodMs: PROBE_PERIOD_MS },
    topology: () => ({ hosts: [], services: [], switches: [], links: [] }),
    start: {},
    check,
  };
}

function check({ events, lines }: SystemRecord): SystemFindings {
  const system = events.find((event) => event.what === "system");
  const name = system?.name;
  const version = system?.version;
  const { changes, warning, hasPeers } = leadersIn(events, lines);
  const strictness = strictnessOfTears(eventsNamed(events, "torn"));
  const guessed = eventsNamed(events, "connections").at(-1)?.guessed ?? 0;
  const warnings = [
    ...(warning === undefined ? [] : [warning]),
    ...(guessed === 0
      ? []
      : [
          `${counted(guessed, "connection")} to an advertised address closed before the sender was known, and may have been delayed or lost on a healthy link; \`linkTo\` avoids that`,
        ]),
    ...eventsNamed(events, "ping-unanswered").map(
      ({ ports }) =>
        `the adapter's ping got no reply on port ${ports?.join(", ")}, so link faults and round trips there may not be proven`,
    ),
  ];
  return {
    checks: system?.isSingle === true ? [] : [checkProxied(events)],
    figures: hasPeers ? {} : { leaderChanges: changes },
    ...(warnings.length === 0 ? {} : { warnings }),
    ...(strictness.length === 0 ? {} : { strictness }),
    notes: [
      ...storageNotes(system),
      ...tearNotes(eventsNamed(events, "torn")),
      ...eventsNamed(events, "mute-ports").map(
        ({ ports }) =>
          `Not every node replies to the ping on port ${ports?.join(", ")}. Link faults there are proven on a twin proxy that gets the same faults.`,
      ),
      ...eventsNamed(events, "placed").map(
        ({ leader, first }) =>
          `Node ${leader} led at the start, so it changed sites with ${first}.`,
      ),
    ],
    ...(typeof name === "string" ? { name } : {}),
    ...(typeof version === "string" ? { version } : {}),
  };
}

export function optionSchemasOf(options: Adapter["options"] = {}): v.ObjectEntries {
  return Object.fromEntries(Object.entries(options).map(([key, it]) => [key, schemaOf(key, it)]));
}

function schemaOf(name: string, fallback: string | number | readonly string[]): v.GenericSchema {
  if (typeof fallback === "string") return v.optional(v.string(), fallback);
  if (typeof fallback === "object") {
    // YAML reads a choice such as 1 as a number.
    const asText = v.transform((given: unknown) =>
      ["string", "number", "boolean"].includes(typeof given)
        ? choiceNamed(String(given), fallback)
        : given,
    );
    return v.optional(v.pipe(v.unknown(), asText, v.picklist(fallback)), fallback[0]);
  }
  const max = Number.MAX_SAFE_INTEGER;
  const number = name.endsWith("Ms")
    ? duration({ min: Math.min(1, fallback) })
    : quantity({ read: Number, min: -max, max, expected: "a number" });
  return v.optional(number, fallback);
}
