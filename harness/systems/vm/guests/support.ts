/**
 * What a guest can be combined with. Each guest declares once what it cannot do, with the reason
 * and the nearest thing that works. Refusals, `faultline list` and the manual's table read that.
 */
import type { BedName } from "../../../record/beds.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";
import { HarnessError } from "../../../support/errors.ts";

const GUEST_BEDS = ["local", "sim", "compose", "ssh"] as const satisfies readonly BedName[];

type Asked = Pick<ClusterSpec, "system" | "level" | "dr" | "vms" | "options">;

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
} as const satisfies Record<string, Feature>;

export type FeatureName = keyof typeof FEATURES;
export const FEATURE_NAMES = Object.keys(FEATURES) as readonly FeatureName[];

export interface Refusal {
  readonly why: string;
  /** A sentence that names the nearest thing that works. */
  readonly instead: string;
}

export type Refusals = { readonly [Name in FeatureName | BedName]?: Refusal | undefined };

export interface Support {
  /** The test beds that it runs in. */
  readonly beds: readonly BedName[];
  readonly refusals: Refusals;
}

/** The guest supports every feature and bed that is not among the refusals. */
export function supportExcept(refusals: Refusals): Support {
  return { beds: GUEST_BEDS.filter((bed) => refusals[bed] === undefined), refusals };
}

export function levelsOf({ refusals }: Support): readonly number[] {
  const below = refusals.level1 === undefined ? [1] : [];
  const above = refusals.level3 === undefined ? [3] : [];
  return [...below, 2, ...above];
}

/** @throws HarnessError BAD_SCENARIO for the first feature of the cluster that the guest refuses */
export function requireFeatures(guest: Support & { readonly name: string }, spec: Asked): void {
  for (const name of FEATURE_NAMES) {
    const refusal = guest.refusals[name];
    if (refusal === undefined || !FEATURES[name].isUsedBy(spec)) continue;
    const message = `the guest ${guest.name} cannot run ${FEATURES[name].phrase}: ${refusal.why}`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: refusal.instead });
  }
}
