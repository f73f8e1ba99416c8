/** The loss of a whole site in a cluster with disaster recovery. */

import * as v from "valibot";
import { RECOVERY_HOST } from "../../harness/record/dr.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { defineFault } from "./fault.ts";
import { cutLinks } from "./link-cuts.ts";
import { resolveLinks } from "./link-target.ts";
import { killProcesses, returnOf } from "./process-end.ts";
import { type Places, resolveHost } from "./target.ts";

/** @throws HarnessError BAD_SCENARIO */
export function requireRecoverySite({ topology }: Places): void {
  if (topology.others?.includes(RECOVERY_HOST) === true) return;
  throw new HarnessError("BAD_SCENARIO", "this cluster has no recovery site: set `dr`", {
    hint: "Write `dr: 80ms` in the topology, or start `up` with --dr 80ms.",
  });
}

export const loseSite = defineFault({
  name: "lose-site",
  needs: ["pair"],
  summary: "takes down the `primary` or `recovery` site and the WAN; when healed, both return",
  effect: {
    local: "blackholes the WAN, then sends SIGKILL to every host of the site",
    sim: "the same",
  },
  proves: "the site's running hosts ended by SIGKILL",
  fields: {
    on: v.picklist(["primary", "recovery"]),
  },
  targets: { on: (_spec, places) => requireRecoverySite(places) },
  // The site's hosts exit, and no host needs the WAN to serve.
  impairs: () => [],
  async inject({ on }, rig) {
    requireRecoverySite(rig);
    const hosts = on === "primary" ? rig.topology.hosts : [RECOVERY_HOST];
    const running = hosts.filter((host) => rig.alive(host));
    const restarts = running.map((host) => returnOf(host, rig));
    const wan = resolveLinks({ on: "all", channels: ["wan"], way: "both" }, rig);
    const cut = await cutLinks(wan, "blackhole", rig);
    const { at, proof } = await killProcesses(running, rig);
    const heal = async (): Promise<void> => {
      await cut.heal();
      for (const restart of restarts.splice(0)) await restart();
    };
    return { target: on, at, proof, heal };
  },
});

/**
 * The host that receives a promotion.
 *
 * @throws HarnessError BAD_SCENARIO
 */
export function resolvePromoted(op: string, on: string, places: Places): string {
  requireRecoverySite(places);
  if (op === "dr-failback") return resolveHost(on, places);
  if (on === RECOVERY_HOST) return on;
  throw new HarnessError("BAD_SCENARIO", `${op} goes to the recovery host: use ${RECOVERY_HOST}`, {
    hint: "See docs/guides/disaster-recovery.md.",
  });
}
