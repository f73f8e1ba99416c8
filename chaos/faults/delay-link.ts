/**
 * The fault `delay-link`. It acts through the rig, the harness's handle on the running cluster. Its
 * proof of effect is that each link has held back a frame or a probe (a test message).
 */

import * as v from "valibot";
import { HarnessError } from "../../harness/support/errors.ts";
import { duration, percentage, wholeNumber } from "../../harness/support/input/quantities.ts";
import { ALL_LINKS, OUTAGE_MS } from "./column.ts";
import { defineFault, type SpecOf } from "./fault.ts";
import { delayLinks } from "./link-delays.ts";
import { itsLinks, LINK_FLAGS, linkTargetEntries, resolveLinks } from "./link-target.ts";

const milliseconds = duration({ max: 10_000, fractions: true });
/** Every set of timeouts allows for this much added delay. */
const HARMLESS_DELAY_MS = 20;

const fields = {
  ...linkTargetEntries,
  /** One-way delay added to each frame. */
  latencyMs: v.optional(milliseconds, 0),
  /** Uniform random variation (±) of each frame's delay. Must not exceed the latency. */
  jitterMs: v.optional(milliseconds, 0),
  /** Bandwidth per connection and direction, in 1,000 bytes per second. 0: no limit. */
  rateKBps: v.optional(wholeNumber(), 0),
  /** Share of the packets that are lost, and so retransmitted. */
  lossPercent: v.optional(percentage),
  /** The step adds nothing, and only marks the period that an experiment's control measures. */
  control: v.optional(v.boolean()),
};

/** Slows links without losing or reordering bytes. */
export const delayLink = defineFault({
  name: "delay-link",
  summary: "adds latency, jitter, packet loss or a bandwidth limit to links, one way or both",
  effect: {
    local:
      "`latency` toxics, with the round trip rounded to whole milliseconds, and `bandwidth` per connection. Loss is a model of TCP's retransmissions in the embedded proxy; under Toxiproxy that share of the messages stalls for 0 to 400 ms. For a compose file, a firewall drops real packets",
    sim: "the same, with exact delays and the model of TCP. Messages keep their order",
  },
  proves:
    "on every link a probe took at least the added latency, or timed out behind a long delay. Probes do not detect a bandwidth limit or loss",
  fields,
  flags: {
    ...LINK_FLAGS,
    latencyMs: { flag: "--latency <time>", help: "added each way (1.5ms)", parse: "delay" },
    jitterMs: { flag: "--jitter <time>", help: "variation of the latency", parse: "delay" },
    rateKBps: {
      flag: "--bandwidth <rate>",
      help: "per connection (100Mbit, 50kB/s)",
      parse: "rate",
    },
    lossPercent: {
      flag: "--loss <percent>",
      help: "share of packets that are lost",
      parse: "percent",
    },
  },
  conflict: conflictOf,
  words: { phrase: "is delayed", noun: "delay" },
  columns: [
    {
      name: "delay",
      place: 5,
      title: "is 50 ms away",
      fields: { ...ALL_LINKS, latencyMs: 50, forMs: OUTAGE_MS },
      isQuick: true,
      needsLinks: true,
    },
  ],
  targets: { on: resolveLinks },
  impairs(spec, places) {
    const { latencyMs, jitterMs, rateKBps, lossPercent = 0 } = spec;
    const isHarmless = latencyMs + jitterMs <= HARMLESS_DELAY_MS && rateKBps + lossPercent === 0;
    return isHarmless ? [] : itsLinks(spec, places);
  },
  disrupts: "degrades",
  async inject(spec, rig) {
    const target = resolveLinks(spec, rig);
    const conflict = conflictOf(spec);
    if (conflict !== null) {
      const hint = "`faultline fault list` shows the faults and their options.";
      throw new HarnessError("BAD_SCENARIO", `delay-link: ${conflict}`, { hint });
    }
    if (spec.control === true) {
      const proof = () => ({ hasBitten: true, why: "a control, which adds no delay" });
      return {
        target: `${target.name} (control)`,
        at: rig.now(),
        heal: () => Promise.resolve(),
        proof,
      };
    }
    const { latencyMs, jitterMs, rateKBps, lossPercent } = spec;
    const by = {
      latencyMs,
      jitterMs,
      rateKBps,
      ...(lossPercent === undefined ? {} : { lossPercent }),
    };
    return delayLinks(target, by, rig);
  },
});

function conflictOf({
  latencyMs,
  jitterMs,
  rateKBps,
  lossPercent = 0,
  control,
}: SpecOf<typeof fields>): string | null {
  if (jitterMs > latencyMs) return "`jitterMs` must not be above `latencyMs`";
  const hasEffect = latencyMs + rateKBps + lossPercent > 0;
  if (control === true) return hasEffect ? "a `control` takes no latency, limit or loss" : null;
  if (hasEffect) return null;
  return "would change nothing: give it a latency, a bandwidth limit or a loss above 0";
}
