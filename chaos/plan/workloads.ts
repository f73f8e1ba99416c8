/**
 * Turns a workload's name into the parameters of a run's load (`workloadFor`): the number of
 * clients, their think time and the length of each phase. These depend on the test bed, which is
 * the simulator, local processes or containers.
 *
 * `calm` is the baseline phase before the first fault, and `swarm` marks a random plan.
 */

import { guestAtLevel, type LevelChoice } from "../../harness/guests/registry.ts";
import { isSimulated } from "../../harness/record/beds.ts";
import type { Burst } from "../../harness/rig/client.ts";
import type { WorkloadSpec } from "../../harness/rig/rig.ts";
import { hostedGuestOf, systemOf } from "../../harness/systems/registry.ts";
import { VALUE_BYTES } from "../../harness/workload/builtin/generator.ts";
import { workloadOf } from "../../harness/workload/registry.ts";
import { traitsOf } from "../../harness/workload/traits.ts";
import type { BedName } from "./choices.ts";

interface Shape {
  readonly kind: "reference" | "probe";
  /** Skips the burst. */
  readonly isBrief?: boolean;
  readonly warmUpMs: number;
  readonly calmMs: number;
  /** How long the fault phase continues after service is restored. */
  readonly afterServiceMs: number;
  /** Overrides the bed's pause between a client's operations. */
  readonly thinkMs?: number;
  /** Size of every value. */
  readonly valueBytes?: number;
}

/** For smoke tests. */
const SHORT = {
  kind: "reference",
  isBrief: true,
  warmUpMs: 300,
  calmMs: 700,
  afterServiceMs: 1_000,
} as const;

const FULL = { kind: "reference", warmUpMs: 1_000, calmMs: 2_000, afterServiceMs: 3_000 } as const;

/** The variants of the `reference` workload. Any other workload uses the durations of `FULL`. */
const SHAPES = new Map<string, Shape>(
  Object.entries({
    reference: FULL,
    probe: { ...FULL, kind: "probe" },
    short: SHORT,
    /** Write-heavy, so that the guest's log keeps moving into new write-intent extents. */
    bulky: { ...SHORT, thinkMs: 40, valueBytes: 2_000 },
  } as const),
);

/**
 * The clients of each bed. Simulated clients are few and slow: each operation costs a dozen steps
 * of the protocol core, and more seeds are worth more than more load.
 */
const CLIENTS = {
  local: { clients: 8, thinkMs: 5, probePeriodMs: 2 },
  compose: { clients: 8, thinkMs: 5, probePeriodMs: 2 },
  containers: { clients: 8, thinkMs: 5, probePeriodMs: 2 },
  ssh: { clients: 8, thinkMs: 5, probePeriodMs: 2 },
  sim: { clients: 4, thinkMs: 100, probePeriodMs: 10 },
} as const satisfies Record<BedName, object>;

/**
 * Pause of the reference clients on a real WebAssembly VM. With the bed's pause they would saturate
 * two cores, and write latency would measure the machine's queue instead of the pair.
 */
const PACED_THINK_MS = 40;

/**
 * The same for every system on real processes. Without it, a write's latency measures the system's
 * JIT compiler, and is several times too high.
 */
const BURST = { writes: 2_500, withinMs: 5_000 } as const;

/** After the burst, the warm-up and the baseline end early after this many probe replies. */
const ENOUGH = { warmUp: 250, calm: 250 } as const;

interface Target {
  readonly bed: BedName;
  readonly system?: string | undefined;
  readonly guest?: string | undefined;
}

/**
 * Other servers and native guests (ordinary programs in the VM) have caches, pools and timers that
 * need the full times.
 */
function isRealWasm(of: Target): boolean {
  return !isSimulated(of.bed) && hostedGuestOf(of)?.kind === "wasm";
}

/** The reply counts that end a phase early. Null if the phases always last their full time. */
export function enoughFor(name: string, of: Target): typeof ENOUGH | null {
  return name === "reference" && isRealWasm(of) ? ENOUGH : null;
}

const SIM_THINK_MIN_MS = 95;

/**
 * Probe period, in milliseconds, for simulated random plans. They check for data loss rather than
 * downtime, and a slower probe allows more seeds per hour.
 */
const SWARM_PROBE = 50;
/** The same for an external server, which must read back each of the probe's keys. */
const SERVER_SWARM_PROBE = 20;

/**
 * The parameters of a named workload in this bed. `afterServiceMs` is how long the fault phase
 * continues after service is restored; `probePeriodMs` is the interval between probe writes.
 *
 * @throws HarnessError BAD_SCENARIO for a workload that is unknown or not loaded
 */
export function workloadFor(
  name: string,
  of: Target &
    LevelChoice & {
      readonly seed: number;
      readonly clients: Required<Pick<WorkloadSpec, "sites" | "keys">>;
      readonly swarm: boolean;
    },
): {
  readonly spec: Omit<
    WorkloadSpec,
    "burst" | "probePeriodMs" | "idleClients" | "options" | "rate" | "timeoutMs" | "workload"
  > &
    Required<Pick<WorkloadSpec, "sites" | "keys" | "valueBytes">> & {
      readonly burst?: Burst;
      readonly workload?: string;
      readonly timeoutMs?: number;
    };
  readonly afterServiceMs: number;
  readonly probePeriodMs: number;
} {
  workloadOf(name);
  const traits = traitsOf(name);
  const shape: Shape =
    SHAPES.get(name) ?? (traits.replacesProbe ? { ...FULL, kind: "probe" } : FULL);
  const { kind, warmUpMs, calmMs, afterServiceMs, valueBytes = VALUE_BYTES } = shape;
  const { clients, probePeriodMs, ...bed } = CLIENTS[of.bed];
  const thinkMs = Math.max(
    shape.thinkMs ?? (SHAPES.has(name) && isRealWasm(of) ? PACED_THINK_MS : bed.thinkMs),
    isSimulated(of.bed) ? SIM_THINK_MIN_MS : 0,
    SHAPES.has(name) ? (guestAtLevel(of).thinkMs ?? 0) : 0,
  );
  const load = { kind, clients, thinkMs, valueBytes, warmUpMs, calmMs, seed: of.seed };
  const { clientTimeoutMs: timeoutMs } = guestAtLevel(of);
  // A user's requests may cost money or meet a rate limit, so they never exceed their rate.
  const isWarmed = !shape.isBrief && !isSimulated(of.bed) && !of.swarm && !traits.replacesProbe;
  const spec = {
    ...load,
    ...(isWarmed && { burst: BURST }),
    ...of.clients,
    ...(SHAPES.has(name) ? {} : { workload: name }),
    ...(timeoutMs === undefined ? {} : { timeoutMs }),
  };
  const isSeldom = of.swarm && isSimulated(of.bed);
  if (traits.probePeriodMs !== undefined)
    return { spec, afterServiceMs, probePeriodMs: traits.probePeriodMs };
  if (of.swarm && systemOf(of).servers !== undefined)
    return { spec, afterServiceMs, probePeriodMs: SERVER_SWARM_PROBE };
  return {
    spec,
    afterServiceMs,
    probePeriodMs: isSeldom
      ? SWARM_PROBE
      : (guestAtLevel(of).probePeriodMs ?? systemOf(of).servers?.probePeriodMs ?? probePeriodMs),
  };
}

/** For a load whose phases have fixed lengths. */
export function withoutBurst<Spec extends Pick<WorkloadSpec, "burst">>(
  spec: Spec,
): Omit<Spec, "burst"> {
  const { burst: _burst, ...rest } = spec;
  return rest;
}
