/**
 * The client options of every third-party system, whether an adapter or a compose file defines it.
 * See docs/reference/systems.md.
 */
import * as v from "valibot";
import { duration } from "../../support/input/quantities.ts";

export const CLIENT_OPTIONS = {
  /** Whether some readers stay on a deposed primary. Default `on`. */
  deposedReads: v.optional(v.picklist(["on", "off"])),
  /** How long a copy may stay behind without progress. */
  copyLagMs: v.optional(duration({ min: 1 })),
};
