/**
 * Splits a downtime into the stages of a failover, such as detection, arbitration and guest boot,
 * and gives each its name in reports.
 */
import { MEMBER_STAGE } from "../../harness/record/downtime.ts";
import type { Recovery, Stages } from "../../harness/record/types.ts";
import { formatMs, labelOfKey } from "./format.ts";
import { sum } from "./lists.ts";

const LABELS: Readonly<Record<string, string>> & Readonly<Record<keyof Stages, string>> = {
  detectMs: "detect",
  arbitrateMs: "arbitrate",
  startMs: "guest boot",
  loadMs: "open disk",
  mountMs: "mount",
  osBootMs: "operating system boot",
  recoverMs: "application recovery",
  serveMs: "serve",
};

/** Where requests went through an application, the guest is only one of its services. */
const AROUND_SERVICE: Readonly<Record<string, string>> = {
  recoverMs: "service's recovery",
  serveMs: "application's wait",
};

/** The part of a downtime that no stage accounts for. */
export const UNEXPLAINED = "unexplained";
/** A smaller remainder is rounding. */
const UNEXPLAINED_MIN_MS = 1;

export interface Stage {
  readonly key: string;
  readonly text: string;
  readonly ms: number | null;
}

export function stageLabel(key: string): string {
  return Object.hasOwn(LABELS, key) ? String(LABELS[key]) : labelOfKey(key);
}

/** The built-in stages, then any that the tested system adds, and `serve` last. */
export function stageKeys(all: readonly object[]): readonly string[] {
  const keys = new Set([...Object.keys(LABELS), ...all.flatMap((stages) => Object.keys(stages))]);
  // The boot of an unmodified program or VM image is shown as its parts.
  const parts = ["loadMs", "mountMs", "osBootMs", "recoverMs"];
  const absent = parts.filter((key) => !all.some((stages) => key in stages));
  const hidden = ["serveMs", ...absent, ...(absent.length < parts.length ? ["startMs"] : [])];
  return [
    ...[...keys].filter((key) => !hidden.includes(key) && !key.startsWith(MEMBER_STAGE)),
    "serveMs",
  ];
}

export function stageMs({ stages }: Pick<Recovery, "stages">, key: string): number | null {
  return new Map<string, number | null>(Object.entries(stages)).get(key) ?? null;
}

/** The members that a takeover waited for, each with the wait that it added. */
function membersIn(stages: Stages): string {
  const ready = Object.keys(stages)
    .filter((key) => key.startsWith(MEMBER_STAGE))
    .map((key) => ({
      name: key.slice(MEMBER_STAGE.length),
      atMs: Number(stageMs({ stages }, key)),
    }))
    .sort((left, right) => left.atMs - right.atMs);
  const waits = ready.map(
    ({ name, atMs }, index) => `${name} ${formatMs(atMs - (ready[index - 1]?.atMs ?? 0))}`,
  );
  return waits.length === 0 ? "" : ` (${waits.join(", then ")})`;
}

/** They add up to the downtime. Empty if no failover took place. */
export function stagesOf(
  entry: Pick<Recovery, "stages" | "measuredMs" | "applicationWaitMs" | "pairMs">,
): readonly Stage[] {
  const stages = stageKeys([entry.stages]).map((key): Stage => {
    const span = stageMs(entry, key);
    const usual = (entry.applicationWaitMs !== undefined && AROUND_SERVICE[key]) || stageLabel(key);
    // Under the emulator, the last reply may come seconds before the fault.
    const label =
      key === "detectMs" && entry.pairMs !== undefined ? "last reply to detection" : usual;
    const members = key === "recoverMs" ? membersIn(entry.stages) : "";
    return {
      key,
      text: `${label} ${span === null ? "not seen" : formatMs(span)}${members}`,
      ms: span,
    };
  });
  if (stages.every((stage) => stage.ms === null)) return [];
  const rest = (entry.measuredMs ?? 0) - sum(stages.map((stage) => stage.ms));
  if (rest < UNEXPLAINED_MIN_MS) return stages;
  return [...stages, { key: UNEXPLAINED, text: `${UNEXPLAINED} ${formatMs(rest)}`, ms: rest }];
}
