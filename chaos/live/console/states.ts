/** Badges in the report's colours. */
import type { State } from "../../../reports/console/view.ts";

export const good = (label: string): State => ({ label, colour: "var(--green)" });
export const degraded = (label: string): State => ({ label, colour: "var(--amber)" });
export const bad = (label: string): State => ({ label, colour: "var(--red)" });
export const busy = (label: string): State => ({ label, colour: "var(--blue)" });
export const neutral = (label: string): State => ({ label, colour: "var(--grey)" });
