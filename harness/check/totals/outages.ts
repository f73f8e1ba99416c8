/**
 * Settles the writes without an acknowledgement where no id does. Writes then go one at a time, and
 * the totals are read after each that fails, and again once the application has acknowledged one.
 */
import type { RecordedTotals } from "../../record/totals.ts";
import { groupBy } from "../shared/stats.ts";
import { solve } from "./equations.ts";
import { isAmount, startOf, stepOf, type Total, toleranceOf } from "./steps.ts";

export interface Outages {
  /** The stage of each write that the totals have settled, by its id. */
  readonly stages: ReadonlyMap<string, number>;
  /** The last reading is not what whole writes add up to. */
  readonly isApart: boolean;
  /** The last outage is over, and its writes are accounted for. */
  readonly isClosed: boolean;
  /** A total that was wrong from one outage to the next, if no work has gone on between outages. */
  readonly broken: Total | undefined;
}

class Walk {
  readonly settled = new Map<string, number>();
  /** By how much each total is beyond what the believed stages add up to. */
  readonly rests: number[];
  /** The writes of this outage, each with the number of its requests that were sent. */
  readonly open = new Map<string, number>();
  /** A reading of this outage lacked a write or had one too many, which an open one could hide. */
  isDoubted = false;
  /** Several writes took effect between two readings. One that did so twice would look the same. */
  isMixed = false;
  readonly #totals: readonly Total[];
  readonly #believed = new Map<string, number>();

  constructor(totals: readonly Total[]) {
    this.#totals = totals;
    this.rests = totals.map(() => 0);
  }

  move(movesOf: (total: Total) => number): void {
    for (const [index, total] of this.#totals.entries())
      this.rests[index] = (this.rests[index] ?? 0) + movesOf(total);
  }

  /** Takes the write to have come at least this far. */
  advance(id: string, stage: number): void {
    this.move((total) => -this.#gainOf(total, id, stage));
    this.#believed.set(id, Math.max(stage, this.#believed.get(id) ?? 0));
  }

  /** Whether the totals fit, with more writes of this outage stored. */
  fit(): boolean {
    const isRest = (restOf: (total: Total) => number): boolean =>
      this.#totals.every(
        (it, index) => Math.abs((this.rests[index] ?? 0) - restOf(it)) <= toleranceOf(it, it.moved),
      );
    if (isRest(() => 0)) return true;
    const open = [...this.open];
    const stored = open.findLast(([id, sent]) => isRest((total) => this.#gainOf(total, id, sent)));
    if (stored !== undefined) this.advance(...stored);
    if (stored !== undefined || this.#fitSeveral()) return true;
    const isOutside = (total: Total, index: number): boolean => {
      const gains = open.map(([id, sent]) => this.#gainOf(total, id, sent));
      const [least, most] = [Math.min(0, ...gains), Math.max(0, ...gains)];
      const rest = this.rests[index] ?? 0;
      return (
        isAmount(total) && Math.max(least - rest, rest - most) > toleranceOf(total, total.moved)
      );
    };
    this.isDoubted ||= this.#totals.some(isOutside);
    return false;
  }

  /** Requests that timed out in a queue take effect together. Later ones cannot lift a doubt. */
  #fitSeveral(): boolean {
    if (this.isDoubted) return false;
    const stagesOf = ([id, sent]: [string, number]): string => `${this.#believed.get(id)} ${sent}`;
    const groups = [...groupBy([...this.open], stagesOf).values()];
    const sums = this.#totals.map((total, index) => {
      const gains = groups.map(([first]) => (first ? this.#gainOf(total, ...first) : 0));
      return { total, rest: this.rests[index] ?? 0, slack: [], gains };
    });
    const sizes = groups.map(({ length }) => length);
    const counts = solve(sums, sizes);
    if (counts === undefined) return false;
    for (const write of groups.flatMap((group, at) => group.slice(0, counts[at])))
      this.advance(...write);
    this.isMixed = true;
    return true;
  }

  close(isSettled: boolean): void {
    for (const id of isSettled ? this.open.keys() : [])
      this.settled.set(id, this.#believed.get(id) ?? 0);
    this.open.clear();
    this.rests.fill(0);
    this.isDoubted = false;
    this.isMixed = false;
  }

  #gainOf(total: Total, id: string, stage: number): number {
    const from = this.#believed.get(id) ?? 0;
    return stepOf(total, Math.max(from, stage)) - stepOf(total, from);
  }
}

/** @param totals those that no line and no slow work affects */
export function outagesOf(recorded: RecordedTotals, totals: readonly Total[]): Outages {
  const { tallies, lagMs } = recorded;
  const walk = new Walk(totals);
  const isInTurns = tallies.some(({ after }) => after === "outage");
  let broken: Outages["broken"];
  let isApart = false;
  let isServed = true;
  let hasWorkedOn = lagMs > 0;
  for (const [at, { after, writes, requests }] of tallies.entries()) {
    if (at <= startOf(recorded) || !isInTurns) continue;
    const open = writes.filter(([, acknowledged, sent]) => acknowledged < sent);
    const wasLeftApart: boolean = isApart && isServed;
    if (wasLeftApart && open.length > 0) {
      broken ??= totals[walk.rests.findIndex((rest) => rest !== 0)];
      walk.close(false);
    }
    const before = walk.rests.join();
    for (const [id, acknowledged] of writes) walk.advance(id, acknowledged);
    for (const [id] of writes) walk.settled.delete(id);
    for (const [id, , sent] of open) walk.open.set(id, sent);
    const ofRequests = (total: Total): number =>
      requests.reduce((sum, [kind, succeeded]) => sum + succeeded * stepOf(total, kind), 0);
    walk.move((total) => (total.moves[at] ?? 0) - ofRequests(total));
    hasWorkedOn ||= wasLeftApart && open.length === 0 && walk.rests.join() !== before;
    isApart = !walk.fit();
    isServed = after === "end" || (open.length === 0 && (isServed || writes.length > 0));
    if (isServed && !isApart) walk.close(!walk.isDoubted && !walk.isMixed);
  }
  const isClosed = isServed && !isApart;
  return { stages: walk.settled, isApart, isClosed, broken: hasWorkedOn ? undefined : broken };
}
