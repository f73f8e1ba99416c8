/** Interruptions as rows: the span, how fine it is, and where its time went. */
import type { Recovery, Stages } from "../../../harness/record/types.ts";
import { spanOf } from "../../../reports/model/figures.ts";
import { type Bound, figure, type Row } from "./row.ts";

const STAGES: Readonly<Record<keyof Stages, string>> = {
  detectMs: "detect",
  arbitrateMs: "arbitrate",
  startMs: "guest boot",
  loadMs: "guest boot: open disk",
  mountMs: "guest boot: mount",
  osBootMs: "guest boot: operating system",
  recoverMs: "guest boot: application recovery",
  serveMs: "serve",
};

/** The interruption, and where its time went. */
export function interruptionRows(
  what: string,
  recovery: readonly Recovery[],
  bounds: readonly Bound[],
): readonly Row[] {
  const note = resolutionOf(recovery);
  return [
    figure(`downtime, ${what}`, recovery.map(spanOf), { unit: "ms", bounds, note }),
    ...Object.entries(STAGES).flatMap(([stage, name]) => {
      const spans = recovery.flatMap(({ stages }) => stages[stage as keyof Stages] ?? []);
      return spans.length === 0 ? [] : [figure(`… stage ${name}`, spans, { unit: "ms" })];
    }),
  ];
}

/** How fine the spans are, and how those count that are not known. */
export function resolutionOf(recovery: readonly Recovery[]): string {
  const found = recovery.flatMap(({ resolutionMs }) => resolutionMs ?? []);
  const worst = Math.max(0, ...found);
  const unknown = recovery.filter(({ interruptionMs }) => interruptionMs === null);
  const endless = unknown.filter((entry) => spanOf(entry) === Number.POSITIVE_INFINITY).length;
  const coarse = unknown.length - endless;
  return [
    `worst resolution ${worst.toFixed(1)} ms`,
    ...(coarse === 0 ? [] : [`${coarse} coarser than 25 ms`]),
    ...(endless === 0 ? [] : [`${endless} never recovered`]),
  ].join("; ");
}
