import type { Endpoint } from "../../../node/ports/process-file.ts";
import { probeLink } from "./link-probe.ts";

/** Interval between probes of a delayed link. */
const PROBE_EVERY_MS = 1_000;
/** A probe that proved nothing is retried sooner, or a short fault would get only one. */
const RETRY_MS = 100;

/** Probes one delayed link repeatedly. */
export interface DelayWatch {
  /** Probes whose round trip took at least the added delay. */
  held(): number;
  /** Discards the probe in flight. Idempotent. */
  stop(): void;
}

export function watchDelay(
  link: Endpoint,
  options: {
    /** The minimum added round-trip time. */
    readonly leastMs: number;
    readonly silentAfterMs: number;
    /** The link answered before, and the delay is longer than `silentAfterMs`. */
    readonly isSilenceProof: boolean;
    readonly onHeld: () => void;
  },
): DelayWatch {
  let held = 0;
  let isOver = false;
  let timer: NodeJS.Timeout | undefined;
  const probe = (): void => {
    const begin = performance.now();
    void probeLink(link, options.silentAfterMs).then((result) => {
      if (isOver) return;
      const isLate = result === "answered" && performance.now() - begin >= options.leastMs;
      const isHeld = isLate || (result === "silent" && options.isSilenceProof);
      timer = setTimeout(probe, isHeld || held > 0 ? PROBE_EVERY_MS : RETRY_MS);
      if (!isHeld) return;
      held += 1;
      options.onHeld();
    });
  };
  probe();
  return {
    held: () => held,
    stop() {
      isOver = true;
      clearTimeout(timer);
    },
  };
}
