/**
 * Builds the configuration file of each host and quorum service of a real pair. start-real.ts
 * passes `pairFileOf` to the code that writes the files and launches the processes.
 */

import { invariant } from "../../../../node/core/invariant.ts";
import type { HostFile, ProcessFile, QuorumFile } from "../../../../node/ports/process-file.ts";
import type { LinkPlan } from "../../../bed/local/address-plan.ts";
import { guestOf } from "../../../guests/registry.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";
import { timingOf } from "../../../rig/sites.ts";
import { routeLeasesOf } from "../../../vm/real/guest-route.ts";
import { nativeOf } from "../../../vm/real/native-file.ts";
import {
  diskFileOf,
  type FileBase,
  type FileContext,
  listenOf,
} from "../../../vm/real/run-files.ts";
import { vmsOf, volumesOf } from "../../../vm/vms.ts";
import { forkRandom } from "../../../workload/random/forked-random.ts";
import { drConfigOf } from "../members.ts";

const SEEDS = 2 ** 30;

export function pairFileOf(name: string, base: FileBase, context: FileContext): ProcessFile {
  const isService = context.plan.topology.services.includes(name);
  return isService ? quorumFile(name, base, context) : hostFile(name, base, context);
}

function hostFile(name: string, base: FileBase, context: FileContext): HostFile {
  const { spec, plan, guest, files } = context;
  const [lower = "", higher = ""] = plan.topology.hosts.includes(name)
    ? plan.topology.hosts
    : [name, vmsOf(spec)[0]?.preferred];
  const diskFile = files.disks.get(name);
  invariant(diskFile !== undefined, "every host has a disk");
  const dials = (channel: string): readonly LinkPlan[] =>
    plan.links.filter((link) => link.dialler === name && link.channel === channel);
  return {
    ...base,
    role: "host",
    host: name,
    diskFile,
    destageSeed: forkRandom(spec.seed, `destage ${name}`).below(SEEDS),
    timing: timingOf(spec),
    hardware: spec.hardware?.[name],
    vms: vmsOf(spec).map((vm) => ({
      ...vm,
      diskFile: diskFileOf(diskFile, vm.vm),
      hosts: [lower, higher],
      volumes: volumesOf(spec),
      guest,
      guestName: spec.guest === undefined ? undefined : guestOf(spec).name,
      native: nativeOf(name, base, context),
      memoryPages: spec.memoryPages,
      protect: vm.preferred,
      peerLoss: spec.peerLoss,
      policy: spec.policy,
      release: spec.release,
      mismatch: spec.mismatch,
      bootDelayMs: spec.bootDelayMs,
    })),
    paths: pathsOf(name, plan.links),
    dr: wanOf(name, spec, plan.links),
    services: dials("quorum").map(({ listener, listen }) => ({ id: listener, dial: listen })),
    switches: dials("lan").map((link) => ({
      id: link.listener,
      dial: link.listen,
      routeLeases: routeLeasesOf(link),
    })),
  };
}

function wanOf(name: string, spec: ClusterSpec, links: readonly LinkPlan[]): HostFile["dr"] {
  const { dr } = drConfigOf(spec, name);
  const link = links.find(
    (link) => link.channel === "wan" && [link.dialler, link.listener].includes(name),
  );
  if (dr === undefined || link === undefined) return undefined;
  const endpoint = link.dialler === name ? link.listen : link.upstream;
  return { ...dr, recoveryHost: link.listener, endpoint };
}

function pathsOf(name: string, links: readonly LinkPlan[]): HostFile["paths"] {
  return links
    .filter(({ channel }) => channel.startsWith("alink") || channel === "mgmt")
    .filter(({ dialler, listener }) => dialler === name || listener === name)
    .map(({ channel, dialler, listener, listen, upstream, from }) => {
      const role = channel === "mgmt" ? "mgmt" : "alink";
      return dialler === name
        ? { id: channel, role, peer: listener, listen: null, dial: listen, from }
        : { id: channel, role, peer: dialler, listen: upstream, dial: null, from: null };
    });
}

function quorumFile(name: string, base: FileBase, { spec, plan, files }: FileContext): QuorumFile {
  const storeFile = files.stores.get(name);
  invariant(storeFile !== undefined, "every quorum service has a store");
  return {
    ...base,
    role: "quorum",
    service: name,
    storeFile,
    confirmAfterRestart: spec.confirmAfterRestart,
    listen: listenOf(name, "quorum", plan),
  };
}
