/** Selects the alerts for a log, so that one which comes and goes is written once. */
import type { Micros } from "../../../../harness/record/types.ts";
import type { ClusterAlert } from "../control/control.ts";

/** An alert is news again once it has been absent for this long. */
const FORGET_AFTER_US = 300_000_000;

/** Another host or link makes a lasting alert a new one. Another time, count or reply does not. */
function subjectOf({ code, details, isPast }: ClusterAlert): string {
  if (isPast === true || code === "no-writes") return code;
  return `${code} ${details.join().replaceAll(/\b\d[\d.,]*/g, "")}`;
}

export class AlertNews {
  readonly #seenAt = new Map<string, Micros>();
  #raised: readonly string[] = [];

  /** Takes all present alerts, and returns the new ones. */
  take(alerts: readonly ClusterAlert[], now: Micros): readonly ClusterAlert[] {
    for (const [subject, at] of this.#seenAt)
      if (now - at > FORGET_AFTER_US) this.#seenAt.delete(subject);
    const news = alerts.filter(
      (alert) => !this.#raised.includes(alert.code) && !this.#seenAt.has(subjectOf(alert)),
    );
    for (const alert of alerts) this.#seenAt.set(subjectOf(alert), now);
    this.#raised = alerts.map(({ code }) => code);
    return news;
  }
}
