/** How often the probes ping and write. docs/reference/cluster.md has these periods. */

export interface Pace {
  /** The period after a command or a failure, and while all is well. */
  readonly quickMs: number;
  readonly slowMs: number;
  /** How long a guest that serves may take to open a session. */
  readonly patienceMs: number;
  /** Lengthens the time until a session is renewed. */
  readonly renewFactor: number;
}

/** How long a probe stays quick after the last sign of trouble. */
export const QUICK_FOR_MS = 1_000;
/** A costly ping or write is repeated after this share of an outage, so that it fills no log. */
export const BACK_OFF = 0.02;
/** Of the application's writes, which stay in the user's data. */
export const WRITE_PACE = { quickMs: 100, slowMs: 1_000 } as const;
/** An emulated application would not work off the writes of an outage at that pace. */
export const EMULATED_WRITE_PACE = { ...WRITE_PACE, quickMs: 500 } as const;

/** By what a ping costs the guest. */
const PERIODS = {
  message: { quickMs: 20, slowMs: 200 },
  connection: { quickMs: 50, slowMs: 500 },
  "log-line": { quickMs: 500, slowMs: 5_000 },
} as const;
/** The VMs share the rate of messages, down to these periods. */
const SHARED_MAX = { quickMs: 200, slowMs: 400 };
const NATIVE: Pace = { quickMs: 0, slowMs: 0, patienceMs: 3_000, renewFactor: 1 };
/** An emulated VM is slow, and at Level 3 each reply costs it a checkpoint. */
const EMULATED: Pace = { quickMs: 200, slowMs: 1_000, patienceMs: 20_000, renewFactor: 6 };

export function paceOf(cost: keyof typeof PERIODS, vmCount: number, isEmulated: boolean): Pace {
  const least = isEmulated ? EMULATED : NATIVE;
  const periodOf = (kind: "quickMs" | "slowMs"): number => {
    const shared = Math.min(PERIODS.message[kind] * vmCount, SHARED_MAX[kind]);
    return Math.max(PERIODS[cost][kind], shared, least[kind]);
  };
  return { ...least, quickMs: periodOf("quickMs"), slowMs: periodOf("slowMs") };
}
