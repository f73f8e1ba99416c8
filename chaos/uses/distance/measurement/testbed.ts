/**
 * Starts the cluster of one sweep point. Its clients run in the harness process, so that the same
 * load code serves every bed.
 *
 * A bed is where the cluster runs: the simulator, local processes or containers. Its rig is the
 * object through which the harness controls the cluster.
 */

import { isSimulated } from "../../../../harness/record/beds.ts";
import type { Transfer } from "../../../../harness/rig/bed.ts";
import type { DialOptions, SystemSession } from "../../../../harness/rig/connection.ts";
import type { StartContext } from "../../../../harness/rig/definition.ts";
import type { Rig, SiteName } from "../../../../harness/rig/rig.ts";
import { isBetweenSites } from "../../../../harness/rig/sites.ts";
import { startSystem } from "../../../../harness/systems/registry.ts";
import type { Plan } from "../../../plan/plan.ts";
import { bedStarter } from "../../../run/beds.ts";
import { DEFAULT_HARDWARE } from "../question/default-hardware.ts";

export interface Testbed {
  readonly rig: Rig;
  /** Figures depend on this machine: code has to warm up, and other work disturbs them. */
  readonly isRealTime: boolean;
  connect(site: SiteName, options?: DialOptions): SystemSession;
  /** Round trips of the mirror link, in milliseconds. */
  roundTrips(count: number): Promise<readonly number[]>;
  /** `Simulator.charge` for what the active host mirrors. Undefined on real beds. */
  readonly chargeMirror: ((transfer: Transfer, done: () => void) => void) | undefined;
}

/** The link that spans the distance. */
export function spanOf({ topology }: Rig): string {
  const links = [...topology.links, ...(topology.clientLinks ?? [])];
  const link =
    links.find((named) => named.channel === "wan" || isBetweenSites(named, topology)) ?? links[0];
  return link?.id ?? "";
}

export interface Context {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The value of `--ssh`. */
  readonly ssh?: string | undefined;
  readonly signal: AbortSignal;
  /** Receives the lines of a cluster's start. */
  readonly onProgress: (line: string) => void;
  readonly startApplication?: StartContext["startApplication"];
  /** Receives the progress of a measurement in real time. */
  readonly onStep?: (line: string) => void;
}

export async function startTestbed(
  plan: Plan,
  { env, ssh, startApplication, ...context }: Context & { readonly runDir: string },
  processingMs?: number,
): Promise<Testbed> {
  const { bed, topology, scenario } = plan;
  if (isSimulated(bed)) return simulatedTestbed(plan, context.runDir, processingMs);
  return testbedOf(
    await bedStarter(bed, { env, ssh, startApplication })(topology, { ...context, scenario, plan }),
  );
}

export async function simulatedTestbed(
  plan: Plan,
  runDir: string,
  processingMs: number = DEFAULT_HARDWARE.processingMs,
): Promise<Testbed> {
  const { topology: spec, scenario } = plan;
  const { probePeriodMs } = plan.workload;
  // A kill that waits for a host's next step would let the WAN drain, and understate the RPO.
  const kills = spec.dr === undefined ? {} : { killAtEffectPerMille: 0 };
  return testbedOf(
    await startSystem(plan.bed, spec, {
      scenario,
      runDir,
      env: {},
      probePeriodMs,
      processingMs,
      ...kills,
    }),
  );
}

function testbedOf(rig: Rig): Testbed {
  const { simulator, topology } = rig;
  const mirror = topology.links.find(({ channel }) => channel === "alink0");
  return {
    chargeMirror:
      simulator &&
      mirror &&
      ((transfer, done) => simulator.charge(mirror.id, rig.resolve("site-a"), transfer, done)),
    rig,
    isRealTime: !isSimulated(rig.bed),
    roundTrips: (count) => rig.roundTrips(spanOf(rig), count),
    connect: (site, events) => rig.connect(site, events),
  };
}
