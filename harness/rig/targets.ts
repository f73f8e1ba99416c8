/** Resolves a fault's symbolic target, such as `active` or `standby`, to a process name. */

import { HarnessError } from "../support/errors.ts";
import type { Bed } from "./bed.ts";
import type { TargetWord, Topology } from "./rig.ts";

export interface TargetContext {
  readonly topology: Topology;
  /** Host that runs the VM now; null: none. */
  readonly active: string | null;
  /** The seeded random numbers that choose the target `random`. */
  readonly random: { below(limit: number): number };
  /** Validates a process name and returns it. Default: accepts the topology's nodes. */
  readonly named?: (name: string) => string;
}

/** Every node of a system. */
export function nodesOf(topology: Omit<Topology, "links">): readonly string[] {
  const { hosts, services, switches, others = [] } = topology;
  return [...hosts, ...services, ...switches, ...others];
}

/** @throws HarnessError BAD_SCENARIO if `name` is not among `known` */
function requireProcess(name: string, known: readonly string[]): string {
  if (known.includes(name)) return name;
  throw noProcess(name, known);
}

export function noProcess(name: string, known: Iterable<string>): HarnessError {
  return new HarnessError("BAD_SCENARIO", `there is no process "${name}"`, {
    hint: `Use ${[...known].join(", ")}, or a word like "active".`,
  });
}

/** @throws HarnessError BAD_SCENARIO for a dead process */
export function requireAlive(bed: Pick<Bed, "alive">, name: string): void {
  if (bed.alive(name)) return;
  throw new HarnessError("BAD_SCENARIO", `${name} is dead`, { hint: "Start it first." });
}

/** @throws HarnessError BAD_SCENARIO for a host whose disk is in use */
export function requireDiskFree(host: string, isAlive: boolean): void {
  if (!isAlive) return;
  const message = `${host} is running: its disk cannot be replaced`;
  throw new HarnessError("BAD_SCENARIO", message, { hint: "Kill it first." });
}

export function noHost(name: string, { hosts }: Pick<Topology, "hosts">): HarnessError {
  return new HarnessError("BAD_SCENARIO", `${name} is no host`, {
    hint: `Use ${hosts.join(", ")}, or a word like "active".`,
  });
}

/** @throws HarnessError BAD_SCENARIO if the target does not currently exist */
export function resolveTarget(target: TargetWord, context: TargetContext): string {
  const { topology, active, random, named } = context;
  const { hosts, services } = topology;
  const known = (name: string | null | undefined): string => {
    if (name !== null && name !== undefined) return name;
    throw new HarnessError("BAD_SCENARIO", `there is no "${target}" now`, {
      hint: "Heal the cluster or wait until the VM runs. The target must be in its topology.",
    });
  };
  switch (target) {
    case "active":
      return known(active);
    case "standby": {
      const running = known(active);
      return known(hosts.find((host) => host !== running));
    }
    case "quorum":
      return known(services[0]);
    case "site-a":
      return known(hosts[0]);
    case "site-b":
      return known(hosts[1]);
    case "random":
      return known(hosts[random.below(hosts.length)]);
    default:
      return named?.(target) ?? requireProcess(target, nodesOf(topology));
  }
}
