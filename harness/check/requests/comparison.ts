/**
 * The rule for the rows and replies of single writes. A write with k acknowledged requests looks like
 * the proof's writes after k requests, or after one more if that one was sent. The client uses the
 * same rule to know when to stop waiting.
 */
import type { ReadAnswer, WriteProgress } from "../../record/request-details.ts";
import { isNotFound, isRow, isServed, keepsEachWrite, meets, mentionsIn } from "./answers.ts";
import { type Difference, differencesOf, type Terms } from "./differences.ts";
import { lateYardstickOf } from "./slow-work.ts";
import { isIgnored, nameOfPath, type TableRead } from "./tables.ts";
import { COUNT, FILLED, isWithin, type Trait, timesIn, Yardstick } from "./yardstick.ts";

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
  /** It, or one of its requests, was acknowledged, and no read shows that. */
  | "lost"
  /** A write of several requests, of which only the first ones have taken effect. */
  | "cut"
  /** Not acknowledged, and checked without its id: by totals, or by the value that it overwrites. */
  | "covered"
  /** Not acknowledged, and a read gave no answer, or none could be asked. */
  | "unread";

export interface Finding {
  /** `whole`: all that was sent is there. `absent`: the last of those requests is not. */
  readonly fate: Extract<Fate, "whole" | "absent" | "half-done" | "doubled" | "unread">;
  /** The stages at which a write looks like this. */
  readonly stages: readonly number[];
  /** Empty if it looks like some stage, or only breaks an `@expect`. */
  readonly damage: readonly Difference[];
  /** For `whole`: the write would look the same at an earlier stage. */
  readonly isSilent?: boolean;
}

export class Comparison {
  readonly read: TableRead;
  /** That of whole writes. */
  readonly usual: Yardstick;
  readonly terms: Terms;
  /** Slow work has changed a yardstick since the proof. */
  readonly isLate: boolean;
  /** The progress of an acknowledged write. */
  readonly whole: WriteProgress;
  /** By stage. */
  readonly #yardsticks: readonly Yardstick[];
  /** Those of absent writes. What has changed in all whole writes may have changed in these too. */
  readonly #unwritten: readonly Yardstick[];
  /** For each stage: whether a write leaves nothing for this read to find. */
  readonly #isBlank: readonly boolean[];
  readonly #findings = new WeakMap<ReadAnswer, Map<string, Finding>>();

  constructor(read: TableRead) {
    const { proof, controls } = read;
    const last = proof.stages.length - 1;
    this.read = read;
    this.whole = { acknowledged: last, sent: last };
    const proven = proof.stages.map((answers) => new Yardstick(answers));
    const termsOfProof = termsOf(read, proven);
    const isAnswered = (answer: ReadAnswer): boolean => answer.status !== null;
    this.#yardsticks = proven.map((old, stage) => {
      const [before, fresh] = [controls.proven[stage] ?? [], controls.fresh[stage] ?? []];
      const isTrusted = before.every(isServed) && (stage < last || before.every(meets));
      return (
        (isTrusted && lateYardstickOf(old, before, fresh.filter(isAnswered), termsOfProof)) || old
      );
    });
    this.isLate = this.#yardsticks.some((yardstick, stage) => yardstick !== proven[stage]);
    this.terms = termsOf(read, [...proven, ...this.#yardsticks]);
    this.usual = this.#yardsticks.at(-1) ?? new Yardstick([]);
    const late = this.isLate ? [new Yardstick(controls.unwritten)] : [];
    this.#unwritten = [...proven.slice(0, 1), ...late];
    this.#isBlank = this.#yardsticks.map(
      ({ references }, stage) =>
        stage === 0 || (references.length > 0 && references.every((it) => this.isAbsent(it))),
    );
  }

  /** Whether a whole write leaves nothing for the read to find, as a deletion does. */
  get showsRemoval(): boolean {
    return this.#isBlank.at(-1) === true;
  }

  /** Whether it tells a write before this request from one after it. */
  tellsApart(request: number): boolean {
    const [before = [], after = []] = this.#yardsticks
      .slice(request - 1)
      .map((it) => it.references);
    const isLike = (stage: number) => (answer: ReadAnswer) =>
      this.findingOf(answer).stages.includes(stage);
    const canAsk =
      request > 1 ? before.length > 0 : ["id", "listing", "rows"].includes(this.read.by);
    const isOpenlyAsked = canAsk && after.length > 0 && keepsEachWrite(this.read);
    return isOpenlyAsked && !before.some(isLike(request)) && !after.some(isLike(request - 1));
  }

  /** Whether some rows or cells vary in number, so that each write has a floor of its own. */
  get needsFloors(): boolean {
    const { usual, terms } = this;
    const varies = (path: string): boolean =>
      !usual.isExact(path, COUNT) || !usual.isExact(path, FILLED);
    return usual.paths.some(
      (path) => varies(path) && !terms.ignores(path) && !terms.passesOn(path),
    );
  }

  /** Whether the read alone can tell a part of a write from the whole. */
  get showsParts(): boolean {
    const { usual, read } = this;
    const isPart = (path: string): boolean =>
      !this.terms.ignores(path) &&
      usual.commonAt(path).some(({ kind }) => kind === "ids" || kind === "sent");
    const parts = usual.paths.reduce(
      (sum, path) => sum + (isPart(path) ? usual.rangeOf(path, COUNT).least : 0),
      0,
    );
    const echo = Math.max(0, ...(read.proof.stages[0] ?? []).filter(meets).map(mentionsIn));
    return (
      read.by === "rows" || (read.by !== "listing" && read.expects.length > 1) || parts - echo > 1
    );
  }

  /** Whether the write's own rows change with every reading, so that they cannot be counted. */
  get isUnsteady(): boolean {
    const rows = this.usual.references[0]?.values.filter(({ ids }) => ids !== undefined) ?? [];
    return rows.length > 0 && rows.every(({ path }) => this.terms.ignores(path));
  }

  /** Whether a second copy of a write would show: as a row, a line or an element of its own. */
  get showsCopies(): boolean {
    const { usual, read } = this;
    const isOwn = (path: string): boolean => usual.rangeOf(path, COUNT).least === 0;
    if (!keepsEachWrite(read) || this.showsRemoval || this.isUnsteady) return false;
    return read.by === "listing" || usual.paths.some((path) => isRow(path) || isOwn(path));
  }

  /** @param before the write's own answer before the first fault */
  findingOf(answer: ReadAnswer, progress = this.whole, before?: ReadAnswer): Finding {
    if (before !== undefined && before !== answer) return this.#compare(answer, progress, before);
    const known = this.#findings.get(answer) ?? new Map<string, Finding>();
    const key = `${progress.acknowledged} ${progress.sent}`;
    const finding = known.get(key) ?? this.#compare(answer, progress);
    this.#findings.set(answer, known.set(key, finding));
    return finding;
  }

  /** Whether it is like the answer for a write that was never made. */
  isAbsent(answer: ReadAnswer): boolean {
    const { by } = this.read;
    if (by === "listing" || by === "rows")
      return (isNotFound(answer) || isServed(answer)) && answer.values.length === 0;
    if (isNotFound(answer)) return true;
    if (by === "latest") return isServed(answer) && mentionsIn(answer) === 0;
    return this.#unwritten.some((unwritten) => this.#isLike(answer, unwritten));
  }

  #isLike(answer: ReadAnswer, unwritten: Yardstick): boolean {
    const results = ({ status, holds }: ReadAnswer): string => `${status} ${holds.join()}`;
    const stages = this.#yardsticks.slice(1);
    const alike = unwritten.references.filter((it) => results(it) === results(answer));
    if (!alike.some((it) => mentionsIn(it) === mentionsIn(answer))) return false;
    // An application may have one status for "no such id" and for its own failures, but other words.
    const isTelling = (path: string): boolean =>
      isServed(answer)
        ? stages.some((it) => it.rangeOf(path, COUNT).most > 0)
        : unwritten.rangeOf(path, COUNT).least > 0;
    return !differencesOf(answer, unwritten, this.terms).some(({ path }) => isTelling(path));
  }

  /** Undefined if the answer is not at this stage, and there is no more to say. */
  #damageAt(
    stage: number,
    answer: ReadAnswer,
    before?: ReadAnswer,
  ): readonly Difference[] | undefined {
    const yardstick = this.#yardsticks[stage];
    const floorOf = (path: string, trait: Trait): number =>
      before === undefined || this.terms.passesOn(path) || yardstick?.isExact(path, trait)
        ? 0
        : timesIn(before, path, trait);
    if (this.#isBlank[stage]) {
      // The address of what was deleted may have gone to another write.
      const hadId = stage > 0 && this.#yardsticks[stage - 1]?.references.some(mentionsIn);
      const isOfAnother = hadId && isServed(answer) && mentionsIn(answer) === 0;
      return this.isAbsent(answer) || isOfAnother ? [] : undefined;
    }
    if (!yardstick?.references.length) return undefined;
    const damage = differencesOf(answer, yardstick, this.terms, floorOf).filter(
      // Beside an overwritten value, further rows are its history.
      ({ kind }) => kind !== "copied" || this.read.by !== "latest",
    );
    const breaksRule = stage === this.whole.sent && !meets(answer);
    return breaksRule && damage.every(({ kind }) => kind === "copied") ? undefined : damage;
  }

  #compare(answer: ReadAnswer, progress: WriteProgress, before?: ReadAnswer): Finding {
    const { acknowledged, sent } = progress;
    if (answer.status === null) return { fate: "unread", stages: [], damage: [] };
    if (answer.isUndone)
      return { fate: "absent", stages: [acknowledged < sent ? acknowledged : 0], damage: [] };
    const damages = this.#yardsticks.map((_, stage) => this.#damageAt(stage, answer, before));
    const stages = damages.flatMap((damage, stage) => (damage?.length === 0 ? stage : []));
    if (stages.includes(sent)) {
      const isSilent = stages.some((it) => (acknowledged < sent ? it === acknowledged : it < sent));
      return { fate: "whole", stages, damage: [], isSilent };
    }
    if (stages.some((stage) => stage < sent) || this.isAbsent(answer))
      return { fate: "absent", stages, damage: [] };
    if (!meets(answer) && (this.read.by === "listing" || !isServed(answer)))
      return { fate: "unread", stages, damage: [] };
    const isCopied = (stage: number): boolean =>
      damages[stage]?.every(({ kind }) => kind === "copied") === true;
    const copied = [...new Set([sent, acknowledged])].filter(isCopied);
    if (copied[0] !== undefined)
      return { fate: "doubled", stages: copied, damage: damages[copied[0]] ?? [] };
    const [nearest = []] = [damages[sent], damages[acknowledged]]
      .filter((damage) => damage !== undefined)
      .sort((left, right) => left.length - right.length);
    return { fate: "half-done", stages: [], damage: nearest };
  }
}

function termsOf({ notes, ignores, table }: TableRead, yardsticks: readonly Yardstick[]): Terms {
  const varying = new Set([
    ...(notes.restless ?? []),
    ...yardsticks.flatMap((it) => [...it.varying]),
  ]);
  // A line for the table `audit` is none for the table `audit.log`.
  const own = ignores?.filter((name) => table === undefined || isWithin(name, table));
  const ignored = new Map<string, boolean>();
  const whole = yardsticks.at(-1);
  const passesOn = (path: string): boolean =>
    Boolean(notes.restless?.includes(path) || notes.passing?.some((it) => isWithin(path, it)));
  return {
    isConstant: (path, value) =>
      whole !== undefined &&
      whole.varying.has(path) &&
      !passesOn(path) &&
      whole
        .commonAt(path)
        .some((it) => it.kind === "value" && it.text === value.text && it.least === it.most),
    varies: (path) => varying.has(path) || Boolean(notes.passing?.some((it) => isWithin(path, it))),
    ignores(path) {
      const isLeftOut =
        ignored.get(path) ??
        (isIgnored(nameOfPath(path, table), own) ||
          Boolean(notes.growing?.some((it) => isWithin(path, it))));
      ignored.set(path, isLeftOut);
      return isLeftOut;
    },
    passesOn,
    label: (path) => (table === undefined ? path : nameOfPath(path, table)),
    noun: table === undefined ? "item" : "row",
  };
}
