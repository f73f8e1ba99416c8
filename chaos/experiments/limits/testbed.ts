/** A cluster whose clients run in the harness process, so that one load serves every bed. */

import { isSimulated } from "../../../harness/record/beds.ts";
import type { ClusterSpec, Rig, SiteName } from "../../../harness/rig/rig.ts";
import { isBetweenSites } from "../../../harness/rig/sites.ts";
import { AdapterRig } from "../../../harness/systems/adapter/adapter-rig.ts";
import { startParts } from "../../../harness/systems/pair/sim/start-sim.ts";
import { createSimConnection } from "../../../harness/systems/vm/sim/sim-connection.ts";
import {
  type Connection,
  type ConnectionEvents,
  createConnection,
} from "../../../harness/workload/connection.ts";
import { invariant } from "../../../node/core/invariant.ts";
import type { BedName } from "../../plan/choices.ts";
import { bedStarter } from "../../run/beds.ts";
import { planOf } from "../../run/suite/options.ts";

export interface Testbed {
  readonly rig: Rig;
  /** Figures depend on this machine: code has to warm up, and other work disturbs them. */
  readonly isRealTime: boolean;
  connect(site: SiteName, events?: ConnectionEvents): Connection;
  /** Round trips of the mirror link, in milliseconds. */
  roundTrips(count: number): Promise<readonly number[]>;
}

/** The link that spans the distance. */
function spanOf({ topology }: Rig): string {
  const { links } = topology;
  const link = links.find((it) => it.channel === "wan" || isBetweenSites(it, topology)) ?? links[0];
  return link?.id ?? "";
}

export interface Context {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
  readonly onProgress: (line: string) => void;
}

export async function startTestbed(
  bed: BedName,
  spec: ClusterSpec,
  { env, ...context }: Context & { readonly runDir: string },
): Promise<Testbed> {
  if (isSimulated(bed)) return simulatedTestbed(spec);
  const plan = { ...planOf({ bed }), topology: spec };
  return realTestbed(
    await bedStarter(bed, { env })(spec, { ...context, scenario: "limits", plan }),
  );
}

export function simulatedTestbed(spec: ClusterSpec): Testbed {
  // A kill that waits for a host's next step would let the WAN drain, and understate the RPO.
  const kills = spec.dr === undefined ? {} : { killAtEffectPerMille: 0 };
  const { rig, world, cluster } = startParts(spec, { scenario: "limits", runDir: null, ...kills });
  const switches = [...cluster.switches.values()];
  const link = cluster.links.get(spanOf(rig));
  invariant(link !== undefined, "a pair has a mirror link");
  return {
    rig,
    isRealTime: false,
    roundTrips: async (length) => Array.from({ length }, () => link.roundTrip() / 1_000),
    connect: (site, events) => createSimConnection(world, atSite(switches, site), events),
  };
}

function realTestbed(rig: Rig): Testbed {
  return {
    rig,
    isRealTime: true,
    roundTrips(count) {
      invariant(rig.roundTrips !== undefined, "real links run through a proxy");
      return rig.roundTrips(spanOf(rig), count);
    },
    connect: (site, events) =>
      rig instanceof AdapterRig
        ? rig.connect(events)
        : createConnection(atSite(rig.clients?.() ?? [], site), events),
  };
}

function atSite<Target>(targets: readonly Target[], site: SiteName): Target {
  const target = targets[site === "a" ? 0 : 1];
  invariant(target !== undefined, "clients can reach the VM at both sites");
  return target;
}
