/** The part of a stored sweep that describes a recorded link over time. */
import * as v from "valibot";

const amount = v.pipe(v.number(), v.finite(), v.minValue(0));

export const interruptionSchema = v.object({
  kind: v.picklist(["outage", "stall"]),
  /** When it happened, as text for the reports. */
  when: v.string(),
  forMs: amount,
  /** Pings sample the link, so an outage may have been this long. */
  atMostMs: amount,
});

/**
 * The events in a `--ping` file. `stretch` is the sustained period with the most delay and loss.
 */
export const linkHistorySchema = v.object({
  spanMs: amount,
  /** The failure timeout that the interruptions are compared with. */
  timeoutMs: amount,
  /** Longest first. */
  interruptions: v.array(interruptionSchema),
  stretch: v.optional(v.object({ when: v.string(), rttMs: amount })),
});
