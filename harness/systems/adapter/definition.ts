/** Makes a system definition of an adapter, built in or from a user's file. */

import { parse } from "node:path";
import * as v from "valibot";
import { topologyOf } from "../../bed/local/address-plan.ts";
import { numberField } from "../../check/events.ts";
import { leadersIn } from "../../check/leaders.ts";
import { counted } from "../../check/wording.ts";
import { eventsNamed } from "../../record/events.ts";
import type { CheckResult, RunEvent } from "../../record/types.ts";
import { extensionEntries } from "../../rig/custom-fault.ts";
import type {
  Contender,
  SystemDefinition,
  SystemFindings,
  SystemRecord,
} from "../../rig/definition.ts";
import type { SystemSpec } from "../../rig/rig.ts";
import { choiceNamed } from "../../support/input/choices.ts";
import { duration, quantity } from "../../support/input/quantities.ts";
import { importUserModule, wordSchema } from "../../support/user-module.ts";
import { CLIENT_OPTIONS } from "../external/options.ts";
import { PROBE_PERIOD_MS } from "../external/protocols/contract.ts";
import type { Adapter, AdapterOptions } from "./adapter.ts";
import { chooseStorage, DEVICE_OPTIONS, storageNotes, tearNotes } from "./devices/choice.ts";
import { failoverMsOfAdapter, membersOfAdapter, operationsOfAdapter } from "./members.ts";
import { installedVersion } from "./programs.ts";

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
  const [name, version] = [system?.name, system?.version];
  const { changes, warning, hasPeers } = leadersIn(events, lines);
  const warnings = [
    ...(warning === undefined ? [] : [warning]),
    ...eventsNamed(events, "ping-unanswered").map(
      ({ ports }) =>
        `the adapter's ping got no reply on port ${ports?.join(", ")}, so link faults and round trips there may not be proven`,
    ),
  ];
  return {
    checks: system?.isSingle === true ? [] : [checkProxied(events)],
    figures: hasPeers ? {} : { leaderChanges: changes },
    ...(warnings.length === 0 ? {} : { warnings }),
    notes: [
      ...storageNotes(system),
      ...tearNotes(eventsNamed(events, "torn")),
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

/** Every link needs an address of its own in one /24. */
const NODES_MAX = 9;
const PORTS_MAX = 3;
const RESERVED = ["active", "standby", "quorum", "random", "all", "same", "other", "workload"];

const node = v.pipe(
  v.string(),
  v.regex(/^[a-z][a-z0-9]{0,15}$/, "must be up to 16 lower-case letters and digits"),
  v.notValues(RESERVED, "is a reserved word"),
);
const port = v.pipe(v.number(), v.integer(), v.minValue(1_024), v.maxValue(65_535));
const value = v.union([v.string(), v.number()]);
const words = v.pipe(v.array(v.string()), v.nonEmpty());
const isUnique = (list: readonly unknown[]): boolean =>
  new Set(list.map(String)).size === list.length;

const adapterSchema = v.pipe(
  v.strictObject({
    name: wordSchema,
    summary: v.optional(v.string()),
    nodes: v.pipe(v.array(node), v.nonEmpty("must name at least one node")),
    nodesFor: v.optional(v.function()),
    witnesses: v.optional(v.array(node), []),
    ports: v.pipe(v.array(port), v.nonEmpty(), v.maxLength(PORTS_MAX)),
    clientPort: v.optional(port),
    links: v.optional(v.pipe(v.array(v.strictTuple([node, node])), v.nonEmpty())),
    ping: v.optional(v.union([v.string(), v.instance(Uint8Array)])),
    greetingEnd: v.optional(v.pipe(v.string(), v.nonEmpty("must not be empty"))),
    servedBy: v.optional(v.union([v.picklist(["primary", "any"]), v.function()])),
    clientProxies: v.optional(v.boolean()),
    peerAddresses: v.optional(v.boolean()),
    startMs: v.optional(v.pipe(v.number(), v.finite(), v.minValue(1))),
    operations: v.optional(v.array(v.string())),
    options: v.optional(v.record(v.string(), v.union([value, words]))),
    variants: v.optional(v.record(v.string(), v.record(v.string(), value))),
    tolerates: v.optional(v.record(v.string(), v.boolean())),
    requires: v.optional(
      v.strictObject({
        programs: words,
        minVersion: v.optional(v.pipe(v.string(), v.regex(/^\d+(\.\d+)*$/, "must look like 3.4"))),
        folders: v.optional(v.function()),
        install: v.string(),
      }),
    ),
    unprivileged: v.optional(v.boolean()),
    timeouts: v.optional(v.function()),
    failoverMs: v.optional(v.function()),
    timeoutOption: v.optional(v.string()),
    ...extensionEntries,
    open: v.function(),
  } satisfies Record<keyof Adapter, v.GenericSchema>),
  v.check(
    ({ nodes, witnesses }) => nodes.length + witnesses.length <= NODES_MAX,
    `has more than ${NODES_MAX} nodes and witnesses`,
  ),
  v.check(
    ({ nodes, witnesses, ports, links = [] }) =>
      [[...nodes, ...witnesses], ports, links].every(isUnique),
    "lists a node, port or link twice",
  ),
  v.check(
    ({ nodes, witnesses, links = [] }) =>
      links.every(
        (ends) => isUnique(ends) && ends.every((end) => [...nodes, ...witnesses].includes(end)),
      ),
    "has a link that does not join two of its nodes",
  ),
);

/** @throws HarnessError BAD_SCENARIO naming the file and each problem */
export function importAdapter(path: string): Promise<Adapter> {
  const guide = "docs/guides/adapters.md";
  return importUserModule(path, { noun: "adapter", schema: adapterSchema, guide });
}

/**
 * Whether the nodes of an adapter's system talked to each other only through the proxies.
 * A bypass is the adapter's mistake, not the system's. It makes the run `unknown`.
 */
export function checkProxied(events: readonly RunEvent[]): CheckResult {
  const name = "proxied";
  const last = eventsNamed(events, "connections").at(-1);
  const direct = last?.direct;
  if (Array.isArray(direct) && direct.length > 0) {
    const why = `link faults and delays miss these direct connections: ${direct.join(", ")}`;
    return { name, verdict: "unknown", why };
  }
  if (last === undefined || numberField(last, "proxied") === 0) {
    return { name, verdict: "unknown", why: "no node was seen to connect through a proxy" };
  }
  const connections = counted(numberField(last, "proxied"), "connection");
  const samples = counted(numberField(last, "samples"), "sample");
  return { name, verdict: "pass", why: `${connections} between nodes in ${samples}, none direct` };
}
