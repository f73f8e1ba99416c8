/**
 * Starts a pair of real processes, on this machine (`startLocal`), in containers (`startCompose`)
 * or at the user's sites (`startOnSites`). Each returns a rig, the object through which faults and
 * the scenario runner control the pair. The pair may not be redundant yet at that point.
 */

import type { RealBedName } from "../../../bed/registry.ts";
import { wasmOf } from "../../../guests/registry.ts";
import { RECOVERY_HOST } from "../../../record/dr.ts";
import type { StartContext } from "../../../rig/definition.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";
import type { Nodes } from "../../../vm/real/nodes.ts";
import { startWithGuest, withGuestRoute } from "../../../vm/real/start-guest.ts";
import { type RealOptions, startNodes } from "../../../vm/real/start-nodes.ts";
import { pairMembersOf } from "../members.ts";
import { pairFileOf } from "./process-files.ts";
import { type RealPairRig, realRigOf } from "./real-rig.ts";

export type LocalOptions = RealOptions & Pick<StartContext, "hostCommand">;

/** @throws HarnessError (docs/guides/troubleshooting.md), after stopping everything it started */
export async function startLocal(spec: ClusterSpec, given: LocalOptions): Promise<RealPairRig> {
  const { hostCommand: host } = given;
  const options =
    host === undefined ? given : { guest: wasmOf(spec), ...given, commands: { host } };
  return startWithGuest(spec, options, async () => {
    const nodes = await startPairNodes("local", spec, options);
    const rig = realRigOf(nodes, spec, options);
    // A replica may be in the middle of a batch, which only its own journal completes.
    const copies = (): readonly string[] =>
      rig.drStatus?.().active?.site === "recovery" ? [RECOVERY_HOST] : rig.topology.hosts;
    return { rig, nodes, copies };
  });
}

/** @throws HarnessError as `startLocal`; BAD_DISK for a volume that cannot be used */
export async function startCompose(spec: ClusterSpec, options: RealOptions): Promise<RealPairRig> {
  return startWithGuest(spec, options, async () => {
    const nodes = await startPairNodes("compose", spec, options);
    const rig = await takeOver(nodes, spec, options);
    return { rig, nodes, copies: () => rig.topology.hosts };
  });
}

async function takeOver(
  nodes: Nodes,
  spec: ClusterSpec,
  options: RealOptions,
): Promise<RealPairRig> {
  const rig = realRigOf(nodes, spec, options);
  try {
    // The containers may outlive a harness process that ended in the middle of an audit or a fault.
    await rig.release();
    for (const host of rig.topology.hosts.filter((name) => rig.alive(name))) {
      await nodes.ask(host, { kind: "resume-machine" }, nodes.options.readyMs);
      await rig.brokenDisks.set(host, { kind: "none" });
    }
    return rig;
  } catch (error: unknown) {
    await rig.teardown();
    throw error;
  }
}

/** @throws HarnessError as `startLocal`; SITE_FAILED */
export async function startOnSites(
  spec: ClusterSpec,
  given: RealOptions & Pick<StartContext, "ssh">,
): Promise<RealPairRig> {
  const { ssh } = given;
  const { volumeBlocks } = spec;
  const remote = ssh === undefined ? undefined : { ssh, guestFile: wasmOf(spec), volumeBlocks };
  const options = { ...given, remote };
  return realRigOf(await startPairNodes("ssh", spec, options), spec, options);
}

function startPairNodes(bed: RealBedName, spec: ClusterSpec, options: RealOptions): Promise<Nodes> {
  const members = withGuestRoute(pairMembersOf(spec), spec);
  const diskOwners = [...members.hosts, ...(members.others ?? [])];
  const deployment = { members, diskOwners, fileOf: pairFileOf, periodic: "dr-lag" } as const;
  return startNodes(bed, spec, deployment, options);
}
