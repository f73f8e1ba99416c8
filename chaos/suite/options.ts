/** What a suite may say of its cluster, as a plan without steps. */
import { randomInt } from "node:crypto";
import * as v from "valibot";
import { HarnessError } from "../../harness/errors.ts";
import type { ClusterSpec } from "../../harness/rig/rig.ts";
import { type BedName, CHECKS, VOLUME_BLOCKS, type WorkloadName } from "../plan/choices.ts";
import type { Plan } from "../plan/plan.ts";
import { nameSchema } from "../plan/scenario.ts";
import { parseSites, type SiteOptions } from "../plan/sites.ts";
import type { Protection } from "../plan/steps.ts";
import { workloadFor } from "../plan/workloads.ts";

export interface ClusterOptions extends SiteOptions {
  /** For the record; words of a-z, 0-9 and -, divided by /. Default `suite`. */
  readonly name?: string;
  /** `local`: real processes behind proxies. `sim`: the same hosts in simulated time. Default `local`. */
  readonly bed?: BedName;
  /** Draws what is not said: choices of clients, `random` targets. Default: drawn; it stands in the record. */
  readonly seed?: number;
  /** Of protection. Default 2. */
  readonly level?: Protection;
  /** Quorum services. Default `one`. */
  readonly quorum?: ClusterSpec["quorum"];
  /** Switches, one a site. Default `one`. */
  readonly sites?: ClusterSpec["switches"];
  /** Host that runs the VM first. Default `a`. */
  readonly preferred?: "a" | "b";
  /** What a host does that has lost its peer and no service. Default `preferred`. */
  readonly peerLoss?: ClusterSpec["peerLoss"];
  /** What an output waits for at Level 3. Default `received`. */
  readonly release?: ClusterSpec["release"];
  /** What follows when the machines of both hosts differ. Default `keep-active`. */
  readonly mismatch?: ClusterSpec["mismatch"];
  /** Models a guest that boots so much longer. Unit: milliseconds. Default 0. */
  readonly bootDelayMs?: number;
  /** Program in place of the built host, `["node", "my-host.js"]`; `--file <path>` is appended. Bed `local` alone. */
  readonly hostCommand?: readonly string[];
  /** Run folders go to `<out>/runs/`. Default: what `faultline suite --out` says, else `.faultline`. */
  readonly out?: string;
  /** One line for people. Default: dropped. */
  readonly onProgress?: (line: string) => void;
}

/** By which `faultline suite` tells the tests that it runs where records go. */
export const OUT_VARIABLE = "FAULTLINE_OUT";

/** In a verdict's place for the command that makes the run again: what a suite does by itself stands in no plan. */
export const SUITE_REPLAY = "run the suite again";

const SEEDS = 1_000_000;
const DEADLINE_MS = 20_000;

/** @throws HarnessError BAD_SCENARIO for a name that no record takes, or a distance that the hosts have no times for */
export function planOf(options: ClusterOptions): Plan {
  const { bed = "local", seed = randomInt(SEEDS), level = 2 } = options;
  const name = v.safeParse(nameSchema, options.name ?? "suite");
  if (!name.success) {
    throw new HarnessError("BAD_SCENARIO", `name: "${options.name}" ${name.issues[0].message}`, {
      hint: "my-suite/host-loss is one.",
    });
  }
  const topology: ClusterSpec = {
    seed,
    ...parseSites({ ...options, switches: options.sites }),
    confirmAfterRestart: false,
    preferred: options.preferred ?? "a",
    memoryPages: 64,
    level,
    volumeBlocks: VOLUME_BLOCKS,
    peerLoss: options.peerLoss ?? "preferred",
    release: options.release ?? "received",
    mismatch: options.mismatch ?? "keep-active",
    bootDelayMs: options.bootDelayMs ?? 0,
    stallMs: 0,
  };
  return {
    schema: 1,
    scenario: name.output,
    level,
    seed,
    bed,
    topology,
    workload: loadOf("short", { bed, seed }),
    steps: [],
    converge: "duplex",
    budget: "inside",
    deadlineMs: DEADLINE_MS,
    // Two hosts alone at once are no suite's aim.
    checks: CHECKS.filter((name) => name !== "split-brain"),
    expect: {},
    swarm: false,
  };
}

export function loadOf(
  name: WorkloadName,
  by: { readonly bed: BedName; readonly seed: number },
): Plan["workload"] {
  const clients = { sites: ["a"], keys: "shared" } as const;
  const { spec, ...times } = workloadFor(name, { ...by, clients, swarm: false });
  return { name, ...times, spec: { ...spec, sites: [...spec.sites] } };
}
