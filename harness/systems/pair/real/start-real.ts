/** Starts a pair of real processes. It may not be duplex yet when the start resolves. */

import type { RealBedName } from "../../../bed/registry.ts";
import type { StartContext } from "../../../rig/definition.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";
import { guestOf, wasmOf } from "../../vm/guests/registry.ts";
import type { Nodes } from "../../vm/real/nodes.ts";
import { type RealOptions, startNodes } from "../../vm/real/start-nodes.ts";
import { pairMembersOf } from "../members.ts";
import { withNativeGuest } from "./native-rig.ts";
import { pairFileOf } from "./process-files.ts";
import { type RealPairRig, realRigOf } from "./real-rig.ts";

export type LocalOptions = RealOptions & Pick<StartContext, "hostCommand">;

/** @throws HarnessError (docs/reference/errors.md), after stopping everything it started */
export async function startLocal(spec: ClusterSpec, given: LocalOptions): Promise<RealPairRig> {
  const { hostCommand: host } = given;
  const options =
    host === undefined ? given : { guest: wasmOf(spec), ...given, commands: { host } };
  const start = async (): Promise<RealPairRig> =>
    realRigOf(await startPairNodes("local", spec, options), spec, options);
  const { program } = guestOf(spec);
  return program === undefined ? start() : withNativeGuest(program, options, start);
}

/** @throws HarnessError as `startLocal`; BAD_DISK for a volume that cannot be used */
export async function startCompose(spec: ClusterSpec, options: RealOptions): Promise<RealPairRig> {
  const nodes = await startPairNodes("compose", spec, options);
  const rig = realRigOf(nodes, spec, options);
  try {
    // An earlier controller may have ended in the middle of an audit or a fault.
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

function startPairNodes(bed: RealBedName, spec: ClusterSpec, options: RealOptions): Promise<Nodes> {
  const members = pairMembersOf(spec);
  const diskOwners = [...members.hosts, ...(members.others ?? [])];
  const deployment = { members, diskOwners, fileOf: pairFileOf, periodic: "dr-lag" } as const;
  return startNodes(bed, spec, deployment, options);
}
