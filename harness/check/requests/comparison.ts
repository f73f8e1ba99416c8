/**
 * The one rule for every read of a request file: a reply is compared with those for writes that no
 * fault has hit. The client uses the same rule to know when to stop waiting.
 *
 * There are three groups of such replies: those of the proof's writes before the first fault, those
 * of the same writes at the end, and those of new writes. A fault can change the second group,
 * stall the third, and come before the first has settled. So what is equal in any two of the groups
 * is what "whole" means.
 */
import type { ReadAnswer, ReadDescription } from "../../record/request-details.ts";
import { CHANCE_MIN, countsOf } from "../shared/stats.ts";
import {
  echoOf,
  isNotFound,
  isServed,
  keepsEachWrite,
  meets,
  mentionsIn,
  showsWrite,
} from "./answers.ts";
import { type Difference, differencesOf, isDamage, keyOf } from "./differences.ts";
import { COUNT, FILLED, isWithin, timesIn, Yardstick } from "./yardstick.ts";

/** What became of a write, or what one read shows of it. */
export type Fate =
  /** Acknowledged, perhaps after a retry, and no read misses it. */
  | "acknowledged"
  /** Not acknowledged, and every read that could be asked shows it. */
  | "whole"
  /** Not acknowledged, and no read shows it. */
  | "absent"
  /** One read shows it and another does not, or one shows neither all of it nor nothing. */
  | "half-done"
  | "doubled"
  /** Acknowledged, and no read shows it. */
  | "lost"
  /** A write of several requests, whose last one may not have arrived. */
  | "cut"
  /** Not acknowledged, and checked without its id: by totals, or by the value that it overwrites. */
  | "covered"
  /** Not acknowledged, and a read gave no answer, or none could be asked. */
  | "unread";

export interface Finding {
  readonly fate: Extract<Fate, "whole" | "absent" | "half-done" | "doubled" | "unread">;
  /** The damage. Empty if the reply only breaks an `@expect`. */
  readonly damage: readonly Difference[];
}

export class Comparison {
  readonly read: ReadDescription;
  /** Of all three groups. */
  readonly usual: Yardstick;
  readonly #echo: number;
  /** Of the proof's writes, before and after the faults. */
  readonly #old: Yardstick;
  readonly #withFresh: readonly Yardstick[];
  /** The keys of differences that new writes show without a fault. */
  readonly #variants: ReadonlySet<string>;
  readonly #damageOfAll: (answer: ReadAnswer) => readonly Difference[];
  readonly #absent: readonly ReadAnswer[];
  readonly #oddities = new WeakMap<ReadAnswer, readonly Difference[]>();
  readonly #findings = new WeakMap<ReadAnswer, Finding>();

  constructor(read: ReadDescription) {
    const { proof, controls } = read;
    this.read = read;
    this.#echo = echoOf(read);
    const before = this.#shown(proof.whole);
    const proven = this.#shown(controls.proven);
    const fresh = this.#shown(controls.fresh);
    const young = [...proof.young, ...before, ...controls.young];
    const isOldKnown = proven.length > 0 || fresh.length === 0;
    const old = this.yardstickOf(isOldKnown ? [...before, ...proven] : [], proof.young);
    this.#old = old;
    this.#withFresh =
      fresh.length === 0
        ? []
        : [
            this.yardstickOf([...proven, ...fresh], young),
            this.yardstickOf([...before, ...fresh], proof.young),
          ];
    this.usual = this.yardstickOf([...before, ...proven, ...fresh], []);
    const keys = fresh.flatMap((answer) => this.damageBy(old, answer).map(keyOf));
    const variants = [...countsOf(keys)].filter(
      ([, times]) => (1 - times / fresh.length) ** proven.length >= CHANCE_MIN,
    );
    this.#variants = new Set(variants.map(([key]) => key));
    this.#damageOfAll = this.#findDamageOfAll(before, [...proven, ...fresh], fresh.length > 0);
    // A failure after the faults may be their doing, even for an id that was never written.
    const later = [...controls.unwritten, ...controls.cut].filter(isServed);
    const absent = [...proof.unwritten, ...proof.cut, ...later];
    this.#absent = absent.filter((it) => it.status !== null && !this.#isComplete(it));
  }

  /** Whether it shows a write of several requests as whole before the last one is sent. */
  get isEarly(): boolean {
    return [...this.read.proof.cut, ...this.read.controls.cut].some((it) => this.#isComplete(it));
  }

  /** Whether a whole write leaves nothing for the read to find, as a deletion does. */
  get showsRemoval(): boolean {
    const { whole, unwritten } = this.read.proof;
    return whole.some(isNotFound) || unwritten.some((it) => this.#isComplete(it));
  }

  yardstickOf(references: readonly ReadAnswer[], earlier: readonly ReadAnswer[]): Yardstick {
    return new Yardstick(references, earlier, this.read.notes);
  }

  damageBy(yardstick: Yardstick, answer: ReadAnswer): readonly Difference[] {
    return differencesOf(answer, yardstick, this.#echo).filter(isDamage);
  }

  /** The differences that are no damage, such as `attempts: 2`. */
  oddities(answer: ReadAnswer): readonly Difference[] {
    const known = this.#oddities.get(answer);
    const found =
      known ?? differencesOf(answer, this.usual, this.#echo).filter((it) => !isDamage(it));
    this.#oddities.set(answer, found);
    return found;
  }

  findingOf(answer: ReadAnswer): Finding {
    const finding = this.#findings.get(answer) ?? this.#compare(answer);
    this.#findings.set(answer, finding);
    return finding;
  }

  /** Whether a reply is like one of these, which are for writes that are not there. */
  resemblesAny(answer: ReadAnswer, references: readonly ReadAnswer[]): boolean {
    const results = ({ status, holds, found }: ReadAnswer): string =>
      JSON.stringify([status, holds, found?.filter(({ isBroken }) => isBroken) ?? []]);
    const alike = references.filter((it) => results(it) === results(answer));
    if (!isServed(answer)) {
      // An application may have one status for "no such id" and for its own failures.
      const words = this.yardstickOf(alike.map(withoutNumbers), []);
      const isOther = ({ path }: { path: string }): boolean => words.paths.includes(path);
      return alike.length > 0 && !words.unusualIn(withoutNumbers(answer)).some(isOther);
    }
    const hasMoreThan = (other: ReadAnswer): boolean =>
      this.usual.paths.some((path) => timesIn(answer, path, FILLED) > timesIn(other, path, FILLED));
    return alike.some(
      (it) => mentionsIn(it) === mentionsIn(answer) && !(meets(answer) && hasMoreThan(it)),
    );
  }

  #shown(answers: readonly ReadAnswer[]): readonly ReadAnswer[] {
    return answers.filter((answer) => showsWrite(answer, this.read));
  }

  /**
   * A fault may take the same part from old and new writes alike. That is no development with age
   * if a new write never had the part, although it was read at a younger age than the proof's.
   */
  #findDamageOfAll(
    before: readonly ReadAnswer[],
    after: readonly ReadAnswer[],
    hasFresh: boolean,
  ): (answer: ReadAnswer) => readonly Difference[] {
    const { watchedMs = 0, firstReadMs = watchedMs } = this.read.notes;
    if (!hasFresh || firstReadMs >= watchedMs) return () => [];
    const yardstick = this.yardstickOf(before, []);
    const isOfWrite = ({ path }: Difference): boolean =>
      before[0]?.values.some((it) => (it.ids || it.sent) && isWithin(it.path, path)) ?? false;
    const all = [...new Set([...after, ...this.#shown(this.read.controls.young)])];
    const damageOf = (answer: ReadAnswer): readonly Difference[] =>
      this.damageBy(yardstick, answer);
    const keys = all
      .slice(0, 1)
      .flatMap(damageOf)
      .filter(isOfWrite)
      .map(keyOf)
      .filter((key) => all.every((answer) => damageOf(answer).some((it) => keyOf(it) === key)));
    return (answer) =>
      keys.length === 0 ? [] : damageOf(answer).filter((it) => keys.includes(keyOf(it)));
  }

  #damageOf(answer: ReadAnswer): readonly Difference[] {
    const all = [
      ...this.#withFresh.flatMap((yardstick) => this.damageBy(yardstick, answer)),
      ...this.damageBy(this.#old, answer).filter((it) => !this.#variants.has(keyOf(it))),
      ...this.#damageOfAll(answer),
    ];
    return all.filter(
      (difference, index, list) =>
        list.findIndex((it) => keyOf(it) === keyOf(difference)) === index,
    );
  }

  #isComplete(answer: ReadAnswer): boolean {
    if (!showsWrite(answer, this.read)) return false;
    return this.#damageOf(answer).every(({ kind }) => kind === "copied");
  }

  #compare(answer: ReadAnswer): Finding {
    const { by, proof } = this.read;
    if (answer.status === null) return { fate: "unread", damage: [] };
    if (this.#isComplete(answer)) {
      // Beside an overwritten value, further rows are its history.
      const damage = by === "latest" ? [] : this.#damageOf(answer);
      return { fate: damage.length === 0 ? "whole" : "doubled", damage };
    }
    const isGone = isNotFound(answer) && !meets(answer);
    const isUnlisted = by === "listing" && meets(answer) && answer.values.length === 0;
    const isReplaced = by === "latest" && isServed(answer) && mentionsIn(answer) === 0;
    if (answer.isUndone || isGone || isUnlisted || isReplaced)
      return { fate: "absent", damage: [] };
    if (by === "listing" && !meets(answer)) return { fate: "unread", damage: [] };
    if (this.resemblesAny(answer, this.#absent)) return { fate: "absent", damage: [] };
    if (!isServed(answer) && !meets(answer)) return { fate: "unread", damage: [] };
    // The address of what was deleted has gone to another write.
    const isOfAnother = mentionsIn(answer) === 0 && proof.cut.some((it) => mentionsIn(it) > 0);
    if (proof.whole.some(isNotFound) && isOfAnother) return { fate: "whole", damage: [] };
    return { fate: "half-done", damage: meets(answer) ? this.#damageOf(answer) : [] };
  }

  /** Whether a write was seen to be acknowledged before it was whole. */
  get hasStages(): boolean {
    const { proof, controls } = this.read;
    const young = [...proof.young, ...proof.whole, ...controls.young];
    return young.some((answer) => this.findingOf(answer).fate !== "whole");
  }

  /** Whether the read alone can tell a part of a write from the whole. */
  get showsParts(): boolean {
    const { usual, read } = this;
    const partsAt = (path: string): number =>
      usual.commonAt(path).some(({ kind }) => ["ids", "kept", "sent"].includes(kind))
        ? usual.rangeOf(path, COUNT).least
        : 0;
    const parts = usual.paths.reduce((sum, path) => sum + partsAt(path), 0);
    return (read.by !== "listing" && read.expects.length > 1) || parts - this.#echo > 1;
  }

  /** Whether the write's own rows change with every reading, so that they cannot be counted. */
  get isUnsteady(): boolean {
    const [first] = this.usual.references;
    const rows = first?.values.filter(({ ids }) => ids !== undefined) ?? [];
    return rows.length > 0 && rows.every(({ path }) => this.usual.ignores(path));
  }

  /** Whether a second copy of a write would show: as a row, a line or an element of its own. */
  get showsCopies(): boolean {
    const { by } = this.read;
    const isRow = (path: string): boolean => /\[\*\]$|^\/|\/line$/.test(path);
    if (!keepsEachWrite(this.read) || this.showsRemoval || this.isUnsteady) return false;
    return by === "listing" || this.usual.paths.some(isRow) || this.#hasOwnPaths;
  }

  /** Whether each write has its id at a path of its own, as in an object with random keys. */
  get #hasOwnPaths(): boolean {
    const { usual } = this;
    return usual.references.some(({ values }) =>
      values.some(({ path, ids }) => ids && usual.rangeOf(path, COUNT).least === 0),
    );
  }
}

/** An error's times and request numbers are no part of its words. */
function withoutNumbers(answer: ReadAnswer): ReadAnswer {
  const values = answer.values.map((it) => ({
    ...it,
    value: it.value?.replace(/[\da-f-]{8,}|\d+/gi, "0") ?? null,
  }));
  return { ...answer, values };
}
