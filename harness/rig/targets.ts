/** Resolves a plan's symbolic targets, in every bed. */
import { HarnessError } from "../support/errors.ts";
import type { TargetWord, Topology } from "./rig.ts";

export interface TargetContext {
  readonly topology: Topology;
  /** Host that runs the VM now; null: none. */
  readonly active: string | null;
  /** The plan's own stream. */
  readonly random: { below(limit: number): number };
  /** Validates a process name and returns it. */
  readonly named: (name: string) => string;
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
      return named(target);
  }
}
