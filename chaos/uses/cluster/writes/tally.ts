/**
 * What the read-backs of one incident have found. A suspect is a write that is missing, half done
 * or unread. It may still settle, since a queue can deliver it late.
 */
import type { WriteFigures } from "../../../../harness/record/incidents.ts";
import type { Write } from "../../../../harness/workload/requests/sending/write.ts";
import type { Findings, Outcome } from "./survey.ts";

const LISTED_MAX = 20;

export class Tally {
  /** The start of its incident. */
  readonly incident: string;
  /** The cluster has been disturbed since the last reading of all writes. */
  isDue = true;
  /** A write that is older than those that were read may be lost too. */
  isLowerBound = false;
  /** The end of the wait for the suspects. Undefined if the next reading starts it. */
  waitsUntilMs: number | undefined;
  readonly suspects = new Map<Write, Outcome>();
  readonly #seen = new WeakSet<Write>();
  readonly #lostIds: number[] = [];
  readonly #counts = { acknowledged: 0, interrupted: 0, lost: 0, halfDone: 0 };
  /** Why some write stays unchecked. */
  #why: string | undefined;
  #hasUnreadOpenWrite = false;
  #last: Omit<Findings, "outcomes"> = { reads: [], unchecked: [], showsHalfDone: false };

  constructor(incident: string) {
    this.incident = incident;
  }

  /** Takes the outcomes of these writes, and returns those that are intact. */
  take(writes: readonly Write[], { outcomes, ...last }: Findings): readonly Write[] {
    this.#last = last;
    for (const write of writes) {
      const outcome = outcomes.get(write);
      if (outcome === undefined || outcome.kind === "intact") this.suspects.delete(write);
      else this.suspects.set(write, outcome);
      if (outcome === undefined || this.#seen.has(write)) continue;
      this.#seen.add(write);
      this.#counts[write.isOpen === true ? "interrupted" : "acknowledged"] += 1;
    }
    return writes.filter((write) => !this.suspects.has(write));
  }

  /** Some writes will not be read for this incident. */
  giveUp(why: string): void {
    this.#why ??= why;
  }

  /** Ends the wait for the unread writes, and returns them for the next incident. */
  releaseUnread(): readonly Write[] {
    const unread: Write[] = [];
    for (const [write, outcome] of this.suspects) {
      if (outcome.kind !== "unread") continue;
      if (write.isOpen === true) this.#hasUnreadOpenWrite = true;
      else this.giveUp(outcome.why);
      this.suspects.delete(write);
      unread.push(write);
    }
    return unread;
  }

  /** Ends the wait for all suspects. Returns the same as `releaseUnread`. */
  endWait(): readonly Write[] {
    const unread = this.releaseUnread();
    const lost = this.#suspectIds("lost");
    this.#counts.lost += lost.length;
    this.#counts.halfDone += this.#suspectIds("half-done").length;
    this.#lostIds.push(...lost.slice(0, LISTED_MAX - this.#lostIds.length));
    this.suspects.clear();
    return unread;
  }

  /** A count is 0 only if every write has been read since the last disturbance. */
  figures(): WriteFigures {
    const { acknowledged, interrupted } = this.#counts;
    const missing = this.#suspectIds("lost");
    const lost = this.#counts.lost + missing.length;
    const halfDone = this.#counts.halfDone + this.#suspectIds("half-done").length;
    const state = this.#state();
    const isChecked = state === "checked";
    const knowsHalfDone = isChecked && this.#last.showsHalfDone && !this.#hasUnreadOpenWrite;
    return {
      state,
      ...(this.#why !== undefined && { why: this.#why }),
      lost: lost > 0 || isChecked ? lost : null,
      halfDone: halfDone > 0 || knowsHalfDone ? halfDone : null,
      ...(lost > 0 && (this.isLowerBound || this.#why !== undefined) && { isLowerBound: true }),
      lostIds: [...this.#lostIds, ...missing].slice(0, LISTED_MAX),
      acknowledged,
      interrupted,
      reads: this.#last.reads,
      ...(this.#last.unchecked.length > 0 && { unchecked: this.#last.unchecked }),
    };
  }

  #state(): WriteFigures["state"] {
    if (this.isDue) return "pending";
    if (this.suspects.size > 0) return "waiting";
    return this.#why === undefined ? "checked" : "not-checked";
  }

  #suspectIds(wanted: Outcome["kind"]): readonly number[] {
    return [...this.suspects].flatMap(([{ id }, { kind }]) => (kind === wanted ? id : []));
  }
}
