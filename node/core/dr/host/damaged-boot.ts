/**
 * Lets the recovery host boot a replica that has corrupt blocks (rule DR12). A standalone host
 * refuses such a disk, but a replica runs no guest, and gets good blocks only once it has booted.
 */
import type { EventOf, HostEffect } from "../../pair/contract/contract.ts";
import type { HostPeek } from "../../pair/host/peek.ts";
import type { Lba } from "../../units.ts";
import { isRepairable, SITE_METADATA } from "../copy.ts";

type VolumesRead = EventOf<"volumes-read">;

/** A boot that reads only the corrupt blocks also needs the site's role. */
export function withSiteMetadata(effect: HostEffect): HostEffect {
  if (effect.kind !== "read-volumes" || effect.only === undefined || effect.only.length === 0)
    return effect;
  return { ...effect, only: [...effect.only, ...SITE_METADATA] };
}

/** The blocks stay in `corrupt`, which prevents a promotion until they are overwritten. */
export function withoutRepairable<Read extends VolumesRead>(
  read: Read,
  { corrupt }: HostPeek,
  guestBlocks: number,
): Read {
  const { bad, blocks } = read;
  if (bad.length === 0 || !bad.every(({ volume, lba }) => corrupt.has(volume, lba))) return read;
  const peek = (volume: number, lba: Lba): Uint8Array | undefined =>
    blocks.find((block) => block.volume === volume && block.lba === lba)?.data;
  return isRepairable({ guestBlocks, peek }, bad) ? { ...read, bad: [] } : read;
}
