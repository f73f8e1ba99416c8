/** Converts between gate flags and the gates of a plan. */
import { GATE_NAMES, type Gates } from "../../../harness/record/types.ts";
import type { Plan } from "../../plan/plan.ts";

const FLAGS = {
  maxDowntimeMs: { option: "maxDowntime", flag: "--max-downtime", unit: "ms" },
  maxRedundancyMs: { option: "maxRedundancy", flag: "--max-redundancy", unit: "ms" },
  minAvailability: { option: "minAvailability", flag: "--min-availability", unit: "" },
  maxWriteLatencyMs: { option: "maxWriteLatency", flag: "--max-write-latency", unit: "ms" },
  maxLostWrites: { option: "maxLostWrites", flag: "--max-lost-writes", unit: "" },
  maxRpoMs: { option: "maxRpo", flag: "--max-rpo", unit: "ms" },
} as const;

export type GateOptions = {
  readonly [Option in (typeof FLAGS)[keyof Gates]["option"]]?: number | undefined;
};

export function gatesFrom(options: GateOptions): Gates {
  return Object.fromEntries(
    GATE_NAMES.flatMap((gate) => {
      const limit = options[FLAGS[gate].option];
      return limit === undefined ? [] : [[gate, limit]];
    }),
  );
}

export function gateArguments(gates: Gates = {}): readonly string[] {
  return GATE_NAMES.flatMap((gate) => {
    const { flag, unit } = FLAGS[gate];
    return gates[gate] === undefined ? [] : [flag, `${gates[gate]}${unit}`];
  });
}

/** A flag overrides the same gate of a stored plan. */
export function withGates(plan: Plan, gates: Gates = {}): Plan {
  return Object.keys(gates).length === 0 ? plan : { ...plan, gates: { ...plan.gates, ...gates } };
}
