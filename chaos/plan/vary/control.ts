/**
 * Makes the control of a curve: the cell in which a fault has the strength 0. Its step keeps its
 * times, so that the same period is measured, and injects nothing.
 */
import { isFields } from "../../../harness/record/parse.ts";
import type { Cell } from "./grid.ts";
import type { Written } from "./names.ts";

/** A fault does nothing once all of these fields are 0 or absent. */
const STRENGTHS: ReadonlyMap<unknown, readonly string[]> = new Map([
  ["delay-link", ["latencyMs", "jitterMs", "rateKBps", "lossPercent"]],
  ["flap-link", ["downMs"]],
  ["break-disk", ["slowMs"]],
  ["jump-clock", ["byMs"]],
  ["drift-clock", ["percent"]],
]);
const KEPT = ["atMs", "when", "forMs", "on", "vm", "budget"];

const isZero = (value: unknown = 0): boolean => Number.parseFloat(String(value)) === 0;

/** @param written the scenario with the cell's values */
export function withControls(written: Written, cell: Cell): Written {
  const { steps } = written;
  if (!Array.isArray(steps)) return written;
  const variedIn = (index: number): readonly unknown[] =>
    cell.flatMap(({ keys: [section, step, field] }) =>
      section === "steps" && step === index ? [field] : [],
    );
  return {
    ...written,
    steps: steps.map((step: unknown, index) =>
      isFields(step) ? controlled(step, variedIn(index)) : step,
    ),
  };
}

function controlled(given: Written, varied: readonly unknown[]): Written {
  const strengths = STRENGTHS.get(given["fault"]) ?? [];
  if (!strengths.some((field) => varied.includes(field))) return given;
  if (given["fault"] === "break-disk" && given["how"] !== "slow") return given;
  // Jitter varies the latency, so it goes with it.
  const hasNoLatency = varied.includes("latencyMs") && isZero(given["latencyMs"]);
  const step: Written =
    hasNoLatency && !varied.includes("jitterMs") ? { ...given, jitterMs: 0 } : given;
  if (!strengths.every((field) => isZero(step[field]))) return step;
  const kept = Object.entries(step).filter(([field]) => KEPT.includes(field));
  return { ...Object.fromEntries(kept), fault: "delay-link", control: true };
}
