import type { Endpoint } from "../../../node/ports/process-file.ts";
import type { CutKind, Direction } from "../../rig/rig.ts";
import { type ProbeResult, probeLink } from "./link-probe.ts";

/** Interval between probes of a cut link. */
const PROBE_EVERY_MS = 1_000;

/** The probe results that prove a cut. The link worked before, so a close means a lost reply. */
function proofs(kind: CutKind, direction: Direction): readonly ProbeResult[] {
  if (kind === "refuse") return ["refused"];
  return direction === "backward" ? ["silent", "closed"] : ["silent"];
}

/** Probes one cut link repeatedly. */
export interface CutWatch {
  /** Probes that the cut has stopped so far. */
  stopped(): number;
  /** Discards the probe in flight. Idempotent. */
  stop(): void;
}

export function watchCut(
  link: Endpoint,
  cut: { readonly kind: CutKind; readonly direction: Direction },
  options: { readonly silentAfterMs: number; readonly onStopped: () => void },
): CutWatch {
  const expected = proofs(cut.kind, cut.direction);
  let stopped = 0;
  let isOver = false;
  let timer: NodeJS.Timeout | undefined;
  const probe = (): void => {
    void probeLink(link, options.silentAfterMs).then((result) => {
      if (isOver) return;
      timer = setTimeout(probe, PROBE_EVERY_MS);
      if (!expected.includes(result)) return;
      stopped += 1;
      options.onStopped();
    });
  };
  probe();
  return {
    stopped: () => stopped,
    stop() {
      isOver = true;
      clearTimeout(timer);
    },
  };
}
