/**
 * Builds the definition of a native guest: an unmodified program that the active host runs
 * on the mirrored disk. Built-in programs and users' files both go through `defineNative`.
 */
import { VOLUME_BLOCKS_MAX } from "../../../node/core/units.ts";
import { checkFileSystem } from "../../check/native/file-system.ts";
import type { ClusterSpec } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import type { ProgramGuest } from "../guest.ts";
import { type Exceptions, supportExcept } from "../support.ts";
import type { HostedProgram } from "./contract.ts";

const NOT_DETERMINISTIC = "a native program is not deterministic, so it cannot run in lockstep";
/** 16 MiB, which leaves ext4 room for its journal. */
const VOLUME_BLOCKS_MIN = 4_096;

export const NATIVE_EXCEPTIONS: Exceptions = {
  level3: { why: NOT_DETERMINISTIC, instead: "Use Level 2, a VM image or --guest sqlite." },

  vms: {
    why: "a switch forwards clients to one native program",
    instead: "Use one VM, or --guest sqlite.",
  },
  sim: { why: "a native program needs a real kernel", instead: "Use --bed local." },
  compose: {
    why: "the containers do not have its files",
    instead: "Use --bed local, or a service: --guest ./compose.yml#db.",
  },
  ssh: {
    why: "its hosts and switches must share one clock",
    instead: "Use --bed local with the round trip of your sites.",
  },
  steps: {
    migrate: "a host cannot copy a native program's memory; switch-over reboots it on the peer",
    level: `${NOT_DETERMINISTIC}, and its volume does not move between a pair and a pool`,
    "memory-bitflip": "the host has no access to a native program's memory",
  },
};

/** Enough to check the record of a native guest's run without executing its file. */
export function recordedNative(name: string): ProgramGuest {
  return {
    kind: "program",
    name,
    summary: name,
    ...supportExcept(NATIVE_EXCEPTIONS),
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
    validate: (spec) => refuseUnfit(name, spec),
    check: ({ events }) => checkFileSystem(events),
  };
}

export function defineNative(program: HostedProgram): ProgramGuest {
  const { name, summary = name } = program;
  return { ...recordedNative(name), summary, program };
}

function refuseUnfit(name: string, { volumeBlocks }: ClusterSpec): void {
  if (volumeBlocks >= VOLUME_BLOCKS_MIN) return;
  const message = `the guest ${name} cannot run on ${volumeBlocks} blocks: ext4 needs room for its journal`;
  const hint = `Give topology.volumeBlocks at least ${VOLUME_BLOCKS_MIN}.`;
  throw new HarnessError("BAD_SCENARIO", message, { hint });
}
