import * as v from "valibot";
import { HarnessError } from "../../harness/support/errors.ts";
import { duration } from "../../harness/support/input/quantities.ts";
import { defineFault, type HealPart, span } from "./fault.ts";
import { cutLinks } from "./link-cuts.ts";
import { CUT_FLAG, itsLinks, LINK_FLAGS, linkTargetEntries, resolveLinks } from "./link-target.ts";

/** A real proxy needs some tens of milliseconds to change a set of links. */
const phaseMs = v.optional(duration({ min: 50 }), 500);

export const flapLink = defineFault({
  name: "flap-link",
  summary: "takes links down and up in turn, starting with down, for a given time",
  effect: { local: "applies and heals the named cut (default `refuse`)", sim: "the same" },
  proves: "every link stopped traffic while it was down",
  fields: {
    on: linkTargetEntries.on,
    channels: linkTargetEntries.channels,
    cut: v.optional(v.picklist(["refuse", "blackhole", "jam"]), "refuse"),
    downMs: phaseMs,
    upMs: phaseMs,
    forMs: span,
  },
  flags: {
    channels: LINK_FLAGS.channels,
    cut: CUT_FLAG,
    downMs: {
      flag: "--down <time>",
      help: "length of each outage (default: 500ms)",
      parse: "duration",
    },
    upMs: { flag: "--up <time>", help: "time between outages (default: 500ms)", parse: "duration" },
  },
  targets: { on: resolveLinks },
  impairs: itsLinks,
  disrupts: "degrades",
  async inject(spec, rig) {
    const { cut, downMs, upMs, forMs } = spec;
    if (forMs === 0) {
      throw new HarnessError("BAD_SCENARIO", "flap-link needs a duration", {
        hint: "Give it --for 5s, or `forMs: 5000`.",
      });
    }
    const target = resolveLinks(spec, rig);
    const first = await cutLinks(target, cut, rig);
    let current = first;
    const up = (): Promise<void> => current.heal();
    const down = async (): Promise<void> => {
      current = await cutLinks(target, cut, rig);
    };
    const parts: HealPart[] = [];
    for (let afterMs = downMs; afterMs < forMs; afterMs += upMs + downMs) {
      parts.push({ afterMs, heal: up });
      if (afterMs + upMs < forMs) parts.push({ afterMs: afterMs + upMs, heal: down });
    }
    return { ...first, parts, healAfterMs: forMs, heal: up };
  },
});
