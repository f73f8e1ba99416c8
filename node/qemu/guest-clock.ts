/**
 * Follows the wall clock of a checkpointed VM, which stops whenever the VM does. A compose guest is
 * told the host's time when it has fallen behind, steps its clock forward, and reports the result
 * (harness/guests/compose/scripts/vm/clock.sh). Times are milliseconds since 1970.
 *
 * Under KVM the clock may run through a pause. The lag is then an upper bound, which each report corrects.
 */

/** A smaller step is not worth the emulator's time. It is also the least pause between two. */
const STEP_MIN_MS = 250;

export class GuestClock {
  /** What it showed at the guest's last stop. Null until the first. */
  #shownMs: number | null;
  #report: { readonly shownMs: number; readonly atMs: number } | null = null;
  #toldAtMs = Number.NEGATIVE_INFINITY;

  constructor(savedMs: number | null) {
    this.#shownMs = savedMs;
  }

  /** The guest has read its clock. */
  take(shownMs: number, atMs: number): void {
    this.#report = { shownMs, atMs };
  }

  /** Returns what it shows now. Without a report, it was right at the end of the boot. */
  stopAfter(resumedAtMs: number, stoppedAtMs: number): number {
    const report = this.#report;
    this.#report = null;
    if (report !== null)
      this.#shownMs =
        report.shownMs + Math.max(0, stoppedAtMs - Math.max(report.atMs, resumedAtMs));
    else this.#shownMs = (this.#shownMs ?? resumedAtMs) + stoppedAtMs - resumedAtMs;
    return this.#shownMs;
  }

  /** Whether to tell a stopped guest the time. The caller then must. */
  claimStep(nowMs: number): boolean {
    const isFirst = !Number.isFinite(this.#toldAtMs);
    const isBehind = this.#shownMs !== null && nowMs - this.#shownMs >= STEP_MIN_MS;
    const isDue = isFirst || (isBehind && nowMs - this.#toldAtMs >= STEP_MIN_MS);
    if (isDue) this.#toldAtMs = nowMs;
    return isDue;
  }
}
