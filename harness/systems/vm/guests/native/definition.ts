/**
 * Builds the `GuestDefinition` of a native guest: an unmodified program that the active host runs
 * on the mirrored disk. Built-in programs and users' files both go through `defineNative`.
 */
import { VOLUME_BLOCKS_MAX } from "../../../../../node/core/units.ts";
import { checkFileSystem } from "../../../../check/native/file-system.ts";
import type { ClusterSpec } from "../../../../rig/rig.ts";
import { HarnessError } from "../../../../support/errors.ts";
import type { GuestDefinition } from "../guest.ts";
import type { HostedProgram } from "./contract.ts";

const NOT_DETERMINISTIC = "a native program is not deterministic, so it cannot run in lockstep";
/** 16 MiB, which leaves ext4 room for its journal. */
const VOLUME_BLOCKS_MIN = 4_096;

/** Enough to check the record of a native guest's run without executing its file. */
export function recordedNative(name: string): GuestDefinition {
  return {
    name,
    summary: name,
    beds: ["local"],
    whyNotElsewhere:
      "a native program needs a real kernel, and mounts that containers do not allow, and --ssh has no root",
    defaults: {
      // The largest volume. It is thin, so only written blocks take space.
      volumeBlocks: VOLUME_BLOCKS_MAX,
      // The program competes with its host for the processors, as it does under a hypervisor.
      failureTimeout: 600,
    },
    bootMs: 15_000,
    // PostgreSQL starts a process for each connection, and its caches are cold.
    warmUpMs: 4_000,
    // How often the client that measures downtime writes. The period is as long as for adapters,
    // because many client libraries need one connection for each write in flight.
    probePeriodMs: 10,
    unsupported: {
      migrate: NOT_DETERMINISTIC,
      level: NOT_DETERMINISTIC,
      "memory-bitflip": "the host has no access to a native program's memory",
    },
    validate: (spec) => refuseUnfit(name, spec),
    check: ({ events }) => checkFileSystem(events),
  };
}

export function defineNative(program: HostedProgram): GuestDefinition {
  const { name, summary = name } = program;
  return { ...recordedNative(name), summary, program };
}

function refuseUnfit(name: string, spec: ClusterSpec): void {
  const { system, level, dr, vms = [] } = spec;
  const refuse = (what: string, why: string, hint: string): never => {
    throw new HarnessError("BAD_SCENARIO", `the guest ${name} cannot run ${what}: ${why}`, {
      hint,
    });
  };
  if (level === 3 || vms.some((vm) => vm.level === 3))
    refuse("at Level 3", NOT_DETERMINISTIC, "Use --level 2, or --guest sqlite.");
  if (spec.volumeBlocks < VOLUME_BLOCKS_MIN) {
    const hint = `Give topology.volumeBlocks at least ${VOLUME_BLOCKS_MIN}.`;
    refuse(`on ${spec.volumeBlocks} blocks`, "ext4 needs room for its journal", hint);
  }
  const hint = "Use a WebAssembly guest, such as sqlite.";
  if (system !== undefined && system !== "pair")
    refuse("at Level 1", "only a pair's hosts mount volumes", hint);
  if (dr !== undefined) refuse("with a recovery site", "that needs a WebAssembly machine", hint);
  if (vms.length > 1) refuse("in several VMs", "a host runs one native program", hint);
}
