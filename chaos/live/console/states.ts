/** Badges in the report's colours. */

import type { State } from "../../../reports/console/view.ts";
import type { ClusterStatus } from "../control/control.ts";

export const good = (label: string): State => ({ label, colour: "var(--green)" });
export const degraded = (label: string): State => ({ label, colour: "var(--amber)" });
export const bad = (label: string): State => ({ label, colour: "var(--red)" });
export const busy = (label: string): State => ({ label, colour: "var(--blue)" });
export const neutral = (label: string): State => ({ label, colour: "var(--grey)" });

/** Null for a process that runs. */
export function outageOf(
  name: string,
  alive: boolean,
  { paused = [] }: ClusterStatus,
): State | null {
  if (!alive) return bad("down");
  return paused.includes(name) ? bad("paused") : null;
}
