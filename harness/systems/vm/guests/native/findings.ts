/** What a verdict says about a native guest. */

import { commitCost } from "../../../../check/native/commit-cost.ts";
import { checkGuestExits } from "../../../../check/native/guest-exits.ts";
import { allOperationsOf } from "../../../../check/operations.ts";
import { eventsNamed } from "../../../../record/events.ts";
import type { SystemFindings, SystemRecord } from "../../../../rig/definition.ts";

const FUSE2FS_NOTE =
  "The volume was mounted with fuse2fs, which is slower and writes no journal. Run as root for the kernel's ext4.";

/** Undefined for any other guest. */
export function nativeFindings({ events, lines }: SystemRecord): SystemFindings | undefined {
  const guest = eventsNamed(events, "guest").at(0);
  if (guest === undefined) return undefined;
  const operations = allOperationsOf(lines);
  return {
    ...checkGuestExits(events, operations),
    version: [guest.name, guest.version].filter((it) => typeof it === "string").join(" "),
    figures: { ...commitCost(events, operations) },
    notes: guest.mount === "loop" ? [] : [FUSE2FS_NOTE],
  };
}
