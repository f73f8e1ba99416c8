import * as v from "valibot";
import type { Fault } from "./fault.ts";
import { killForGood, killProcesses } from "./process-end.ts";
import { resolveAnyHost, targetSchema } from "./target.ts";

export const killHostEntries = { fault: v.literal("kill-host"), on: targetSchema };

export interface KillHostSpec {
  readonly on: string;
}

/**
 * Power loss of one host: its process gets SIGKILL and its disk loses unflushed writes. The host
 * stays down.
 */
export const killHost: Fault<KillHostSpec> = {
  summary: "kills a host, which loses unflushed data and stays down",
  effect: {
    local: "SIGKILL. The host models its own disk cache, so writes still in it are lost",
    sim: "the host stops, possibly mid-step. Its disk keeps flushed sectors and a random subset of the others",
  },
  proves: "the process was running and ended by SIGKILL",
  async inject({ on }, rig) {
    const target = resolveAnyHost(on, rig);
    const { at, proof } = await killProcesses([target], rig);
    killForGood(target, rig);
    return { target, at, leavesDown: target, heal: () => Promise.resolve(), proof };
  },
};
