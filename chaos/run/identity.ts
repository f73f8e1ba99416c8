/**
 * The head of a verdict, with the conditions of its series (reports/model/series.ts). Those are the
 * same for every seed and in every checkout, and they appear in job summaries, so they hold no secret.
 */

import { createHash } from "node:crypto";
import * as v from "valibot";
import { acceleratorIn } from "../../harness/check/native/accelerator.ts";
import { usesRealSites } from "../../harness/record/beds.ts";
import { cellOf } from "../../harness/record/cells.ts";
import { canonicalJson } from "../../harness/record/json.ts";
import { VERDICT_SCHEMA } from "../../harness/record/schemas.ts";
import type { RunEvent, VerdictDocument } from "../../harness/record/types.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import { traitsOf } from "../../harness/workload/traits.ts";
import type { Plan } from "../plan/plan.ts";
import { topologySchema, withGuestDefaults } from "../plan/topology.ts";

type Fields = Readonly<Record<string, unknown>>;

/**
 * The seed picks `preferred`. The boot delay stands for the guest's own speed, so a longer one is
 * a regression.
 */
const NO_CONDITIONS: readonly string[] = ["seed", "level", "preferred", "bootDelayMs", "options"];

/** Between the user's own sites these are measured, so they differ in every run. */
const MEASURED = { linkDelayMs: undefined, quorumRtt: undefined, assumedRtt: undefined } as const;

type Identity = Pick<
  VerdictDocument,
  "schema" | "scenario" | "seed" | "bed" | "level" | "system" | "conditions" | "vary"
>;

export function identityOf(plan: Plan, events: readonly RunEvent[] = []): Identity {
  const { scenario, seed, bed, topology, vary } = plan;
  const { name, level = plan.level } = systemOf(topology);
  const system = topology.system === undefined ? {} : { system: { name } };
  const conditions = conditionsOf(plan, events);
  return {
    schema: VERDICT_SCHEMA,
    scenario,
    seed,
    bed,
    level,
    conditions,
    ...system,
    ...(vary && { vary }),
  };
}

export function conditionsOf(
  plan: Plan,
  events: readonly RunEvent[] = [],
): Readonly<Record<string, string>> {
  const { bed, topology, workload, swarm } = plan;
  // The steps of a table's cell follow the compose file, and a longer stop there is a regression.
  const stepsDigest = cellOf(plan) === null ? plan.stepsDigest : undefined;
  const { system, guest } = topology;
  const fields = {
    system,
    guest,
    // The machine decides this, and an emulated VM boots many times slower.
    accelerator: acceleratorIn(events) === "kvm" ? "kvm" : undefined,
    workload: workload.name,
    steps: stepsDigest && `#${stepsDigest}`,
    failovers: plan.failovers,
    ...optionsOf("option", topology.options),
    // A random plan draws the others from its seed.
    ...(!swarm && { ...changedIn(topology), ...loadOf(workload) }),
    ...(usesRealSites(bed) && MEASURED),
  };
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  return Object.fromEntries(given.map(([name, value]) => [name, textOf(value)]));
}

/** Without the defaults, so that a field which a later release adds starts no new series. */
function changedIn(topology: Plan["topology"]): Fields {
  const defaults: Fields = { ...withGuestDefaults(v.parse(topologySchema, {}), {}) };
  const changed = Object.entries(topology).filter(
    ([name, value]) => !NO_CONDITIONS.includes(name) && textOf(value) !== textOf(defaults[name]),
  );
  return Object.fromEntries(changed);
}

function loadOf({ name, spec, probePeriodMs }: Plan["workload"]): Fields {
  const {
    clients,
    idleClients,
    thinkMs,
    valueBytes,
    keys,
    rate,
    timeoutMs: clientTimeoutMs,
  } = spec;
  const options = { ...traitsOf(name).requests?.defaults, ...spec.options };
  const shared = { clientTimeoutMs, ...optionsOf("workload option", options) };
  // The run may choose the rate of an HTTP workload.
  if (traitsOf(name).replacesProbe) return shared;
  const clientSites = spec.sites.length;
  return {
    ...shared,
    clients,
    idleClients,
    clientSites,
    thinkMs,
    valueBytes,
    keys,
    rate,
    probePeriodMs,
  };
}

/** A text may be a password, so a digest stands for it. */
function optionsOf(label: string, options: Fields = {}): Fields {
  const entries = Object.entries(options).map(([name, value]) => {
    const digest = createHash("sha256").update(textOf(value)).digest("hex").slice(0, 6);
    const isPlain = typeof value !== "string" && typeof value !== "object";
    return [`${label} ${name}`, isPlain ? value : `#${digest}`] as const;
  });
  return Object.fromEntries(entries);
}

/** Without a URL's credentials and query, and without the folders of absolute paths. */
function textOf(value: unknown): string {
  if (typeof value !== "string") return canonicalJson(value ?? null);
  if (value.includes("://")) return value.replace(/(?<=:\/\/).*@/, "").replace(/[?#].*/, "");
  return value.replace(/(?<=^|[,=])\/[^,]*\//g, "");
}
