/** Imports and validates a user's adapter file. */

import * as v from "valibot";
import { extensionEntries } from "../../rig/custom-fault.ts";
import { importUserModule, wordSchema } from "../../support/user-module.ts";
import type { Adapter } from "./adapter.ts";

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
        versionCommand: v.optional(words),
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
