/**
 * Generates a random plan for the pair, as plain data, from a seed and a profile. A profile gives
 * the chance of each family (kind) of faults. The seed selects which families are enabled, their
 * order and their targets. This is swarm testing: omitting some families lets the others reach
 * deeper states. All faults are then healed, and the pair must recover within a deadline. The
 * profile `calm` has no faults, and `calmMs` is the length of the baseline phase.
 */
import type { RandomRequest } from "../../../rig/definition.ts";
import { FAMILIES, type Family, PROFILE_TABLE, type ProfileName } from "../../../rig/profiles.ts";
import type { ClusterSpec, SiteName } from "../../../rig/rig.ts";
import { type PlanDraws, planDraws } from "../../../workload/random/plan-draws.ts";
import { planDr } from "./dr-plan.ts";
import type { DrawnStep } from "./episode.ts";
import { EPISODES, IMAGE_BEFORE, loseQuorum } from "./families.ts";
import { greySteps } from "./grey-steps.ts";
import { withLastCopyDamage } from "./last-copy.ts";
import { type Flips, inLockstep } from "./lockstep-steps.ts";
import { planNativeDr } from "./native-dr-plan.ts";
import { type DrawnPlan, planNative } from "./native-plan.ts";
import { FAST_SCRUB, scrubSteps, withSectorDamage } from "./sector-damage.ts";
import { drawBurst, drawFailureTimeout, drawLoad, drawUnpausedLoad } from "./settings.ts";

/** Per mille of plans with a quorum service that lose all such services permanently. */
const QUORUM_LOST = 150;
/**
 * Per mille of plans with heavy writes to a small volume. Extents (runs of 64 blocks) repeatedly
 * leave the write-intent log and are written again, and that log may hold only a few at a time.
 */
const BULKY = 250;
const BULKY_VOLUME = 768;
/**
 * The volume's blocks in a burst, a plan whose clients barely pause. It is so small that the
 * guest's log wraps early, and reuses its blocks from then on.
 */
const BURST_VOLUME = 48;
/** The same for the profile `writes`, whose values are large. */
const WRAPPING_VOLUMES = [128, 192, 256] as const;
/** How long a burst runs before the first fault. The guest's log wraps several times in it. */
const BURST_MS = 2_500;
/** Per mille of plans in which a boot takes longer than the hosts wait for each other. */
const SLOW_BOOT = 100;
/** Per mille of Level 3 plans that hold each output until both machines have produced it. */
const COMPARED = 300;
/**
 * Per mille of Level 3 plans in which diverged machines stop until an operator chooses one. These
 * plans also have more memory bit flips.
 */
const STOPPED = 150;
/** Memory sizes of a Level 3 VM, in 64 KiB pages. The hosts copy and compare that memory. */
const MEMORY_PAGES = [64, 64, 64, 16, 128] as const;
/**
 * Recovery deadline after the last fault, in milliseconds. A pair that flapped may back off for a
 * minute before it resyncs.
 */
const RECOVERY_DEADLINE_MS = 90_000;
const RESOLVES_MAX = 4;
const EPISODES_MIN = 3;
const EPISODES_MAX = 24;
/** Duration of the load in a plan without faults, in milliseconds. */
const CALM = 20_000;
/** Limit of the fault phase in milliseconds. Any remaining faults are dropped. */
const FAULTS_MAX = 30_000;

export function randomPlan(request: RandomRequest): object {
  if (request.profile === "dr") return planDr(request);
  if (request.profile === "native-dr") return planNativeDr(request);
  if (request.profile === "writes") return planWrites(request);
  const { profile, seed } = request;
  if (profile === "native") {
    const everything = planFamilies({ ...request, profile: "everything" }, false);
    return withLastCopyDamage(planNative(request, everything), seed);
  }
  const damagesDisks = PROFILE_TABLE[profile].families.damage !== undefined;
  return damagesDisks ? withLastCopyDamage(planFamilies(request), seed) : planFamilies(request);
}

/**
 * Clients without pauses are expensive to simulate. So the plan has one episode of faults, and the
 * distance between the hosts paces the clients.
 */
function planWrites({ seed, level, loadFor }: RandomRequest): object {
  const draws = planDraws(seed, "writes");
  const load = loadFor("overwrite", { sites: ["a"], keys: "shared" });
  const by = { level, noDisks: true, isQuorumLost: false, flips: "never", isBurst: true } as const;
  return {
    topology: {
      ...drawShape("writes", seed),
      seed,
      level,
      quorum: "one",
      peerLoss: "preferred",
      confirmAfterRestart: false,
      memoryPages: 64,
      bootDelayMs: 0,
      linkDelayMs: draws.between(3, 10),
      // While the active host's machine stalls, a lockstep standby gets ahead of it.
      stallMs: draws.chance(800) ? 60 : 0,
      volumeBlocks: draws.pick(WRAPPING_VOLUMES),
      release: level === 3 ? drawRelease(seed) : "received",
      mismatch: "keep-active",
    },
    workload: {
      name: "overwrite",
      ...load,
      spec: { ...load.spec, ...drawUnpausedLoad(seed), calmMs: 200 },
    },
    steps: drawSteps("writes", seed, by),
    converge: "duplex",
    budget: "inside",
    deadlineMs: RECOVERY_DEADLINE_MS,
    checks: ["linearizability", "durability", "divergence", "one-runner", "invariants"],
  };
}

/** @param canFlip both hosts execute the guest, so they notice a flipped bit */
function planFamilies(
  { profile, seed, level, volumeBlocks, loadFor }: RandomRequest,
  canFlip = true,
): DrawnPlan {
  const shape = drawShape(profile, seed);
  const { quorum, peerLoss, switches } = shape;
  const maySplit = peerLoss === "continue";
  const sites: readonly SiteName[] = switches === "two" ? ["a", "b"] : ["a"];
  const clients = { sites, keys: maySplit ? "disjoint" : "shared" } as const;
  const isQuorumLost = drawQuorumLost(profile, seed, quorum);
  const noDisks = quorum === "none" || shape.confirmAfterRestart || isQuorumLost;
  const memoryPages = level === 3 ? planDraws(seed, "memory").pick(MEMORY_PAGES) : 64;
  // The steps of `calm` and `grey` last too long for a burst.
  const isBurst = profile !== "calm" && profile !== "grey" && drawBurst(seed);
  const isBulky = !isBurst && planDraws(seed, "bulky").chance(BULKY);
  const hasSpareMemory = canFlip && memoryPages === 64 && !isBulky && !isBurst;
  const isStopping =
    level === 3 && hasSpareMemory && !maySplit && !isQuorumLost && drawStopping(seed);
  const flips = !hasSpareMemory ? "never" : isStopping ? "often" : "rarely";
  const drawn = drawSteps(profile, seed, { level, noDisks, isQuorumLost, flips, isBurst });
  const awaited = maySplit ? "split-brain" : isStopping ? "stopped" : null;
  const faults =
    awaited === null ? drawn : withResolveCommands(drawn, awaited, planDraws(seed, "words"));
  const scrubbed = isBurst ? [] : scrubSteps(faults, seed);
  const steps = [...withSectorDamage(faults, seed), ...scrubbed];
  // A plan without steps never cuts off the quorum services.
  const isArmed = quorum !== "none" && (!isQuorumLost || steps.length === 0);
  const name = isBulky ? "bulky" : "short";
  const load = loadFor(name, clients);
  const calmMs = isBurst ? BURST_MS : steps.length === 0 ? CALM : load.spec.calmMs;
  return {
    topology: {
      ...shape,
      seed,
      memoryPages,
      level,
      bootDelayMs: drawBootDelay(seed),
      ...drawFailureTimeout(seed),
      ...(scrubbed.length > 0 && FAST_SCRUB),
      volumeBlocks: isBulky ? BULKY_VOLUME : isBurst ? BURST_VOLUME : volumeBlocks,
      release: level === 3 ? drawRelease(seed) : "received",
      mismatch: isStopping ? "stop" : "keep-active",
    },
    workload: {
      name,
      ...load,
      spec: { ...load.spec, ...drawLoad(seed, load.spec, isBurst), calmMs },
    },
    steps,
    converge: awaited !== null ? "resolved" : isArmed ? "duplex" : "pre-elected",
    budget: awaited !== null ? "outside" : "inside",
    deadlineMs: RECOVERY_DEADLINE_MS,
    checks: maySplit
      ? ["divergence", "invariants"]
      : ["linearizability", "durability", "divergence", "one-runner", "invariants"],
  };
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
 * Some pairs must recover while every quorum service is silently unreachable, so a host that waits
 * for a reply would wait forever. These plans must not destroy a copy, because such a step heals
 * all faults first.
 */
function drawQuorumLost(profile: ProfileName, seed: number, quorum: string): boolean {
  const { quorum: share = 0, links = 0 } = PROFILE_TABLE[profile].families;
  const isDrawn = planDraws(seed, "deserted").chance(QUORUM_LOST);
  return isDrawn && quorum !== "none" && share > 0 && links > 0;
}

/**
 * `noDisks` excludes the families that destroy a copy. A blank disk plus a quorum service awaiting
 * confirmation is a double fault. Without a service, the pair is never redundant enough to lose a
 * copy, so each such step would wait in vain.
 */
function familiesOf(profile: ProfileName, seed: number, noDisks: boolean): readonly Family[] {
  const { families } = PROFILE_TABLE[profile];
  return FAMILIES.filter((family) => {
    const isDrawn = planDraws(seed, `family/${family}`).chance(families[family] ?? 0);
    return (
      isDrawn && !(noDisks && (family === "disks" || family === "disk-lies" || family === "damage"))
    );
  });
}

function drawSteps(
  profile: ProfileName,
  seed: number,
  by: {
    readonly level: RandomRequest["level"];
    readonly noDisks: boolean;
    readonly isQuorumLost: boolean;
    readonly flips: Flips;
    readonly isBurst: boolean;
  },
): readonly DrawnStep[] {
  if (profile === "grey") {
    const { failureTimeout = 0 } = drawFailureTimeout(seed);
    return greySteps(seed, drawBootDelay(seed) + 2 * failureTimeout);
  }
  const { level, noDisks, isQuorumLost, flips } = by;
  const [first, ...others] = familiesOf(profile, seed, noDisks);
  if (first === undefined) return [];
  const episodes = by.isBurst ? 1 : planDraws(seed, "blows").between(EPISODES_MIN, EPISODES_MAX);
  const steps: DrawnStep[] = [];
  let at = planDraws(seed, "begin").between(0, 1_000);
  for (let episode = 0; episode < episodes && at < FAULTS_MAX; episode += 1) {
    const draws = planDraws(seed, `blow ${episode}`);
    const family = draws.pick([first, ...others]);
    const { steps: drawn } = EPISODES[family](planDraws(seed, `blow ${episode}/${family}`));
    const parts =
      level === 3 ? inLockstep(drawn, planDraws(seed, `blow ${episode}/level 3`), flips) : drawn;
    const begin = steps.length === 0 ? null : drawWhen(draws);
    for (const [index, { afterMs, step, when: own }] of parts.entries()) {
      at += afterMs;
      const when = own ?? (index === 0 ? begin : null);
      steps.push({ ...timing(step), atMs: when === null ? at : null, when });
    }
    at += drawPause(draws);
  }
  return (isQuorumLost ? withQuorumLoss(steps, planDraws(seed, "deserted/step")) : steps).map(
    imageOf,
  );
}

/** Inserts the loss of the quorum services after a random step. */
function withQuorumLoss(steps: readonly DrawnStep[], draws: PlanDraws): readonly DrawnStep[] {
  const parts = loseQuorum(draws).steps.map(({ afterMs, step }) => {
    return { ...timing(step), atMs: null, when: { after: "injected", plusMs: afterMs } };
  });
  return steps.toSpliced(draws.between(1, steps.length), 0, ...parts);
}

/**
 * Inserts `resolve` commands at random positions, for plans in which both hosts may become
 * standalone or both may stop. Each command chooses the copy or machine to keep.
 */
function withResolveCommands(
  steps: readonly DrawnStep[],
  after: "split-brain" | "stopped",
  draws: PlanDraws,
): readonly DrawnStep[] {
  if (steps.length === 0) return steps;
  const commands = Array.from({ length: draws.between(0, RESOLVES_MAX) }, () => ({
    operator: "resolve",
    on: draws.pick(["a", "b"]),
    keep: draws.pick(["a", "b"]),
    atMs: null,
    when: { after, plusMs: draws.between(0, 400) },
  }));
  return commands.reduce<readonly DrawnStep[]>(
    (all, command) => all.toSpliced(draws.between(1, all.length), 0, command),
    steps,
  );
}

/** Adds the timing fields that only faults have. */
function timing(step: DrawnStep): DrawnStep {
  return "operator" in step ? step : { intoWriteUs: null, forMs: null, ...step };
}

/** Most faults hit during recovery from the previous one; some hit a settled pair. */
function drawPause(draws: PlanDraws): number {
  const pace = draws.between(0, 9);
  return draws.between(0, pace < 4 ? 60 : pace < 8 ? 900 : 4_000);
}

/** Some faults wait for an event at which the pair is vulnerable. */
function drawWhen(draws: PlanDraws): object | null {
  if (!draws.chance(250)) return null;
  const after = draws.pick(["takeover", "resync", "service", "host-dead", "duplex"]);
  const plusMs = draws.chance(500) ? 0 : draws.between(0, 300);
  return after === "resync"
    ? { after, atPercent: draws.between(0, 90), plusMs }
    : { after, plusMs };
}

/** A stale snapshot dates from the baseline phase or from a later step. */
function imageOf(step: DrawnStep, index: number): DrawnStep {
  if (step["fault"] !== "old-disk") return step;
  if (step["image"] === IMAGE_BEFORE) return { ...step, image: index };
  return { ...step, image: index < 2 ? "calm" : Math.ceil(index / 2) };
}
