/** The disk comparisons of a run, with their block maps. */
import * as v from "valibot";
import type { RunEvent } from "../../harness/record/types.ts";

const volumeMap = v.object({
  vm: v.string(),
  volume: v.number(),
  blocks: v.number(),
  cellBlocks: v.number(),
  rows: v.array(v.object({ firstBlock: v.number(), cells: v.string() })),
});

const audit = v.object({
  at: v.number(),
  name: v.string(),
  why: v.string(),
  leftHost: v.nullish(v.string()),
  rightHost: v.nullish(v.string()),
  // Version 0.1.0 recorded counts only.
  maps: v.fallback(v.array(volumeMap), []),
});

export type VolumeMap = v.InferOutput<typeof volumeMap>;
export type Audit = v.InferOutput<typeof audit>;

export function auditsOf(events: readonly RunEvent[]): readonly Audit[] {
  return events
    .filter(({ what }) => what === "audit")
    .map((event) => v.safeParse(audit, event))
    .flatMap((parsed) => (parsed.success ? parsed.output : []));
}
