/** Lockstep is deterministic only between identical builds. */
import { type MachineBuild, NATIVE_ENGINE } from "../../machine/entry.ts";

/** Hosts with different guest names never open a session. */
type Property = Exclude<keyof MachineBuild, "guestName">;

const WORDS: Readonly<Record<Property, string>> = {
  guest: "guest",
  abi: "guest ABI",
  memoryPages: "memory, in pages,",
  engine: "engine",
  processor: "processor family",
};

/** @returns a message that says how the hosts differ, or null if they match */
export function describeIncompatibility(here: MachineBuild, peer: MachineBuild): string | null {
  if (here.engine === NATIVE_ENGINE)
    return "a native program is not deterministic, so it cannot run in lockstep";
  const differing = (Object.keys(WORDS) as Property[]).filter((key) => here[key] !== peer[key]);
  if (differing.length === 0) return null;
  const each = differing.map(
    (key) => `${WORDS[key]} ${short(here[key])} here and ${short(peer[key])} at the peer`,
  );
  return `lockstep needs matching hosts: ${each.join(", ")}`;
}

/** Shortens a hash. */
function short(value: string | number): string {
  return `${value}`.replace(/^([0-9a-f]{12})[0-9a-f]{52}$/, "$1…");
}
