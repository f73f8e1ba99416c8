/**
 * Helpers for faults that kill and restart processes through the rig, the harness's handle on the
 * running cluster. They also prove that the fault caused each exit (`hasBitten`).
 */
import * as v from "valibot";
import type { Micros } from "../../harness/record/types.ts";
import type { Rig } from "../../harness/rig/rig.ts";
import { wholeRig } from "../../harness/vm/vm-view.ts";
import type { Proof } from "./fault.ts";
import { createOverlaps, isRandomRun, letGo } from "./overlaps.ts";

export interface KilledProcesses {
  /** Run clock immediately before the first kill. */
  readonly at: Micros;
  /** Checks that some process was running, and that each of those exited by SIGKILL. */
  readonly proof: () => Proof;
}

const finalKills = new WeakMap<Rig, Map<string, number>>();
/** The faults that keep a process down until they are healed. */
const outagesOf = createOverlaps<object>();

/**
 * Marks a killed host as down, so that healing an earlier fault does not restart it.
 */
export function killForGood(host: string, rig: Rig): void {
  const kills = finalKills.get(wholeRig(rig)) ?? new Map<string, number>();
  finalKills.set(wholeRig(rig), kills.set(host, (kills.get(host) ?? 0) + 1));
  outagesOf(host, rig).length = 0;
}

export function isKeptDown(process: string, rig: Rig): boolean {
  return outagesOf(process, rig).length > 0;
}

/**
 * Call when a fault starts.
 * @returns a heal that restarts the host, unless it has since been hit by `kill-host` or another
 * fault keeps it down
 */
export function returnOf(host: string, rig: Rig): () => Promise<void> {
  const count = (): number => finalKills.get(wholeRig(rig))?.get(host) ?? 0;
  const before = count();
  return async () => {
    if (count() === before && !isKeptDown(host, rig)) await rig.start(host);
  };
}

/**
 * Call once a fault has killed the processes. No other fault's heal then restarts them.
 * @returns a heal as that of `returnOf`, for each process in order
 */
export function keepDown(processes: readonly string[], rig: Rig): () => Promise<void> {
  const returns = processes.map((process) => {
    const outage = {};
    const restart = returnOf(process, rig);
    if (!isRandomRun(rig)) outagesOf(process, rig).push(outage);
    return (): Promise<void> => {
      letGo(outagesOf(process, rig), outage);
      return restart();
    };
  });
  return async () => {
    for (const comeBack of returns) await comeBack();
  };
}

/** As `keepDown`, but no host waits for another to be ready. */
export function returnAfterReboot(hosts: readonly string[], rig: Rig): () => Promise<void> {
  const returns = new Map(hosts.map((host) => [host, keepDown([host], rig)]));
  const start = async (host: string): Promise<void> => returns.get(host)?.();
  return async () => {
    await (rig.containers?.startAfterReboot(hosts, start) ?? Promise.all(hosts.map(start)));
  };
}

/** Kills all targets at the same instant. */
export async function killProcesses(
  targets: readonly string[],
  rig: Rig,
  kill = (...names: readonly string[]): Promise<Micros> => rig.kill(...names),
): Promise<KilledProcesses> {
  // Skip the exits of earlier incarnations.
  const before = new Map(targets.map((target) => [target, endsOf(target, rig).length]));
  const alive = new Set(targets.filter((target) => rig.alive(target)));
  const at = await kill(...targets);
  return {
    at,
    proof() {
      const looks = targets.map((target) => {
        // If the process was already dead, its next exit belongs to another fault.
        const end = endsOf(target, rig)[before.get(target) ?? 0];
        if (!alive.has(target))
          return { hasBitten: false, why: `${target} was dead before its kill` };
        return proofOf(target, end);
      });
      return {
        hasBitten:
          alive.size > 0 && looks.filter(({ hasBitten }) => hasBitten).length === alive.size,
        why: looks.map(({ why }) => why).join(", "),
      };
    },
  };
}

export function endsOf(target: string, rig: Rig) {
  return rig.exits().filter(({ process }) => process === target);
}

function proofOf(target: string, end: ReturnType<typeof endsOf>[number] | undefined): Proof {
  if (end === undefined) return { hasBitten: false, why: `${target} is alive after its kill` };
  if (end.signal !== "SIGKILL") {
    const how = end.signal ?? `status ${end.status}`;
    return { hasBitten: false, why: `${target} had ended by itself with ${how}` };
  }
  return { hasBitten: true, why: `${target} ended by SIGKILL` };
}

/** Whether healing a disk fault power-cycles the host. */
export const restartEntry = v.optional(v.boolean());
export const RESTART_FLAG = {
  flag: "--restart",
  help: "healing power-cycles the host",
  negated: "healing leaves the host running",
} as const;

/** Kills the processes, and drops their unflushed writes wherever the rig can. */
export function powerOff(processes: readonly string[], rig: Rig): Promise<Micros> {
  return rig.cutPower?.(...processes) ?? rig.kill(...processes);
}

/**
 * Power-cycles the host, which exposes what its disk really holds. Starts the host if it is down.
 * @param comeBack the result of `returnOf`
 */
export async function powerCycle(
  host: string,
  rig: Rig,
  comeBack: () => Promise<void>,
): Promise<void> {
  await powerOff([host], rig);
  await comeBack();
}
