/**
 * Resolves a fault's `on` field to process names. `on` is a name or a role such as `active`. Roles
 * are looked up in the rig, the harness's handle on the running cluster, when the fault is
 * injected. Fault definitions use the constants here as their `targets`.
 */

import * as v from "valibot";
import type { Rig } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { STORAGE } from "../../node/core/pool/contract.ts";

/** A role (`TargetWord`), such as `active` or `random`, or a process name. */
export const targetSchema = v.pipe(
  v.string(),
  v.minLength(1, "use a host name, active, standby or random"),
);

/** Resolves process names and roles: a running `Rig`, or the topology of a planned run. */
export type Places = Pick<Rig, "topology" | "resolve">;

/** @throws HarnessError BAD_SCENARIO if the target is not a host */
export function resolveHost(on: string, rig: Places): string {
  return resolveAmong(rig.topology.hosts, { on, what: "host" }, rig);
}

/** @throws HarnessError BAD_SCENARIO if the target is not a quorum service */
export function resolveService(on: string, rig: Places): string {
  const services = rig.topology.services.filter((name) => name !== STORAGE);
  return resolveAmong(services, { on, what: "quorum service" }, rig);
}

/** As `resolveHost`, for the faults that can also hit the recovery host. */
export function resolveAnyHost(on: string, rig: Places): string {
  return rig.topology.others?.includes(on) === true ? on : resolveHost(on, rig);
}

/**
 * Resolves `all`, or hosts and roles separated by commas.
 * @param all what `all` stands for
 */
export function resolveHosts(on: string, rig: Places, all = rig.topology.hosts): readonly string[] {
  if (on === "all" && !all.includes(on)) return all;
  return [...new Set(namesIn(on).map((word) => resolveHost(word, rig)))];
}

/** As `resolveHosts`, for faults that end processes. `all` includes the quorum services. */
export function resolveProcesses(on: string, rig: Places): readonly string[] {
  const { hosts, services, others = [] } = rig.topology;
  return others.includes(on) ? [on] : resolveHosts(on, rig, [...services, ...hosts]);
}

/** The processes in a target such as `a, b`. */
export function namesIn(target: string): readonly string[] {
  return target.split(",").map((name) => name.trim());
}

interface Aimed {
  readonly on: string;
}

/** The `targets` of a fault that hits one process. */
export const A_HOST = { on: ({ on }: Aimed, places: Places) => resolveHost(on, places) };
export const ANY_HOST = { on: ({ on }: Aimed, places: Places) => resolveAnyHost(on, places) };
export const A_SERVICE = { on: ({ on }: Aimed, places: Places) => resolveService(on, places) };

/** The `targets` of a fault that can hit several at once. */
export const HOSTS = { on: ({ on }: Aimed, places: Places) => resolveHosts(on, places) };
export const PROCESSES = { on: ({ on }: Aimed, places: Places) => resolveProcesses(on, places) };

/** The `impairs` of a fault that affects only the processes it hits. */
export function itsTarget({ on }: Aimed): readonly string[] {
  return namesIn(on);
}

function resolveAmong(
  names: readonly string[],
  { on, what }: { readonly on: string; readonly what: string },
  rig: Places,
): string {
  const target = rig.resolve(on);
  if (names.includes(target)) return target;
  const known = names.length === 0 ? "this topology has none" : `use ${names.join(", ")}`;
  throw new HarnessError("BAD_SCENARIO", `"${on}" is not a ${what}: ${known}`, {
    hint: "Compare the step with docs/reference/scenarios.md.",
  });
}
