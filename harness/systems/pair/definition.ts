/**
 * Defines the pair for the harness: how to start it, check it and draw random plans for it. The
 * pair is two hosts that mirror a VM's disk (Level 2), or also run the VM in lockstep (Level 3).
 */

import { topologyOf } from "../../bed/local/address-plan.ts";
import { nativeFindings } from "../../guests/native/findings.ts";
import type { SystemDefinition } from "../../rig/definition.ts";
import { timingOf } from "../../rig/sites.ts";
import { acrossClocks } from "./checks/across-clocks.ts";
import { checkPair } from "./checks/registry.ts";
import { siteFindings } from "./checks/site-findings.ts";
import { pairMembersOf } from "./members.ts";
import { randomPlan } from "./random/plan.ts";
import { listedMarks } from "./sim/marks.ts";
import { pairStates } from "./states.ts";

export const pair: SystemDefinition = {
  name: "pair",
  summary: "two hosts with a mirrored disk (Level 2) or in lockstep (Level 3)",
  capabilities: ["vm", "pair", "disks", "drives", "machines", "hardware", "files", "clocks"],
  options: {},
  topology: (spec) => topologyOf(pairMembersOf(spec)),
  start: {
    sim: async (spec, context) => (await import("./sim/start-sim.ts")).startSim(spec, context),
    local: async (spec, context) =>
      (await import("./real/start-real.ts")).startLocal(spec, context),
    compose: async (spec, context) =>
      (await import("./real/start-real.ts")).startCompose(spec, context),
    ssh: async (spec, context) =>
      (await import("./real/start-real.ts")).startOnSites(spec, context),
  },
  check: (record) => nativeFindings(record) ?? siteFindings(record),
  vms: {
    failureTimeoutMs: (spec) => timingOf(spec).silence,
    check: (record) => acrossClocks(record, checkPair),
    states: pairStates,
  },
  random: { plan: randomPlan, coveragePoints: listedMarks },
  contenders: {
    level2: (step) => ({ level: 2, steps: [step] }),
    level3: (step) => ({ level: 3, steps: [step] }),
    // The pair absorbs the fault of one host, so only a disaster shows what DR costs.
    dr: ({ atMs = 0 }) => ({
      title: "both hosts are lost, and a copy 80 ms away is promoted at once",
      topology: { dr: 80 },
      steps: [
        { atMs, fault: "lose-site", on: "primary" },
        { when: { after: "injected" }, operator: "dr-failover", on: "dr", force: true },
      ],
      converge: "service",
    }),
  },
  timing: {
    timeouts(spec) {
      const { beat, lease, silence } = timingOf(spec);
      return { heartbeat: beat, lease, "failure timeout": silence };
    },
  },
};
