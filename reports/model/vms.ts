/** What a report adds for a run with several VMs. */

import { worstVerdict } from "../../harness/check/verdict.ts";
import type { Recovery, VerdictDocument } from "../../harness/record/types.ts";
import type { Fact } from "./fact.ts";
import { longestOf } from "./figures.ts";
import { counted, formatMs, whole } from "./format.ts";

/** One line for each VM. Empty if the run had only one. */
export function vmFacts({ vms = [], recovery }: VerdictDocument): readonly Fact[] {
  return vms.map(({ vm, level, verdict, lost, divergence: { peakBlocks } }) => {
    const downtime = longestOf(recovery.filter((entry) => entry.vm === vm))?.interruptionMs ?? null;
    const parts = [
      verdict,
      level === null ? "started unprotected" : `level ${level}`,
      `downtime ${downtime === null ? "unknown" : formatMs(downtime)}`,
      ...(peakBlocks === undefined ? [] : [`diverged ${counted(peakBlocks, "block")}`]),
      ...(lost.acknowledged > 0 ? [`${whole(lost.acknowledged)} lost`] : []),
    ];
    return { label: vm, value: parts.join(", "), tone: verdict === "pass" ? undefined : verdict };
  });
}

/** For each fault and site, the VM with the longest downtime. */
export function slowestRecoveries({ vms, recovery }: VerdictDocument): readonly Recovery[] {
  if (vms === undefined) return recovery;
  const byVm = vms.map(({ vm }) => recovery.filter((entry) => entry.vm === vm));
  const length = Math.max(0, ...byVm.map((entries) => entries.length));
  return Array.from(
    { length },
    (_, index) => longestOf(byVm.flatMap((entries) => entries[index] ?? [])) ?? [],
  ).flat();
}

/** The VM that charts show: one that did not pass, or else the one that was down longest. */
export function worstVm({ vms = [], recovery }: VerdictDocument): string | undefined {
  const worst = worstVerdict(vms.map(({ verdict }) => verdict));
  const troubled = vms.find(({ verdict }) => verdict === worst && verdict !== "pass");
  return (troubled ?? longestOf(recovery) ?? vms[0])?.vm;
}
