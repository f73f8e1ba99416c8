import * as v from "valibot";
import type { Fault } from "./fault.ts";
import { killProcesses, returnOf } from "./process-end.ts";
import { resolveAnyHost, targetSchema } from "./target.ts";

export const restartHostEntries = <Span extends v.GenericSchema>(span: Span) => ({
  fault: v.literal("restart-host"),
  on: targetSchema,
  /** How long the host stays down. */
  forMs: span,
});

export interface RestartHostSpec {
  readonly on: string;
}

/** Power loss of one host, which then restarts on its existing disk. */
export const restartHost: Fault<RestartHostSpec> = {
  summary: "kills a host, which loses unflushed data; healing restarts it",
  effect: {
    local: "as `kill-host`, then a new process starts on the same disk",
    sim: "the same",
  },
  proves: "the process was running and ended by SIGKILL",
  async inject({ on }, rig) {
    const target = resolveAnyHost(on, rig);
    const heal = returnOf(target, rig);
    const { at, proof } = await killProcesses([target], rig);
    return { target, at, heal, proof };
  },
};
