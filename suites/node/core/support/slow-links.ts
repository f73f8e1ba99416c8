/**
 * Rate-limited links between the hosts of the scripted world (world.ts). A test calls `limitRate`.
 */
import type { PeerFrame } from "../../../../node/core/pair/contract/frames.ts";
import { BLOCK_SIZE, type Instant } from "../../../../node/core/units.ts";
import { closeLink, openLink } from "./world.ts";
import { at, LINKS, type World } from "./world-state.ts";

/** The overhead of a frame, in bytes. */
const FRAME_BYTES = 300;

function sizeOf({ body }: PeerFrame, partBytes: number): number {
  if (body.kind === "write") return BLOCK_SIZE + 100;
  if (body.kind === "machine-part" && !body.isLast) return partBytes;
  if (body.kind !== "log") return FRAME_BYTES;
  let size = FRAME_BYTES;
  for (const entry of body.entries)
    if (entry.kind === "input") for (const { bytes } of entry.segments) size += bytes.length;
  return size;
}

/**
 * Limits each link in each direction, and redials any link that a host closes.
 * @param rate in bytes per millisecond
 * @param partBytes the size of one part of a machine's copy
 */
export function limitRate(world: World, rate: number, partBytes = FRAME_BYTES): void {
  let size = 0;
  const freeAt = new Map<string, Instant>();
  world.onSend = (frame) => {
    size = sizeOf(frame, partBytes);
    return frame;
  };
  world.delay = (link, from) => {
    const line = `${link} ${from} ${world.links[link][from]}`;
    const end = Math.max(world.now, freeAt.get(line) ?? 0) + size / rate;
    freeAt.set(line, end);
    return end - world.now + 0.3;
  };
  world.afterEach = () => {
    for (const link of LINKS) {
      const { a, b } = world.links[link];
      if ((a === null) === (b === null)) continue;
      closeLink(world, link);
      at(world, world.now + 20, () => openLink(world, link));
    }
  };
}
