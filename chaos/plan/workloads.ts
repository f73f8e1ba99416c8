import { isSimulated } from "../../harness/record/beds.ts";
import type { WorkloadSpec } from "../../harness/rig/rig.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import { VALUE_BYTES } from "../../harness/workload/generator.ts";
import type { BedName, WorkloadName } from "./choices.ts";

interface Shape {
  readonly kind: "reference" | "probe";
  readonly warmUpMs: number;
  readonly calmMs: number;
  /** How long the fault phase goes on after the service is back. Unit: milliseconds. */
  readonly afterServiceMs: number;
  /** In place of the bed's pause between two operations of a client. Unit: milliseconds. */
  readonly thinkMs?: number;
  /** Size of every value. */
  readonly valueBytes?: number;
}

/** For tests that only ask whether the path holds. */
const SHORT = { kind: "reference", warmUpMs: 300, calmMs: 700, afterServiceMs: 1_000 } as const;

const SHAPES = {
  reference: { kind: "reference", warmUpMs: 1_000, calmMs: 2_000, afterServiceMs: 3_000 },
  probe: { kind: "probe", warmUpMs: 1_000, calmMs: 2_000, afterServiceMs: 3_000 },
  short: SHORT,
  /** Writes much: the log of the guest moves on, and with it what is in the intent log. */
  bulky: { ...SHORT, thinkMs: 40, valueBytes: 2_000 },
} satisfies Record<WorkloadName, Shape>;

/** Simulated clients are few and slow: every operation is a dozen steps of the core, and seeds matter more than load. */
const CLIENTS = {
  local: { clients: 8, thinkMs: 5, probePeriodMs: 2 },
  compose: { clients: 8, thinkMs: 5, probePeriodMs: 2 },
  sim: { clients: 4, thinkMs: 100, probePeriodMs: 10 },
} as const satisfies Record<BedName, object>;

/** In simulated time a swarm asks what is lost, not for how long nothing was served: with a probe that writes seldom more seeds fit into an hour. Unit: milliseconds. */
const SWARM_PROBE = 50;

/**
 * What the word of a scenario means in this bed. `afterServiceMs`: how long the fault phase goes on after the service is back;
 * `probePeriodMs`: between two writes of the probe.
 */
export function workloadFor(
  name: WorkloadName,
  of: {
    readonly bed: BedName;
    readonly seed: number;
    readonly clients: Required<Pick<WorkloadSpec, "sites" | "keys">>;
    readonly swarm: boolean;
    readonly system?: string | undefined;
  },
): {
  readonly spec: Required<Omit<WorkloadSpec, "probePeriodMs">>;
  readonly afterServiceMs: number;
  readonly probePeriodMs: number;
} {
  const shape: Shape = SHAPES[name];
  const { kind, warmUpMs, calmMs, afterServiceMs, valueBytes = VALUE_BYTES } = shape;
  const { clients, probePeriodMs, ...bed } = CLIENTS[of.bed];
  const thinkMs = shape.thinkMs ?? bed.thinkMs;
  const load = { kind, clients, thinkMs, valueBytes, warmUpMs, calmMs, seed: of.seed };
  const spec = { ...load, ...of.clients };
  const isSeldom = of.swarm && isSimulated(of.bed);
  return {
    spec,
    afterServiceMs,
    probePeriodMs: isSeldom ? SWARM_PROBE : (systemOf(of).probePeriodMs ?? probePeriodMs),
  };
}
