/**
 * Checks that two hosts can run a VM in lockstep, which is deterministic only between identical
 * builds. Each handshake compares the builds. Hosts that differ still mirror the disk at Level 2.
 */

import type { MachineBuild } from "../../machine/entry.ts";

/** Hosts with different guest names never open a session. */
type Property = Exclude<keyof MachineBuild, "guestName">;

const LABELS: Readonly<Record<Property, string>> = {
  guest: "guest",
  abi: "guest ABI",
  memoryPages: "memory, in pages,",
  engine: "engine",
  processor: "processor family",
};

export const NO_SNAPSHOT = "the memory of this guest cannot be copied to the peer";

/** @returns a message that says how the hosts differ, or null if they match */
export function describeIncompatibility(here: MachineBuild, peer: MachineBuild): string | null {
  const differing = (Object.keys(LABELS) as Property[]).filter((key) => here[key] !== peer[key]);
  if (differing.length === 0) return null;
  const differences = differing.map(
    (key) =>
      `${LABELS[key]} ${abbreviate(here[key])} here and ${abbreviate(peer[key])} at the peer`,
  );
  return `lockstep needs matching hosts: ${differences.join(", ")}`;
}

/** Shortens a hash. */
function abbreviate(value: string | number): string {
  return `${value}`.replace(/^([0-9a-f]{12})[0-9a-f]{52}$/, "$1…");
}
