/**
 * What a guest can be combined with. Each guest declares once what it cannot do, with the reason
 * and the nearest thing that works. Refusals, `faultline list` and the manual's table read that.
 */
import type { BedName } from "../record/beds.ts";
import type { ClusterSpec } from "../rig/rig.ts";
import { HarnessError } from "../support/errors.ts";

const GUEST_BEDS = ["local", "sim", "compose", "ssh"] as const satisfies readonly BedName[];

type Asked = Pick<ClusterSpec, "system" | "level" | "dr" | "vms" | "options"> &
  Partial<Pick<ClusterSpec, "release" | "mismatch">>;

interface Feature {
  readonly label: string;
  /** Completes "cannot run ...". */
  readonly phrase: string;
  isUsedBy(spec: Asked): boolean;
}

/** What a cluster can ask for beyond one VM at Level 2, which every guest supports. */
export const FEATURES = {
  level1: { label: "Level 1", phrase: "at Level 1", isUsedBy: ({ system }) => system === "pool" },
  level3: {
    label: "Level 3",
    phrase: "at Level 3",
    isUsedBy: ({ level, vms = [] }) => level === 3 || vms.some((vm) => vm.level === 3),
  },
  dr: {
    label: "recovery site",
    phrase: "with a recovery site",
    isUsedBy: ({ dr }) => dr !== undefined,
  },
  vms: {
    label: "several VMs",
    phrase: "in several VMs",
    isUsedBy: ({ vms, options }) =>
      [vms, options?.["vms"]].some((list) => Array.isArray(list) && list.length > 1),
  },
  comparedRelease: {
    label: "release: compared",
    phrase: "with release: compared",
    isUsedBy: ({ release }) => release === "compared",
  },
  stopOnMismatch: {
    label: "mismatch: stop",
    phrase: "with mismatch: stop",
    isUsedBy: ({ mismatch }) => mismatch === "stop",
  },
} as const satisfies Record<string, Feature>;

export type FeatureName = keyof typeof FEATURES;
export const FEATURE_NAMES = Object.keys(FEATURES) as readonly FeatureName[];

export interface Refusal {
  readonly why: string;
  /** A sentence that names the nearest thing that works. */
  readonly instead: string;
}

export type Refusals = { readonly [Name in FeatureName | BedName]?: Refusal | undefined };

/** Faults and operator commands by name, each with the reason. */
type RefusedSteps = Readonly<Record<string, string>>;

/** Everything that a guest cannot do. */
export interface Exceptions extends Refusals {
  readonly steps?: RefusedSteps;
  /** Replaces these members in a cluster that starts at Level 3. */
  readonly atLevel3?: Omit<Exceptions, "atLevel3">;
}

export interface Support {
  /** The test beds that it runs in. */
  readonly beds: readonly BedName[];
  readonly refusals: Refusals;
  readonly refusedSteps: RefusedSteps;
  /** Set if it differs in a cluster that starts at Level 3. */
  readonly atLevel3?: Support;
}

/** The guest supports every feature, bed and step that is not among the exceptions. */
export function supportExcept({ steps = {}, atLevel3, ...refusals }: Exceptions): Support {
  return {
    beds: GUEST_BEDS.filter((bed) => refusals[bed] === undefined),
    refusals,
    refusedSteps: steps,
    ...(atLevel3 && { atLevel3: supportExcept({ ...refusals, steps, ...atLevel3 }) }),
  };
}

export function levelsOf({ refusals }: Support): readonly number[] {
  const below = refusals.level1 === undefined ? [1] : [];
  const above = refusals.level3 === undefined ? [3] : [];
  return [...below, 2, ...above];
}

/** @throws HarnessError BAD_SCENARIO for the first feature of the cluster that the guest refuses */
export function requireFeatures(guest: Support & { readonly name: string }, spec: Asked): void {
  const atLevel3 = FEATURES.level3.isUsedBy(spec) ? guest.atLevel3 : undefined;
  for (const name of FEATURE_NAMES) {
    const refusal = (atLevel3 ?? guest).refusals[name];
    if (refusal === undefined || !FEATURES[name].isUsedBy(spec)) continue;
    const level = guest.refusals[name] === undefined ? "at Level 3 " : "";
    const message = `the guest ${guest.name} cannot run ${level}${FEATURES[name].phrase}: ${refusal.why}`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: refusal.instead });
  }
}
