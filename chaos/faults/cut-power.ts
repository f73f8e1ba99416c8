import * as v from "valibot";
import { defineFault, span } from "./fault.ts";
import { killProcesses, returnOf } from "./process-end.ts";
import { resolveHost, targetSchema } from "./target.ts";

/**
 * Cluster-wide power loss: all hosts die at once and lose their disk caches. One restarts first,
 * then the others.
 */
export const cutPower = defineFault({
  name: "cut-power",
  usesDevice: true,
  summary: "cuts power to all hosts at once, then restarts one of them before the others",
  effect: {
    local: "SIGKILL of each host. A server's block device drops its unflushed writes",
    sim: "both hosts stop at the same instant, as in `kill-host`",
  },
  proves: "each process was running and ended by SIGKILL",
  fields: {
    /** The host that restarts first. A role is resolved at the time of the power loss. */
    first: v.optional(targetSchema, "random"),
    /** From the power loss to the first restart. */
    forMs: span,
    /** From the first restart to the second. */
    secondAfterMs: span,
  },
  flags: {
    first: { flag: "--first <host>", help: "first host to restart" },
    secondAfterMs: {
      flag: "--second-after <ms>",
      help: "delay before the second host",
      parse: "duration",
    },
  },
  targets: { first: ({ first }, places) => resolveHost(first, places) },
  // Each host must serve again once it restarts, which may be before the heal.
  impairs: () => [],
  async inject({ first: word, forMs, secondAfterMs }, rig) {
    const first = resolveHost(word, rig);
    const { hosts } = rig.topology;
    const returns = new Map(hosts.map((host) => [host, returnOf(host, rig)]));
    const startAll = async (names: readonly string[]): Promise<void> => {
      for (const host of names) await returns.get(host)?.();
    };
    const { at, proof } = await killProcesses(hosts, rig, rig.cutPower);
    const others = hosts.filter((host) => host !== first);
    return {
      target: `${hosts.join(" and ")}, ${first} first`,
      at,
      parts: [{ afterMs: forMs, heal: () => startAll([first]) }],
      healAfterMs: forMs + secondAfterMs,
      heal: () => startAll([first, ...others]),
      proof,
    };
  },
});
