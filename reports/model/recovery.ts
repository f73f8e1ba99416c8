/** What one fault cost the clients of one site, in words. */
import type { Recovery, Stages } from "../../harness/record/types.ts";
import { type Fact, unknown } from "./fact.ts";
import { ms } from "./format.ts";

export interface Stage {
  readonly name: keyof Stages;
  readonly text: string;
  readonly ms: number | null;
}

export interface RecoveryView {
  readonly fault: string;
  readonly downtime: Fact;
  /** Empty if no failover took place. */
  readonly stages: readonly Stage[];
  /** All figures, including the two above. */
  readonly facts: readonly Fact[];
}

const STAGE_LABELS = [
  ["detectMs", "detect"],
  ["arbitrateMs", "arbitrate"],
  ["startMs", "start test VM"],
  ["serveMs", "serve"],
] as const;

export function recoveryView(entry: Recovery): RecoveryView {
  const site = entry.site === undefined ? "" : `, clients at ${entry.site}`;
  const gaps = entry.otherGaps.map(({ atMs, gapMs }) => `${ms(gapMs)} at ${ms(atMs)}`);
  const stages = stagesOf(entry.stages);
  return {
    fault: `${entry.fault} of ${entry.target}${site}`,
    downtime: downtime(entry),
    stages,
    facts: [
      downtime(entry),
      ...optional("stages", stages.map(({ text }) => text).join(" + ")),
      { label: "redundancy", value: redundancy(entry) },
      ...optional("other stalls", gaps.join(", ")),
    ],
  };
}

function optional(label: string, value: string): readonly Fact[] {
  return value === "" ? [] : [{ label, value }];
}

function downtime({ interruptionMs, measuredMs, resolutionMs, silentMs }: Recovery): Fact {
  const label = "downtime";
  const silence = silentMs === undefined ? "" : `; no reply in the last ${ms(silentMs)}`;
  if (measuredMs === null) return unknown(label, `no recovery was observed${silence}`);
  const error = `± ${ms(resolutionMs ?? 0)}`;
  if (interruptionMs !== null) return { label, value: ms(measuredMs), detail: error };
  const why = silence || "; the client process ran too late for a precise figure";
  return unknown(label, `measured ${ms(measuredMs)} ${error}${why}`);
}

function stagesOf(stages: Stages): readonly Stage[] {
  if (STAGE_LABELS.every(([name]) => stages[name] === null)) return [];
  return STAGE_LABELS.map(([name, label]) => {
    const span = stages[name];
    return { name, text: `${label} ${span === null ? "not seen" : ms(span)}`, ms: span };
  });
}

function redundancy({ redundantMs }: Recovery): string {
  if (redundantMs === null) return "not restored in this run";
  return redundantMs === 0 ? "never lost" : `restored after ${ms(redundantMs)}`;
}
