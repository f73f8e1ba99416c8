/** Refuses a varied setting that cannot change a run. Its flat curve would read as a result. */

import { isNative } from "../../../harness/guests/guest.ts";
import { guestOf } from "../../../harness/guests/registry.ts";
import { FEATURES } from "../../../harness/guests/support.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import { canonicalJson } from "../../../harness/record/json.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { Plan } from "../plan.ts";
import { withValues } from "./cell-plans.ts";
import type { Cell } from "./grid.ts";
import { REFERENCE, valueAt, type Written } from "./names.ts";

export interface PlannedCell {
  readonly cell: Cell;
  readonly planFor: (seed: number) => Plan;
}

/** What a setting that is stored in every plan needs in order to act. */
interface Need {
  readonly paths: RegExp;
  /** Completes "it needs ...". */
  readonly what: string;
  /** The settings that decide whether it is met. */
  readonly dependsOn?: readonly string[];
  readonly isMet: (plan: Plan, written: Written) => boolean;
}

/** Enough for the seed's own choices, such as `preferred: any`, to differ from a fixed value. */
const SEEDS = [1, 2, 3, 4, 5, 6, 7, 8];

const hasClients = ({ workload }: Plan): boolean => workload.spec.kind === "reference";

const NEEDS: readonly Need[] = [
  {
    paths: /^topology\.(release|mismatch)$/,
    what: "Level 3",
    dependsOn: ["level", "vms"],
    isMet: ({ topology, steps }) =>
      FEATURES.level3.isUsedBy(topology) ||
      steps.some((step) => "level" in step && step.level === 3),
  },
  { paths: /^topology\.stallMs$/, what: "bed sim", isMet: ({ bed }) => isSimulated(bed) },
  {
    paths: /^topology\.memoryPages$/,
    what: "a WebAssembly guest",
    dependsOn: ["guest"],
    isMet: ({ topology }) => !isNative(guestOf(topology)),
  },
  {
    paths: /^topology\.peerLoss$/,
    what: "`quorum: none`",
    dependsOn: ["quorum"],
    isMet: ({ topology }) => topology.quorum === "none",
  },
  {
    paths: /^topology\.confirmAfterRestart$/,
    what: "a quorum service",
    dependsOn: ["quorum"],
    isMet: ({ topology }) => topology.quorum !== "none",
  },
  {
    paths: /^topology\.routeFactor$/,
    what: "a `distance` or `quorumDistance`",
    isMet: (_plan, written) =>
      ["distance", "quorumDistance"].some(
        (field) => valueAt(written, ["topology", field]) !== undefined,
      ),
  },
  {
    paths: /^clients\.(count|thinkMs)$/,
    what: "a workload with clients; this one has only `rate`",
    dependsOn: ["workload"],
    isMet: hasClients,
  },
  {
    paths: /^clients\.thinkMs$/,
    what: "clients without a `rate`",
    isMet: ({ workload }) => workload.spec.rate === undefined,
  },
  {
    paths: /^clients\.keys$/,
    what: "clients at both sites",
    dependsOn: ["sites"],
    isMet: ({ workload }) => workload.spec.sites.length > 1,
  },
  {
    paths: /\.resyncKBps$/,
    what: "a host that returns, as after restart-host",
    dependsOn: ["fault"],
    isMet: ({ steps }) =>
      steps.some((step) => !("fault" in step) || step.fault !== "kill-host" || step.forMs !== null),
  },
];

/** A setting may be idle in some cells, as `release` is at Level 2. @throws UsageError */
export function requireEffects(
  scenario: string,
  written: Written,
  cells: readonly PlannedCell[],
): void {
  const [first] = cells;
  const planned = cells.map(({ cell, planFor }) => ({
    plan: planFor(1),
    fields: withValues(written, cell),
  }));
  const fields = first?.cell.map(({ keys }) => String(keys.at(-1))) ?? [];
  for (const [index, { keys, shown }] of first?.cell.entries() ?? []) {
    const refusal = `vary: ${shown.name} has no effect on ${scenario}`;
    for (const { paths, what, dependsOn = [], isMet } of NEEDS) {
      // The command that replays one cell of a larger experiment must stay valid.
      const isPartOfMore = cells.length === 1 && dependsOn.some((field) => fields.includes(field));
      if (!paths.test(keys.join(".")) || isPartOfMore) continue;
      if (planned.some(({ plan, fields }) => isMet(plan, fields))) continue;
      throw new UsageError(`${refusal}: it needs ${what}`, REFERENCE);
    }
    if (!changesPlans(cells, index))
      throw new UsageError(`${refusal}: all of its values give the same runs`, REFERENCE);
  }
}

/** Compares the cells that differ only in the setting at `index`. A single value is an override. */
function changesPlans(cells: readonly PlannedCell[], index: number): boolean {
  const firsts = new Map<string, PlannedCell>();
  for (const planned of cells) {
    const others = canonicalJson(planned.cell.toSpliced(index, 1));
    const first = firsts.get(others);
    if (first === undefined) firsts.set(others, planned);
    else if (SEEDS.some((seed) => contentOf(first, seed) !== contentOf(planned, seed))) return true;
  }
  return firsts.size === cells.length;
}

function contentOf({ planFor }: PlannedCell, seed: number): string {
  return canonicalJson({ ...planFor(seed), scenario: null, vary: null, stepsDigest: null });
}
