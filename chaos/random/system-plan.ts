/**
 * Random scenarios for any system. A scenario is a few rounds of faults. Each round starts once the
 * system has recovered from the last, and has one fault unless the system tolerates overlap.
 */

import type { SystemDefinition } from "../../harness/rig/definition.ts";
import { FAMILIES, PROFILE_TABLE, type ProfileName } from "../../harness/rig/profiles.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { failoverMsOf, systemOf } from "../../harness/systems/registry.ts";
import { planDraws } from "../../harness/workload/plan-draws.ts";
import { faultsOf } from "../faults/custom.ts";
import { damagesData } from "../faults/registry.ts";
import { type Scenario, scenarioFrom } from "../plan/scenario.ts";
import { defaultChecks, parseSystem, type SystemChoice } from "../plan/system.ts";
import { mistakeOf } from "../plan/targets.ts";
import { parseClusterSpec } from "../plan/topology.ts";
import {
  type DrawFault,
  FAULTS_BY_FAMILY,
  type FaultChoices,
  GREY_FAULTS,
  onHost,
  type RandomFault,
  shareOf,
} from "./system-faults.ts";

/** No further round starts once the rounds take this many failover times. */
const LENGTH = 1.75;
const ROUNDS_MIN = 2;
/** Per mille of rounds with a second fault, where the system tolerates that. */
const OVERLAPPING = 600;
/** Per mille of `everything` plans that have the adapter's own faults. */
const OWN_FAULTS = 700;
/** Draws after which a list of faults counts as unsupported. */
const TRIES = 40;
const CALM_MS = 700;
/**
 * A lighter load than a scenario's, so that more seeds fit on a machine. The clients must write
 * less than the probe: `durability` cannot check their overwrites, and needs half of all writes.
 */
const THINK_MS = 75;
/** Generous, since a recovery may replay a log, fail over and copy a node on a busy machine. */
const RECOVERY = { minMs: 90_000, failovers: 20 };

/**
 * Equal arguments give equal scenarios.
 * @throws HarnessError BAD_SCENARIO if the system supports none of the profile's faults
 */
export function randomScenarioFor(
  profile: ProfileName,
  choice: SystemChoice,
  seed: number,
): Scenario {
  const system = systemOf(choice);
  const spec = parseClusterSpec({}, { ...parseSystem(choice), seed, level: 2 });
  refuseUnknownFaults(choice);
  const name = `swarm/${profile}`;
  const failoverMs = failoverMsOf(spec);
  const fields = {
    title: "Random faults",
    system: choice.system,
    options: choice.options,
    swarm: true,
    workload: "short",
    clients: { thinkMs: THINK_MS },
    converge: "redundant",
    deadlineMs: Math.max(RECOVERY.minMs, RECOVERY.failovers * failoverMs),
  };
  if (profile === "calm") {
    const checks = defaultChecks(system).filter((check) => check !== "recovery");
    return scenarioFrom(name, { ...fields, checks, calmMs: 3 * failoverMs, steps: [] });
  }
  const choices: FaultChoices = {
    draws: planDraws(seed, "system faults"),
    topology: system.topology(spec),
    failoverMs,
    hasPrimary: system.hasTakeover !== false,
  };
  // Damage to stored data is beyond what most servers promise, so a system must ask for it.
  const isAllowed = (fault: RandomFault): boolean =>
    (system.tolerates?.[fault.fault] ?? !damagesData(fault.fault)) &&
    mistakeOf(() => scenarioFrom(name, { ...fields, steps: [{ atMs: 0, ...fault }] })) === null;
  const { enabled, all } = faultsOfProfile(profile, system, seed);
  const draw = (): RandomFault =>
    drawAmong(enabled, choices, isAllowed) ??
    drawAmong(all, choices, isAllowed) ??
    refuseProfile(profile, system);
  const steps = drawRounds(draw, choices, system.tolerates?.["overlap"] === true);
  return scenarioFrom(name, { ...fields, calmMs: CALM_MS, steps });
}

/** Swarm testing: each seed enables only some of the profile's families. */
function faultsOfProfile(
  profile: ProfileName,
  { faults = [] }: SystemDefinition,
  seed: number,
): Readonly<Record<"enabled" | "all", readonly DrawFault[]>> {
  if (profile === "grey") return { enabled: GREY_FAULTS, all: GREY_FAULTS };
  const { families } = PROFILE_TABLE[profile];
  const own = faults.map(({ name }) => onHost(name));
  const offered = [
    ...FAMILIES.map((it) => ({ perMille: families[it] ?? 0, faults: FAULTS_BY_FAMILY[it] ?? [] })),
    { perMille: profile === "everything" ? OWN_FAULTS : 0, faults: own },
  ].filter(({ perMille }) => perMille > 0);
  const draws = planDraws(seed, "system families");
  return {
    enabled: offered.filter(({ perMille }) => draws.chance(perMille)).flatMap((it) => it.faults),
    all: offered.flatMap((it) => it.faults),
  };
}

function drawAmong(
  faults: readonly DrawFault[],
  choices: FaultChoices,
  isAllowed: (fault: RandomFault) => boolean,
): RandomFault | null {
  for (let tries = 0; tries < TRIES && faults.length > 0; tries += 1) {
    const fault = faults[choices.draws.between(0, faults.length - 1)]?.(choices);
    if (fault !== undefined && isAllowed(fault)) return fault;
  }
  return null;
}

function drawRounds(
  draw: () => RandomFault,
  choices: FaultChoices,
  mayOverlap: boolean,
): readonly object[] {
  const steps: object[] = [];
  let spentMs = 0;
  for (let round = 0; round < ROUNDS_MIN || spentMs < LENGTH * choices.failoverMs; round += 1) {
    const [first, restMs] = [draw(), shareOf(choices, 5, 20)];
    steps.push({ when: { after: "recovered", plusMs: restMs }, ...first });
    let roundMs = first.forMs;
    if (mayOverlap && choices.draws.chance(OVERLAPPING)) {
      const [second, plusMs] = [draw(), choices.draws.between(0, Math.floor(first.forMs / 2))];
      steps.push({ when: { after: "injected", plusMs }, ...second });
      roundMs = Math.max(roundMs, plusMs + second.forMs);
    }
    // A recovery takes time too.
    spentMs += restMs + roundMs + choices.failoverMs / 5;
  }
  return steps;
}

/** A misspelt name would leave a fault in the plans that the system does not promise to survive. */
function refuseUnknownFaults(choice: SystemChoice): void {
  const { name, tolerates = {} } = systemOf(choice);
  const known = ["overlap", ...faultsOf(choice).map((fault) => fault.name)];
  const unknown = Object.keys(tolerates).find((key) => !known.includes(key));
  if (unknown === undefined) return;
  throw new HarnessError("BAD_SCENARIO", `${name}: tolerates: there is no fault "${unknown}"`, {
    hint: "Use overlap, or a fault that faultline list shows.",
  });
}

function refuseProfile(profile: ProfileName, { name }: SystemDefinition): never {
  const message = `${name} supports no fault of the profile ${profile}`;
  throw new HarnessError("BAD_SCENARIO", message, { hint: "Use swarm/everything." });
}
