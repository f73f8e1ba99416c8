/**
 * A yardstick is what is equal in the answers for some writes that no fault has hit. It counts each
 * trait of an answer: how many values a path has, how many of those are filled, how often they have
 * the id, and how often each value and each text of the write occurs there.
 */
import type { ReadAnswer } from "../../record/request-details.ts";
import { VARYING } from "./answers.ts";

export interface Trait {
  /**
   * `value` and `sent` have a text. A value is `bare` if it has neither the id nor a text that the
   * write has sent.
   */
  readonly kind: "count" | "filled" | "empty" | "bare" | "ids" | "value" | "sent";
  readonly text?: string;
}

/** How often the references have a trait. `owners` of them have it at all. */
export interface Range extends Trait {
  readonly least: number;
  readonly most: number;
  readonly owners: number;
}

type Traits = ReadonlyMap<string, ReadonlyMap<string, Trait & { readonly times: number }>>;

export const COUNT: Trait = { kind: "count" };
export const FILLED: Trait = { kind: "filled" };
export const IDS: Trait = { kind: "ids" };

function keyOf({ kind, text }: Trait): string {
  return text === undefined ? kind : `${kind} ${text}`;
}

const counted = new WeakMap<ReadAnswer, Traits>();

/** By path, and then by the key of a trait. */
export function traitsOf(answer: ReadAnswer): Traits {
  const known = counted.get(answer);
  if (known !== undefined) return known;
  const paths = new Map<string, Map<string, Trait & { times: number }>>();
  for (const { path, value, count, ids = 0, sent = [] } of answer.values) {
    const traits = paths.get(path) ?? new Map<string, Trait & { times: number }>();
    paths.set(path, traits);
    const add = (trait: Trait, times = count): void => {
      const key = keyOf(trait);
      traits.set(key, { ...trait, times: times + (traits.get(key)?.times ?? 0) });
    };
    add(COUNT);
    add({ kind: value === null ? "empty" : "filled" });
    if (value !== null) add({ kind: "value", text: value });
    if (value !== null && ids === 0 && sent.length === 0) add({ kind: "bare" });
    if (ids > 0) add(IDS, ids);
    for (const text of sent) add({ kind: "sent", text });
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
  /** The paths that any reference has, each before its parts. */
  readonly paths: readonly string[];
  /** The paths whose values differ from write to write. */
  readonly varying = new Set<string>();
  readonly #ranges = new Map<string, Map<string, Range>>();
  readonly #common = new Map<string, readonly Range[]>();

  constructor(references: readonly ReadAnswer[]) {
    this.references = references;
    this.statuses = new Set(references.map(({ status }) => status));
    for (const answer of references) this.#add(answer);
    this.paths = [...this.#ranges.keys()].sort();
    for (const [path, ranges] of this.#ranges) {
      const all = [...ranges.values()];
      const filled = this.rangeOf(path, FILLED).owners;
      // One reference alone does not show that a value is the usual one.
      const isOwn = ({ kind, text, owners }: Range): boolean =>
        kind === "value" &&
        (text === VARYING || owners < filled || owners < Math.min(2, references.length));
      if (all.some(isOwn)) this.varying.add(path);
      const common = all.filter((it) => it.owners === references.length && it.text !== VARYING);
      this.#common.set(path, common);
    }
  }

  #add(answer: ReadAnswer): void {
    for (const [path, traits] of traitsOf(answer)) {
      const ranges = this.#ranges.get(path) ?? new Map<string, Range>();
      this.#ranges.set(path, ranges);
      for (const [key, { times, ...trait }] of traits) {
        const { least = times, most = times, owners = 0 } = ranges.get(key) ?? {};
        const span = { least: Math.min(least, times), most: Math.max(most, times) };
        ranges.set(key, { ...trait, ...span, owners: owners + 1 });
      }
    }
  }

  rangeOf(path: string, trait: Trait): Range {
    const range = this.#ranges.get(path)?.get(keyOf(trait));
    if (range === undefined) return { ...trait, least: 0, most: 0, owners: 0 };
    return range.owners === this.references.length ? range : { ...range, least: 0 };
  }

  /** The traits that every reference has at this path. */
  commonAt(path: string): readonly Range[] {
    return this.#common.get(path) ?? [];
  }

  /** Whether every reference has this trait equally often. */
  isExact(path: string, trait: Trait): boolean {
    const { least, most } = this.rangeOf(path, trait);
    return least === most;
  }
}
