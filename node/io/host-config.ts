/**
 * Builds the configuration of the state machine that runs one VM's failover protocol on a host.
 * `configOf` derives it from the process file, the JSON configuration that the host starts with.
 * Its field `native` is set if the VM runs an ordinary program instead of a WebAssembly module.
 */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { type MachineBuild, NATIVE_ENGINE } from "../core/machine/entry.ts";
import type { HostConfig } from "../core/pair/contract/contract.ts";
import { ABI_VERSION } from "../machine/abi.ts";
import type { HostFile, VmFile } from "../ports/process-file.ts";
import { codeOf, EndProcess } from "./end-process.ts";

export function readGuest(path: string): Uint8Array {
  try {
    return new Uint8Array(readFileSync(path));
  } catch (error: unknown) {
    throw new EndProcess("badFile", `guest ${path}: ${codeOf(error)}`, error);
  }
}

/** What the two hosts' VMs must have in common to compute the same results. */
function buildOf(vm: VmFile, { hardware }: HostFile): MachineBuild {
  const { guest, guestName, native, memoryPages } = vm;
  return {
    guest: createHash("sha256")
      .update(native?.name ?? readGuest(guest))
      .digest("hex"),
    ...(guestName === undefined ? {} : { guestName }),
    abi: ABI_VERSION,
    memoryPages,
    engine: native === undefined ? `V8 ${process.versions.v8}` : NATIVE_ENGINE,
    processor: hardware?.processor ?? process.arch,
  };
}

export function configOf(vm: VmFile, file: HostFile): HostConfig {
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
    machine: buildOf(vm, file),
    bootDelay: vm.bootDelayMs,
    timing: file.timing,
    dr: file.dr,
  };
}
