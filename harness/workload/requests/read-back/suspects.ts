/**
 * Reads a few writes beside the load, to name a suspect right after the failover that caused it. A
 * suspect is provisional, since a queue may still deliver. Nothing here enters the history.
 */
import { promisedOf } from "../../../check/requests/allowances.ts";
import { isServed, meets } from "../../../check/requests/answers.ts";
import { fateOf, isDoubled, isMiss, type Reading } from "../../../check/requests/readings.ts";
import { describeParts } from "../../../check/requests/wording.ts";
import type { Progress } from "../proof/first-write.ts";
import { isTracing, statesInvariant } from "../proof/proof.ts";
import { Inquiry, NO_WRITE } from "../sending/inquiry.ts";
import type { Reader } from "../sending/reader.ts";
import { Readings } from "../sending/readings.ts";
import type { Write } from "../sending/write.ts";
import type { Writer } from "../sending/writer.ts";

/** Of the last acknowledged writes before an outage, and of the first without an acknowledgement. */
const CANDIDATES = 10;
/** A write must be wrong in two readings that are this far apart. */
const CONFIRM_MS = 1_000;
/** The pause after a request is this multiple of its duration, so that the watch adds little load. */
const PAUSE_FACTOR = 3;

export class Suspects {
  readonly #reader: Reader;
  readonly #writer: Pick<Writer, "acknowledged" | "open">;
  readonly #onProgress: Progress;
  readonly #inquiries: readonly Inquiry[];
  /** Invariants that the load alone has broken. */
  readonly #restless = new Set<Inquiry>();
  #state: "warm-up" | "baseline" | "faults" | "done" = "warm-up";
  #dueMs = 0;
  #isBusy = false;
  /** How many writes had been acknowledged at the first failure since the last reading. */
  #outageAt: number | undefined;
  #lastOpenId = 0;

  constructor(reader: Reader, writer: Pick<Writer, "acknowledged" | "open">, onProgress: Progress) {
    this.#reader = reader;
    this.#writer = writer;
    this.#onProgress = onProgress;
    // A count of every table would hold up the load.
    const reads = reader.application.file.reads.filter(({ by }) => by !== "rows");
    this.#inquiries = reads.map((read) => new Inquiry(reader, read));
  }

  phase(name: "calm" | "fault"): void {
    if (this.#state !== "done") this.#state = name === "calm" ? "baseline" : "faults";
  }

  stop(): void {
    this.#state = "done";
  }

  onFailed(): void {
    if (this.#state === "faults") this.#outageAt ??= this.#writer.acknowledged.length;
  }

  onAcknowledged(): void {
    const isDue =
      this.#state === "baseline" ? this.#reader.now() >= this.#dueMs : this.#outageAt !== undefined;
    if (this.#isBusy || !isDue || this.#state === "done") return;
    this.#isBusy = true;
    void (this.#state === "baseline" ? this.#readBaseline() : this.#readAfterOutage()).finally(
      () => {
        this.#isBusy = false;
      },
    );
  }

  async #ask(inquiry: Inquiry, writes: readonly Write[]): Promise<void> {
    const reader = this.#reader;
    for (const some of inquiry.read.by === "listing" ? [writes] : writes.map((it) => [it])) {
      const began = reader.now();
      if (this.#state === "done") return;
      await inquiry.ask(some);
      await reader.pause(PAUSE_FACTOR * (reader.now() - began));
    }
  }

  async #readBaseline(): Promise<void> {
    this.#dueMs = this.#reader.now() + CONFIRM_MS;
    for (const inquiry of this.#inquiries.filter(statesInvariant)) {
      await this.#ask(inquiry, [NO_WRITE]);
      if (this.#state !== "baseline") return;
      if (!inquiry.answersFor([NO_WRITE]).every(meets)) this.#restless.add(inquiry);
    }
  }

  async #readAfterOutage(): Promise<void> {
    const { acknowledged, open } = this.#writer;
    const end = this.#outageAt ?? 0;
    const fresh = open.filter(({ id }) => id > this.#lastOpenId);
    this.#outageAt = undefined;
    this.#lastOpenId = open.at(-1)?.id ?? this.#lastOpenId;
    const retried = acknowledged
      .slice(end)
      .filter(({ log = [] }) => log.some(({ failure }) => failure));
    const candidates = [fresh, acknowledged.slice(Math.max(0, end - CANDIDATES), end), retried];
    const first = await this.#findings(candidates.flatMap((some) => some.slice(0, CANDIDATES)));
    if (first.size === 0) return;
    await this.#reader.pause(CONFIRM_MS);
    const second = await this.#findings([...first.keys()].filter((write) => write !== NO_WRITE));
    const [, finding] = [...second].find(([write, text]) => first.get(write) === text) ?? [];
    if (finding === undefined || this.#state === "done") return;
    this.stop();
    this.#onProgress(`suspect: ${finding}`);
  }

  async #findings(writes: readonly Write[]): Promise<ReadonlyMap<Write, string>> {
    const findings = new Map<Write, string>();
    const tracing = this.#inquiries.filter(isTracing);
    const oldest = this.#reader.application.provenWrites.slice(0, 1);
    for (const inquiry of tracing)
      await this.#ask(inquiry, inquiry.askable([...oldest, ...writes]));
    const readings = new Readings(tracing);
    // If the oldest write has changed, slow work may be changing all.
    const hasChanged = oldest.some((it) => readings.of(it).some(({ damage }) => damage.length > 0));
    for (const write of hasChanged ? [] : writes) {
      const finding = describe(readings.of(write), write);
      if (finding !== undefined) findings.set(write, `write ${write.id} ${finding}`);
    }
    for (const inquiry of this.#inquiries.filter(
      (it) => statesInvariant(it) && !this.#restless.has(it),
    )) {
      await this.#ask(inquiry, [NO_WRITE]);
      const answer = inquiry.answers.get(NO_WRITE.id);
      const found =
        answer?.found?.flatMap(({ value, isBroken }) => (isBroken ? `${value}` : [])) ?? [];
      if (answer !== undefined && isServed(answer) && !meets(answer))
        findings.set(
          NO_WRITE,
          `the invariant of ${inquiry.read.name} does not hold${found.length > 0 ? ` (found ${found.join(", ")})` : ""}`,
        );
    }
    return findings;
  }
}

/** Undefined for a write that may be right. */
function describe(readings: readonly Reading[], { progress }: Write): string | undefined {
  const surplus = readings.find((it) => isDoubled(it) && !it.read.allows?.duplicates);
  if (surplus !== undefined) return `is in "${surplus.read.name}" more than once`;
  const whole = readings[0]?.comparison.whole ?? { acknowledged: 1, sent: 1 };
  const fate = fateOf(readings, progress ?? whole, whole.sent);
  if (!promisedOf(readings, 0).some(isMiss)) return undefined;
  if (fate === "lost") return "was acknowledged, and is missing";
  return fate === "half-done" ? `is ${describeParts(readings)}` : undefined;
}
