/**
 * A yardstick is what is equal in the replies for some writes that no fault has hit. It counts each
 * trait of a reply: how many values a path has, how many of those are filled, how often they have
 * the id, and how often each value and each text of the write occurs there.
 */
import type { ReadAnswer, ReadNotes } from "../../record/request-details.ts";
import { VARYING } from "./answers.ts";

export interface Range {
  readonly least: number;
  readonly most: number;
}

export interface Trait {
  /** `value` and `sent` have a text. An exact copy of a text that the write had sent is `kept`. */
  readonly kind: "count" | "filled" | "ids" | "value" | "sent" | "kept";
  readonly text: string | null;
}

/** By path, and then by the key of a trait. */
type Traits<Measure> = ReadonlyMap<string, ReadonlyMap<string, Trait & Measure>>;

/** `owners`: how many references have it. The range is among those. */
type Measured = Trait & Range & { readonly owners: number };

export const COUNT: Trait = { kind: "count", text: null };
export const FILLED: Trait = { kind: "filled", text: null };
export const IDS: Trait = { kind: "ids", text: null };
const NEVER: Range = { least: 0, most: 0 };

function keyOf({ kind, text }: Trait): string {
  return text === null ? kind : `${kind} ${text}`;
}

const counted = new WeakMap<ReadAnswer, Traits<{ readonly times: number }>>();

export function traitsOf(answer: ReadAnswer): Traits<{ readonly times: number }> {
  const known = counted.get(answer);
  if (known !== undefined) return known;
  const paths = new Map<string, Map<string, Trait & { times: number }>>();
  for (const { path, value, count, ids = 0, sent = [] } of answer.values) {
    const traits = paths.get(path) ?? new Map<string, Trait & { times: number }>();
    paths.set(path, traits);
    const add = (trait: Trait, times: number): void => {
      const key = keyOf(trait);
      traits.set(key, { ...trait, times: times + (traits.get(key)?.times ?? 0) });
    };
    add(COUNT, count);
    add({ kind: "value", text: value }, count);
    if (value !== null) add(FILLED, count);
    if (ids > 0) add(IDS, ids);
    for (const text of sent) add({ kind: text === value ? "kept" : "sent", text }, count);
  }
  counted.set(answer, paths);
  return paths;
}

export function timesIn(answer: ReadAnswer, path: string, trait: Trait): number {
  return traitsOf(answer).get(path)?.get(keyOf(trait))?.times ?? 0;
}

/** Whether a path is the other one, or a part of it. */
export function isWithin(path: string, outer: string): boolean {
  return path.startsWith(outer) && /^$|^[.[/]/.test(path.slice(outer.length));
}

export class Yardstick {
  readonly references: readonly ReadAnswer[];
  readonly statuses: ReadonlySet<number | null>;
  /** The paths that every reference has, each before its parts. */
  readonly paths: readonly string[];
  readonly #traits = new Map<string, Map<string, Measured>>();
  readonly #earlier: readonly ReadAnswer[];
  readonly #notes: ReadNotes;
  readonly #common = new Map<string, readonly (Trait & Range)[]>();
  readonly #constant = new Map<string, boolean>();

  /**
   * @param earlier replies that such writes have had while they were younger
   * @param notes name the paths that change with every reading
   */
  constructor(references: readonly ReadAnswer[], earlier: readonly ReadAnswer[], notes: ReadNotes) {
    this.references = references;
    this.statuses = new Set(references.map(({ status }) => status));
    this.#earlier = [...new Set(earlier)].filter(({ status }) => this.statuses.has(status));
    this.#notes = notes;
    for (const answer of references) this.#add(answer);
    const isCommon = (path: string): boolean => this.rangeOf(path, COUNT).least > 0;
    this.paths = [...this.#traits.keys()].filter((it) => isCommon(it) && !this.ignores(it)).sort();
  }

  #add(answer: ReadAnswer): void {
    for (const [path, traits] of traitsOf(answer)) {
      const ranges = this.#traits.get(path) ?? new Map<string, Measured>();
      this.#traits.set(path, ranges);
      for (const [key, { kind, text, times }] of traits) {
        const { least = times, most = times, owners = 0 } = ranges.get(key) ?? {};
        const range = { least: Math.min(least, times), most: Math.max(most, times) };
        ranges.set(key, { kind, text, ...range, owners: owners + 1 });
      }
    }
  }

  /** Whether it has more or fewer values with every reading. */
  ignores(path: string): boolean {
    return this.#notes.growing?.some((outer) => isWithin(path, outer)) ?? false;
  }

  rangeOf(path: string, trait: Trait): Range {
    const range = this.#traits.get(path)?.get(keyOf(trait));
    if (range === undefined) return NEVER;
    return range.owners === this.references.length ? range : { least: 0, most: range.most };
  }

  /** The traits that every reference has at this path. */
  commonAt(path: string): readonly (Trait & Range)[] {
    const known = this.#common.get(path);
    if (known !== undefined) return known;
    const [first] = this.references;
    const traits = [...((first && traitsOf(first).get(path)?.values()) ?? [])];
    const common = traits
      .filter(({ text }) => text !== VARYING)
      .map(({ kind, text }) => ({ kind, text, ...this.rangeOf(path, { kind, text }) }))
      .filter(({ least }) => least > 0);
    this.#common.set(path, common);
    return common;
  }

  /** At a path that only some references have: what the write has sent, and all of those keep. */
  keptAtOptional(path: string): readonly Trait[] {
    const traits = this.#traits.get(path);
    const owners = traits?.get(keyOf(COUNT))?.owners ?? 0;
    if (traits === undefined || owners === this.references.length) return [];
    return [...traits.values()].filter((trait) => trait.kind === "kept" && trait.owners === owners);
  }

  /** Whether all references have the same values there, or none has the path. */
  isConstant(path: string): boolean {
    const isCommon = ({ kind, text, owners }: Measured): boolean =>
      kind !== "value" || (owners === this.references.length && text !== VARYING);
    const isConstant =
      this.#constant.get(path) ??
      (!this.ignores(path) &&
        !this.#notes.restless?.includes(path) &&
        [...(this.#traits.get(path)?.values() ?? [])].every(isCommon));
    this.#constant.set(path, isConstant);
    return isConstant;
  }

  /** The values of a reply that no reference has, at paths where all references agree. */
  unusualIn(answer: ReadAnswer): ReadAnswer["values"] {
    return answer.values.filter(
      ({ path, value }) =>
        this.rangeOf(path, { kind: "value", text: value }).most === 0 && this.isConstant(path),
    );
  }

  /** Whether writes have had this value on their way, or this path if no reference has it. */
  hasPassed(path: string, value: string | null): boolean {
    const isGone = this.rangeOf(path, COUNT).most === 0;
    const trait: Trait = isGone ? COUNT : { kind: "value", text: value };
    return (
      (isGone || value !== VARYING) && this.#earlier.some((it) => timesIn(it, path, trait) > 0)
    );
  }
}
