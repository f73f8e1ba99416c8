/** The web console's state badges: a label with one of the HTML report's colours. */

import type { State } from "../../../../reports/console/view.ts";
import type { ClusterStatus } from "../control/control.ts";
import { outageOf } from "../status.ts";

export const good = (label: string): State => ({ label, colour: "var(--green)" });
export const degraded = (label: string): State => ({ label, colour: "var(--amber)" });
export const bad = (label: string): State => ({ label, colour: "var(--red)" });
export const busy = (label: string): State => ({ label, colour: "var(--blue)" });
export const neutral = (label: string): State => ({ label, colour: "var(--grey)" });

/** Null for a process that runs. */
export function outageBadge(name: string, alive: boolean, status: ClusterStatus): State | null {
  const outage = outageOf(name, alive, status);
  return outage === null ? null : bad(outage);
}
