/**
 * Varies the clients and the failure timeout of a random plan, for plan.ts and dr-plan.ts.
 * Simulation time grows with the number of operations. Plans with many clients therefore usually
 * pause longer between operations, and only a few short plans get a burst, in which clients barely
 * pause.
 */
import type { WorkloadSpec } from "../../../rig/rig.ts";
import { planDraws } from "../../../workload/random/plan-draws.ts";

/** Per mille of plans whose clients barely pause. The guest's log wraps and reuses its blocks. */
const BURST = 30;
/** Per mille of plans that vary the number of clients, vary the value size, or add idle clients. */
const OTHER_CLIENTS = 400;
const OTHER_VALUES = 400;
const IDLE = 250;
const CLIENTS_MAX = 64;
/** Shorter values would not be unique. */
const VALUE_MIN = 24;

type Load = Pick<WorkloadSpec, "clients" | "thinkMs" | "valueBytes" | "idleClients">;

export function drawBurst(seed: number): boolean {
  return planDraws(seed, "load/burst").chance(BURST);
}

/** @param preset the load of the named workload. Values grow to at most four times its size. */
export function drawLoad(
  seed: number,
  preset: Load & { valueBytes: number },
  isBurst: boolean,
): Load {
  const idle = planDraws(seed, "load/idle");
  const idleClients = idle.chance(IDLE) ? { idleClients: idle.between(1, 8) } : {};
  const draws = planDraws(seed, "load/clients");
  if (isBurst) {
    const clients = draws.between(8, 32);
    const thinkMs = Math.ceil(clients / 4);
    return { ...idleClients, clients, thinkMs, valueBytes: draws.between(VALUE_MIN, 100) };
  }
  const most = draws.pick([3, 8, 16, CLIENTS_MAX]);
  const clients = draws.chance(OTHER_CLIENTS)
    ? draws.between(Math.ceil(most / 4), most)
    : preset.clients;
  // Up to twice the preset's rate of operations.
  const thinkMs = Math.ceil(preset.thinkMs * Math.max(1, clients / (2 * preset.clients)));
  const values = planDraws(seed, "load/values");
  const largest = preset.valueBytes * values.pick([1, 4]);
  const valueBytes = values.chance(OTHER_VALUES)
    ? values.between(VALUE_MIN, largest)
    : preset.valueBytes;
  return { ...idleClients, clients, thinkMs, valueBytes };
}

/** The guest's largest value. */
const VALUE_MAX = 32_768;

/** The load of the profile `writes`. `valueBytes` is the size of its largest values. */
export function drawUnpausedLoad(seed: number): Load {
  const draws = planDraws(seed, "load/unpaused");
  const valueBytes = draws.pick([8_192, 16_384, VALUE_MAX, VALUE_MAX]);
  return { clients: draws.between(1, 4), thinkMs: 0, valueBytes };
}

/** Per mille of plans with a long failure timeout, such as distant sites use. */
const LONG_TIMEOUT = 150;

/** Milliseconds; absent for the default. Most faults are then too short to cause a failover. */
export function drawFailureTimeout(seed: number): { readonly failureTimeout?: number } {
  const draws = planDraws(seed, "failure-timeout");
  return draws.chance(LONG_TIMEOUT)
    ? { failureTimeout: draws.pick([500, 500, 1_000, 1_000, 2_000]) }
    : {};
}
