import type { MachineBuild } from "../../core/machine/entry.ts";
import type { HostConfig } from "../../core/pair/contract/contract.ts";
import { ABI_VERSION } from "../../machine/abi.ts";
import type { HostFile, VmFile } from "../../ports/process-file.ts";
import type { BuiltMachine } from "../shared/machine/machines.ts";
import { EndProcess } from "../shared/process/end-process.ts";

/** What the two hosts' VMs must have in common to compute the same results. */
function buildOf(vm: VmFile, { hardware }: HostFile, { build }: BuiltMachine): MachineBuild {
  const { guestName, memoryPages } = vm;
  return {
    ...build,
    ...(guestName === undefined ? {} : { guestName }),
    abi: ABI_VERSION,
    memoryPages,
    processor: hardware?.processor ?? process.arch,
  };
}

export function configOf(vm: VmFile, file: HostFile, built: BuiltMachine): HostConfig {
  const peer = vm.hosts.find((name) => name !== file.host);
  if (peer === undefined)
    throw new EndProcess("badFile", "vms.0.hosts: must name another host too");
  return {
    cluster: file.cluster,
    vm: vm.vm,
    host: file.host,
    peer,
    volumes: vm.volumes,
    paths: file.paths
      .filter((path) => path.peer === peer)
      .map(({ id, role, dial }) => ({ id, role, dials: dial !== null })),
    services: file.services.map(({ id }) => id),
    switches: file.switches.map(({ id }) => id),
    preferred: vm.preferred,
    protect: vm.protect === file.host,
    startsUnprotected: vm.startsUnprotected,
    peerLoss: vm.peerLoss,
    policy: vm.policy,
    release: vm.release,
    mismatch: vm.mismatch,
    level: vm.level,
    machine: buildOf(vm, file, built),
    traits: built.machine.traits,
    bootDelay: vm.bootDelayMs,
    hasSetUp: vm.native?.clientMember !== undefined,
    timing: file.timing,
    dr: file.dr,
  };
}
