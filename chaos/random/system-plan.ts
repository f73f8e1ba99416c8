/**
 * Generates a random scenario for any system from a seed and a profile, which names the kinds of
 * fault to use (`randomScenarioFor`). A scenario is a series of rounds on one cluster. A round
 * starts once the system has recovered from the last, and its faults may overlap.
 *
 * A round is either a recipe, a fixed sequence of faults from `system-rounds.ts`, or one fault that
 * a second may join. An offer is a fault of the profile that the system supports. The scenario is
 * named `swarm/<profile>`. The profile `calm` has no faults, and `calmMs` is the length of the
 * baseline phase.
 */

import type { CustomFault } from "../../harness/rig/custom-fault.ts";
import type { SystemDefinition } from "../../harness/rig/definition.ts";
import { FAMILIES, PROFILE_TABLE, type ProfileName } from "../../harness/rig/profiles.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { failoverMsOf, systemOf } from "../../harness/systems/registry.ts";
import { type PlanDraws, planDraws } from "../../harness/workload/random/plan-draws.ts";
import { faultsOf } from "../faults/custom.ts";
import { damagesData } from "../faults/registry.ts";
import { type Scenario, scenarioFrom } from "../plan/scenario.ts";
import { defaultChecks, parseSystem, type SystemChoice } from "../plan/system.ts";
import { mistakeOf } from "../plan/targets.ts";
import { parseClusterSpec } from "../plan/topology.ts";
import {
  type DrawFault,
  type FaultChoices,
  oneOf,
  onHost,
  type RandomFault,
  shareOf,
} from "./fault-choices.ts";
import { FAULTS_BY_FAMILY, GREY_FAULTS, SECOND_FAULTS } from "./system-faults.ts";
import { afterRecovery, atEvent, during, RECIPES, type Sequence } from "./system-rounds.ts";

/** Rounds are added until they take about this long, so that two plans fit in two minutes. */
const LENGTH_MS = 45_000;
/** Faults that damage stored data are placed within this much of a plan's start. */
const DAMAGE_BY_MS = 150_000;
/** The probability, in thousandths, that a second fault overlaps a single one. */
const OVERLAPPING = 700;
/** A fault counts as unsupported once this many random variants of it have been refused. */
const TRIES = 5;
const CALM_MS = 700;
/**
 * The recovery deadline is the longer of `minMs` and this many failover times. It is generous,
 * since a recovery may replay a log, fail over and copy a node on a busy machine.
 */
const RECOVERY = { minMs: 60_000, failovers: 20 };
/** Seeds take these in turn: a light load, many busy clients, and bulky values. */
const LOADS = [
  { count: [4, 8], thinkMs: [15, 40], valueBytes: [16, 2_000] },
  { count: [12, 16], thinkMs: [5, 10], valueBytes: [1_100, 2_000] },
  { count: [6, 10], thinkMs: [8, 16], valueBytes: [8_192, 16_384] },
] as const;

/**
 * Equal arguments give equal scenarios.
 * @throws HarnessError BAD_SCENARIO if the system supports none of the profile's faults
 */
export function randomScenarioFor(
  profile: ProfileName,
  choice: SystemChoice,
  seed: number,
): Scenario {
  const { fields, system, choices, ...menu } = menuOf(profile, choice, seed);
  const name = `swarm/${profile}`;
  if (profile === "calm") {
    const checks = defaultChecks(system).filter((check) => check !== "recovery");
    return scenarioFrom(name, { ...fields, checks, calmMs: 3 * choices.failoverMs, steps: [] });
  }
  const { overlap } = system.random?.tolerates ?? {};
  const offered = menu.offered.filter(({ fault }) => menu.isTolerated(fault));
  if (offered.length === 0) refuseProfile(profile, system);
  const isAllowed = (fault: RandomFault): boolean =>
    offered.some((offer) => offer.fault === fault.fault) &&
    (overlap !== false || (fault.when?.after ?? "recovered") === "recovered") &&
    menu.isSupported(fault);
  const recipes = (profile === "grey" ? [] : RECIPES)
    .filter(({ implies }) => implies === undefined || menu.isTolerated(implies))
    .map(({ draw }) => draw(choices))
    .filter(([first]) => first !== undefined && isAllowed(first));
  const steps = drawRounds({ recipes, offered, isAllowed, seed }, choices).flatMap((round) =>
    round.filter(isAllowed).map((fault) => {
      if (fault.when === undefined) return afterRecovery(fault, shareOf(choices, 5, 20));
      // Safety is required of every system, but recovery only from what it promises to survive.
      const isPromised = overlap === true || fault.when.after === "recovered";
      return isPromised ? fault : { ...fault, budget: "outside" };
    }),
  );
  return scenarioFrom(name, { ...fields, calmMs: CALM_MS, steps });
}

/** The faults of a profile that the system supports, each with whether plans may draw it. */
export function faultKindsOf(profile: ProfileName, choice: SystemChoice): Map<string, boolean> {
  const { offered, isTolerated } = menuOf(profile, choice, 1);
  return new Map(offered.map(({ fault }) => [fault, isTolerated(fault)]));
}

interface Offer {
  readonly fault: string;
  readonly draw: DrawFault;
}

function menuOf(profile: ProfileName, choice: SystemChoice, seed: number) {
  const system = systemOf(choice);
  const spec = parseClusterSpec({}, { ...parseSystem(choice), seed, level: 2 });
  refuseUnknownFaults(choice);
  const failoverMs = failoverMsOf(spec);
  const fields = {
    title: "Random faults",
    system: choice.system,
    options: choice.options,
    swarm: true,
    ...(profile === "writes" ? unpausedLoadOf(seed) : loadOf(seed)),
    converge: "redundant",
    deadlineMs: Math.max(RECOVERY.minMs, RECOVERY.failovers * failoverMs),
  };
  const choices: FaultChoices = {
    draws: planDraws(seed, "system faults"),
    topology: system.topology(spec),
    failoverMs,
    hasPrimary: system.servers?.hasTakeover !== false,
  };
  const supported = new WeakMap<RandomFault, boolean>();
  const isSupported = (fault: RandomFault): boolean => {
    const trial = { ...fields, steps: [{ ...fault, when: { after: "calm" } }] };
    const isFit = supported.get(fault) ?? mistakeOf(() => scenarioFrom("a", trial)) === null;
    supported.set(fault, isFit);
    return isFit;
  };
  // Damage to stored data is beyond what most servers promise, so a system must ask for it.
  const isTolerated = (fault: string): boolean =>
    system.random?.tolerates?.[fault] ?? !damagesData(fault);
  // Use a fixed seed: consecutive seeds split the offers between them, so all need the same list.
  const trial = { ...choices, draws: planDraws(0, "supported faults") };
  const offered = faultsOfProfile(profile, system).flatMap((draw): Offer[] => {
    const found = Array.from({ length: TRIES }, () => draw(trial)).find(isSupported);
    return found === undefined ? [] : [{ fault: found.fault, draw }];
  });
  return { system, fields, choices, offered, isSupported, isTolerated };
}

function loadOf(seed: number): object {
  const draws = planDraws(seed, "system load");
  const shape = LOADS[Math.abs(seed) % LOADS.length] ?? LOADS[0];
  const [count, thinkMs, valueBytes] = Object.values<readonly [number, number]>(shape).map(
    ([min, max]) => draws.between(min, max),
  );
  return { workload: "churn", clients: { count, thinkMs }, load: { valueBytes } };
}

function unpausedLoadOf(seed: number) {
  const count = planDraws(seed, "load").between(1, 4);
  return { workload: "overwrite", clients: { count, thinkMs: 0 }, load: { valueBytes: 32_768 } };
}

function faultsOfProfile(profile: ProfileName, system: SystemDefinition): readonly DrawFault[] {
  if (profile === "grey") return GREY_FAULTS;
  const { families } = PROFILE_TABLE[profile];
  return [
    ...FAMILIES.flatMap((family) => (family in families ? (FAULTS_BY_FAMILY[family] ?? []) : [])),
    ...(profile === "everything" ? (system.faults ?? []).map(ownFault) : []),
  ];
}

/** A field with a list of values takes any of them, unless the fault chooses it. */
function ownFault(own: CustomFault): DrawFault {
  return (choices) => {
    const picked = Object.entries(own.fields ?? {}).flatMap(([field, values]) =>
      typeof values === "object" ? [[field, oneOf(choices, values)] as const] : [],
    );
    return { ...onHost(own.name)(choices), ...Object.fromEntries(picked) };
  };
}

interface Deck {
  readonly recipes: readonly Sequence[];
  readonly offered: readonly Offer[];
  readonly isAllowed: (fault: RandomFault) => boolean;
  readonly seed: number;
}

/**
 * Each plan has every recipe, and half of the kinds of fault that those leave out. Any two
 * consecutive seeds therefore have every kind. The rare kinds come early, since a time limit cuts
 * off a plan's end.
 */
function drawRounds(
  { recipes, offered, isAllowed, seed }: Deck,
  choices: FaultChoices,
): Sequence[] {
  const used = recipes.flat().filter(isAllowed);
  const intact = offered.filter(({ fault }) => !damagesData(fault));
  const rare = [...new Set(intact.map(({ fault }) => fault))]
    .filter((kind) => !used.some(({ fault }) => fault === kind))
    .filter((_, index) => (index + seed) % 2 === 0)
    .flatMap((kind) => shuffled(intact, choices.draws).find(({ fault }) => fault === kind) ?? []);
  const singles = shuffled(rare, choices.draws).map((offer) => roundOf(offer, isAllowed, choices));
  const rounds = shuffled(recipes, choices.draws).flatMap((round) => [
    round,
    ...singles.splice(0, 1),
  ]);
  // A recipe uses one variant of each fault. Each seed adds two variants, in rotation.
  const forms = intact.filter((offer) => used.some(({ fault }) => fault === offer.fault));
  const due = [0, 1].flatMap((next) => forms[Math.abs(2 * seed + next) % forms.length] ?? []);
  rounds.push(...singles, ...due.map((offer) => roundOf(offer, isAllowed, choices)));
  for (const offer of Array.from({ length: 10 }, () => shuffled(intact, choices.draws)).flat()) {
    if (lengthOf(rounds, choices) < LENGTH_MS) rounds.push(roundOf(offer, isAllowed, choices));
  }
  // Damage comes late, when there is data to damage, and always to the same minority: a node's role
  // does not show whether it has repaired its copy.
  const on = oneOf(choices, choices.topology.hosts);
  for (const { draw } of offered.filter(({ fault }) => damagesData(fault))) {
    const early = rounds.filter((_, end) => lengthOf(rounds.slice(0, end), choices) < DAMAGE_BY_MS);
    const place = Math.floor((early.length * choices.draws.between(40, 70)) / 100);
    const [first, ...rest] = rounds[place] ?? [];
    const rested = first === undefined ? [] : [afterRecovery(first, choices.failoverMs), ...rest];
    rounds.splice(place, 1, [{ ...draw(choices), on }], rested);
  }
  return rounds;
}

function roundOf({ draw }: Offer, isAllowed: Deck["isAllowed"], choices: FaultChoices): Sequence {
  const first = Array.from({ length: TRIES }, () => draw(choices)).find(isAllowed);
  if (first === undefined) return [];
  const [second] = shuffled(SECOND_FAULTS, choices.draws);
  if (second === undefined || !choices.draws.chance(OVERLAPPING)) return [first];
  const isLong = first.forMs >= choices.failoverMs;
  return [
    first,
    isLong
      ? atEvent(choices.draws.pick(["election", "takeover"]), second(choices), choices)
      : during(second(choices), choices.draws.between(Math.floor(first.forMs / 3), first.forMs)),
  ];
}

/** An estimate, in which a recovery takes half a failover time, or a second if that is longer. */
function lengthOf(rounds: readonly Sequence[], { failoverMs }: FaultChoices): number {
  const recoveryMs = Math.max(1_000, failoverMs / 2);
  return rounds
    .flat()
    .reduce((sum, { forMs, when }) => sum + (when ? forMs / 2 : forMs + 1.5 * recoveryMs), 0);
}

function shuffled<Item>(items: readonly Item[], draws: PlanDraws): Item[] {
  return items
    .map((item) => ({ item, key: draws.between(0, 2 ** 30) }))
    .sort((left, right) => left.key - right.key)
    .map(({ item }) => item);
}

/** A misspelt name would leave a fault in the plans that the system does not promise to survive. */
function refuseUnknownFaults(choice: SystemChoice): void {
  const { name, random } = systemOf(choice);
  const tolerates = random?.tolerates ?? {};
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
