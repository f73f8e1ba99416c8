/**
 * Adds the errors of the services around a protected one to a run's record, so that its result can
 * quote them. Only the caller can read their logs, since the controller has no Docker.
 */
import { eventsNamed } from "../../../harness/record/events.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { hideSecrets } from "../../../harness/support/secrets.ts";
import type { CallerCalls } from "./protocol.ts";

/** @returns a rig that records them before its teardown */
export function withApplicationErrors(rig: Rig, read: CallerCalls["readErrors"]): Rig {
  return {
    ...rig,
    async teardown() {
      // They only explain a result, so a failure to read them must not change it.
      const errors = await read().catch(() => []);
      // A service that has exited has its last lines in the record.
      const exited = new Set(eventsNamed(rig.events(), "exit").map(({ process }) => process));
      const startMs = Date.now() - rig.now() / 1_000;
      const ofSurvivors = errors.filter(({ process }) => !exited.has(process));
      for (const { process, timeMs, text } of ofSurvivors) {
        const at = Math.max(0, Math.round(1_000 * (timeMs - startMs)));
        rig.report("log", { process, line: hideSecrets(text) }, at);
      }
      return rig.teardown();
    },
  };
}
