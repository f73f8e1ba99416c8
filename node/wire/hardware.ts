/** How the harness passes hardware faults to a host process, and what the host reports back. */
import type { ClockError, ClockFault, DiskFault, HardwareFaults } from "../core/faults/hardware.ts";
import { type Check, count, finite, listOf, name, oneOf, shape, variants } from "./checks.ts";

/** The environment variable with the `HardwareFaults`, as JSON, that a host starts with. */
export const FAULTS_VARIABLE = "FAULTLINE_HOST_FAULTS";

/** The fields of the `hardware` event: the effect of faults since the process started. */
export interface HardwareReport extends ClockError {
  readonly diskCalls: number;
}

const rate: Check<number> = (value) => finite(value) ?? (Number(value) > 0 ? null : "");

export const hardwareFaults: Check<HardwareFaults> = shape<HardwareFaults>({
  disk: variants<DiskFault>({
    none: {},
    error: { on: listOf(oneOf("read", "write", "flush"), 3), code: name },
    stall: {},
    slow: { ms: finite },
    timed: { flushMs: listOf(finite, 1_000) },
    "lost-flushes": {},
    misdirected: { from: count, onto: count },
  }),
  clock: shape<ClockFault>({ jumpMs: finite, rate }),
});
