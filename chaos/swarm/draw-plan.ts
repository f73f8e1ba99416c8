/**
 * A random plan: seed → plain data. Each seed draws which families of its profile exist in it (a swarm: what is missing lets the rest go further), how
 * they follow each other, and what they hit. Then all is healed, and the pair has to be whole again within a deadline.
 */
import type { ClusterSpec, SiteName } from "../../harness/rig/rig.ts";
import { type BedName, VOLUME_BLOCKS } from "../plan/choices.ts";
import { completePlan, type Plan } from "../plan/plan.ts";
import type { Protection } from "../plan/steps.ts";
import { workloadFor } from "../plan/workloads.ts";
import { planDr } from "./dr-plan.ts";
import { type PlanDraws, planDraws } from "./draws.ts";
import { greySteps } from "./grey-steps.ts";
import { FAMILIES, type Family, PROFILE_TABLE, PROFILES, type ProfileName } from "./profiles.ts";
import { desert, drawBlow, type Flips, IMAGE_BEFORE, inLockstep } from "./swarm-steps.ts";

const SWARM = "swarm";
/** Of 1,000 plans with a quorum service so many lose them all for good. */
const DESERTED = 150;
/**
 * Of 1,000 plans in so many the clients write much to a small volume: extents go cold and are written to for the first time again and again, and few of them
 * may be in the intent log at a time.
 */
const BULKY = 250;
const BULKY_VOLUME = 768;
/** Of 1,000 plans in so many a boot takes longer than hosts wait for each other. */
const SLOW_BOOT = 100;
/** Of 1,000 plans at Level 3 in so many an output waits until both machines have made the same. */
const COMPARED = 300;
/** Of 1,000 plans at Level 3 in so many two machines that differ stand still until an operator chooses, and memory flips more often. */
const STOPPED = 150;
/** Memory of a machine that is copied and compared. Unit: pages of 64 KiB. */
const MEMORY_PAGES = [64, 64, 64, 16, 128] as const;
/** From the end of the faults to a whole pair at most: one that flapped may wait for a minute before it is copied. Unit: milliseconds. */
const WHOLE_WITHIN = 90_000;
const WORDS_MAX = 4;
const BLOWS_MIN = 3;
const BLOWS_MAX = 24;
/** Load of a plan in which nothing breaks. Unit: milliseconds. */
const CALM = 20_000;
/** The fault phase ends here, whatever is left to come. Unit: milliseconds. */
const FAULTS_MAX = 30_000;

export interface SwarmOptions {
  readonly seed: number;
  readonly bed: BedName;
  /** Equal seeds of two levels break the same; at 3 the operator has more to ask. Default 2. */
  readonly level?: Protection;
}

/** The profile of a name like `swarm/network`; null: it names none. */
export function profileNamed(name: string): ProfileName | null {
  return PROFILES.find((profile) => name === `${SWARM}/${profile}`) ?? null;
}

/** Equal arguments give equal plans. */
export function planSwarm(profile: ProfileName, options: SwarmOptions): Plan {
  const { seed, bed, level = 2 } = options;
  if (profile === "dr") return planDr(seed, bed, level);
  const shape = drawShape(profile, seed);
  const { quorum, peerLoss, switches } = shape;
  const maySplit = peerLoss === "continue";
  const sites: readonly SiteName[] = switches === "two" ? ["a", "b"] : ["a"];
  const clients = { sites, keys: maySplit ? "disjoint" : "shared" } as const;
  const isDeserted = drawDeserted(profile, seed, quorum);
  const noDisks = quorum === "none" || shape.confirmAfterRestart || isDeserted;
  const memoryPages = level === 3 ? planDraws(seed, "memory").pick(MEMORY_PAGES) : 64;
  const isBulky = planDraws(seed, "bulky").chance(BULKY);
  const hasSpareMemory = memoryPages === 64 && !isBulky;
  const isStopping =
    level === 3 && hasSpareMemory && !maySplit && !isDeserted && drawStopping(seed);
  const flips = !hasSpareMemory ? "never" : isStopping ? "often" : "rarely";
  const drawn = drawSteps(profile, seed, { level, noDisks, isDeserted, flips });
  const awaited = maySplit ? "split-brain" : isStopping ? "stopped" : null;
  const steps = awaited === null ? drawn : withWords(drawn, awaited, planDraws(seed, "words"));
  // Without a step nobody takes the services away.
  const isArmed = quorum !== "none" && (!isDeserted || steps.length === 0);
  const name = isBulky ? "bulky" : "short";
  const load = workloadFor(name, { bed, seed, clients, swarm: true });
  const calmMs = steps.length === 0 ? CALM : load.spec.calmMs;
  return completePlan({
    schema: 1,
    scenario: `${SWARM}/${profile}`,
    level,
    seed,
    bed,
    topology: {
      ...{ ...shape, seed, memoryPages, level, bootDelayMs: drawBootDelay(seed) },
      volumeBlocks: isBulky ? BULKY_VOLUME : VOLUME_BLOCKS,
      release: level === 3 ? drawRelease(seed) : "received",
      mismatch: isStopping ? "stop" : "keep-active",
    },
    workload: { name, ...load, spec: { ...load.spec, calmMs } },
    steps,
    converge: awaited !== null ? "resolved" : isArmed ? "duplex" : "pre-elected",
    budget: awaited !== null ? "outside" : "inside",
    deadlineMs: WHOLE_WITHIN,
    checks: maySplit
      ? ["divergence", "invariants"]
      : ["linearizability", "durability", "divergence", "one-runner", "invariants"],
    swarm: true,
  });
}

function drawShape(profile: ProfileName, seed: number) {
  const draws = planDraws(seed, "topology");
  const services = draws.between(0, 9);
  const quorum = services < 5 ? "one" : services < 8 ? "two" : "none";
  const isContinued = draws.chance(500);
  return {
    quorum,
    peerLoss: quorum === "none" && isContinued && profile !== "disk" ? "continue" : "preferred",
    switches: draws.chance(PROFILE_TABLE[profile].twoSites) ? "two" : "one",
    confirmAfterRestart: draws.chance(200) && quorum !== "none" && profile !== "disk",
    preferred: draws.pick(["a", "b"]),
    linkDelayMs: draws.chance(200) ? draws.between(1, 10) : 0,
    stallMs: draws.chance(400) ? 60 : 0,
  };
}

function drawBootDelay(seed: number): number {
  const draws = planDraws(seed, "boot");
  return draws.chance(SLOW_BOOT) ? draws.between(300, 3_000) : 0;
}

function drawRelease(seed: number): ClusterSpec["release"] {
  return planDraws(seed, "release").chance(COMPARED) ? "compared" : "received";
}

function drawStopping(seed: number): boolean {
  return planDraws(seed, "mismatch").chance(STOPPED);
}

/**
 * Some pairs have to become whole while every quorum service is out of reach and nobody says so: whoever waits for an answer would wait for ever. Nothing may cost a copy
 * there: who takes one away heals everything first.
 */
function drawDeserted(profile: ProfileName, seed: number, quorum: string): boolean {
  const { quorum: share = 0, links = 0 } = PROFILE_TABLE[profile].families;
  const isDrawn = planDraws(seed, "deserted").chance(DESERTED);
  return isDrawn && quorum !== "none" && share > 0 && links > 0;
}

/**
 * A service that waits to be confirmed beside a disk that has forgotten everything is a double fault. Without a service no pair is ever so whole that a copy may go: each step would
 * wait for that in vain.
 */
function familiesOf(profile: ProfileName, seed: number, noDisks: boolean): readonly Family[] {
  const { families } = PROFILE_TABLE[profile];
  return FAMILIES.filter((family) => {
    const isDrawn = planDraws(seed, `family/${family}`).chance(families[family] ?? 0);
    return isDrawn && !(noDisks && (family === "disks" || family === "disk-lies"));
  });
}

function drawSteps(
  profile: ProfileName,
  seed: number,
  by: {
    readonly level: Protection;
    readonly noDisks: boolean;
    readonly isDeserted: boolean;
    readonly flips: Flips;
  },
): readonly unknown[] {
  if (profile === "grey") return greySteps(seed, drawBootDelay(seed));
  const { level, noDisks, isDeserted, flips } = by;
  const [first, ...others] = familiesOf(profile, seed, noDisks);
  if (first === undefined) return [];
  const blows = planDraws(seed, "blows").between(BLOWS_MIN, BLOWS_MAX);
  const steps: unknown[] = [];
  let at = planDraws(seed, "begin").between(0, 1_000);
  for (let blow = 0; blow < blows && at < FAULTS_MAX; blow += 1) {
    const draws = planDraws(seed, `blow ${blow}`);
    const family = draws.pick([first, ...others]);
    const { steps: drawn } = drawBlow(family, planDraws(seed, `blow ${blow}/${family}`));
    const parts =
      level === 3 ? inLockstep(drawn, planDraws(seed, `blow ${blow}/level 3`), flips) : drawn;
    const begin = steps.length === 0 ? null : drawWhen(draws);
    for (const [index, { afterMs, step, when: own }] of parts.entries()) {
      at += afterMs;
      const when = own ?? (index === 0 ? begin : null);
      steps.push({ ...timing(step), atMs: when === null ? at : null, when });
    }
    at += drawPause(draws);
  }
  return (isDeserted ? deserted(steps, planDraws(seed, "deserted/step")) : steps).map(imageOf);
}

/** The services go after one of the steps. */
function deserted(steps: readonly unknown[], draws: PlanDraws): readonly unknown[] {
  const parts = desert(draws).steps.map(({ afterMs, step }) => {
    return { ...timing(step), atMs: null, when: { after: "injected", plusMs: afterMs } };
  });
  return steps.toSpliced(draws.between(1, steps.length), 0, ...parts);
}

/** Where hosts may both go on alone, or both stand still, an operator says now and then whose copy or machine stays, in the midst of everything. */
function withWords(
  steps: readonly unknown[],
  after: "split-brain" | "stopped",
  draws: PlanDraws,
): readonly unknown[] {
  if (steps.length === 0) return steps;
  const words = Array.from({ length: draws.between(0, WORDS_MAX) }, () => ({
    ...{ operator: "resolve", on: draws.pick(["a", "b"]), keep: draws.pick(["a", "b"]) },
    ...{ atMs: null, when: { after, plusMs: draws.between(0, 400) } },
  }));
  return words.reduce((all, word) => all.toSpliced(draws.between(1, all.length), 0, word), steps);
}

/** Faults have fields that commands have not. */
function timing(step: Readonly<Record<string, unknown>>): object {
  return "operator" in step ? step : { intoWriteUs: null, forMs: null, ...step };
}

/** Most blows meet what the one before set off; some find the pair at rest. */
function drawPause(draws: PlanDraws): number {
  const pace = draws.between(0, 9);
  return draws.between(0, pace < 4 ? 60 : pace < 8 ? 900 : 4_000);
}

/** Some blows wait for the moment in which they hurt. */
function drawWhen(draws: PlanDraws): object | null {
  if (!draws.chance(250)) return null;
  const after = draws.pick(["takeover", "resync", "service", "host-dead", "duplex"]);
  const plusMs = draws.chance(500) ? 0 : draws.between(0, 300);
  return after === "resync"
    ? { after, atPercent: draws.between(0, 90), plusMs }
    : { after, plusMs };
}

/** An old image is of the calm phase, or of some moment since. */
function imageOf(step: unknown, index: number): unknown {
  if (typeof step !== "object" || step === null || !("fault" in step)) return step;
  if (step.fault !== "old-disk") return step;
  if ("image" in step && step.image === IMAGE_BEFORE) return { ...step, image: index };
  return { ...step, image: index < 2 ? "calm" : Math.ceil(index / 2) };
}
