/**
 * Tracks the processes of a running cluster that exited without an injected fault: why they ended,
 * and how to restart them. The rig is the harness's handle on the cluster.
 */

import { join } from "node:path";
import { lastLines } from "../../../harness/bed/process/child.ts";
import { hasDiskFailed, nameOfExit } from "../../../harness/bed/process/ready.ts";
import { eventFold } from "../../../harness/record/event-fold.ts";
import { isEvent } from "../../../harness/record/events.ts";
import type { Micros } from "../../../harness/record/types.ts";
import type { RealRig } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { vmsOfRig } from "../../../harness/vm/vm-view.ts";
import type { FaultView } from "../../run/steps/by-hand.ts";
import type { LiveContext } from "./context.ts";

export interface Exit {
  readonly process: string;
  readonly at: Micros;
  /** How it ended, with the reason that it reported or else the last line of its stderr. */
  readonly why: string;
  readonly wasKilled: boolean;
  /** Its disk refused a write. That may pass, so it is started again. */
  readonly isRetried: boolean;
}

export const RETRY_EVERY_S = 5;

type Folded = Omit<Exit, "why"> & { readonly how: string };

const foldOf = eventFold(
  () => ({ exits: new Map<string, Folded>(), lastWords: new Map<string, string>() }),
  (state, event) => {
    const name = event.source.split(" ")[1] ?? "";
    if (isEvent(event, "ended")) state.lastWords.set(name, event.why);
    else if (event.what === "started") state.lastWords.delete(name);
    if (!isEvent(event, "exit")) return state;
    const { process, at, signal, expected } = event;
    const wasKilled = signal === "SIGKILL";
    const isRetried = hasDiskFailed(event);
    if (expected) state.exits.delete(process);
    else state.exits.set(process, { process, at, how: nameOfExit(event), wasKilled, isRetried });
    return state;
  },
);

/** The processes that are still down. */
export function unplannedExits(rig: RealRig): readonly Exit[] {
  const { exits, lastWords } = foldOf(rig);
  return [...exits.values()]
    .filter(({ process }) => !rig.alive(process))
    .map(({ how, ...exit }) => {
      const { process, wasKilled } = exit;
      // A process may exit before its last event is delivered.
      const stderr = wasKilled ? "" : lastLines(join(rig.real.runDir, `${process}.stderr`), 1);
      const words = (lastWords.get(process) ?? stderr).slice(0, 300);
      // Only the hosts of VMs report a failed disk by their exit status.
      const isRetried = exit.isRetried && vmsOfRig(rig).length > 0;
      return { ...exit, isRetried, why: words === "" ? how : `${how}: ${words}` };
    });
}

/** Starts the processes whose disk failed, once they have been down for a while. */
export async function retryExited(context: LiveContext): Promise<void> {
  const { rig } = context;
  const isDue = ({ isRetried, at }: Exit): boolean =>
    isRetried && rig.now() - at > RETRY_EVERY_S * 1e6;
  for (const exit of unplannedExits(rig).filter(isDue))
    await context.exclusive(() => restart(exit, rig));
}

/** Restarts every process that exited by itself. Each is reported like a healed fault. */
export async function healExits(rig: RealRig): Promise<readonly FaultView[]> {
  const healed: FaultView[] = [];
  for (const exit of unplannedExits(rig)) {
    if (!(await restart(exit, rig))) continue;
    const { process: target, at, why } = exit;
    const proof = { hasBitten: true, why };
    healed.push({ id: 0, fault: "exit", target, at, state: "healed", forMs: null, proof });
  }
  return healed;
}

/** False if the process's container is down, which only Docker can change. */
async function restart({ process }: Exit, rig: RealRig): Promise<boolean> {
  try {
    await rig.start(process);
    return true;
  } catch (error: unknown) {
    if (error instanceof HarnessError && error.code === "PROCESS_NOT_READY") return false;
    throw error;
  }
}
