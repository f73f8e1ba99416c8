import type { Verdict } from "../../harness/record/types.ts";

/** One labelled figure: a row on the terminal, a card or a row on a page. */
export interface Fact {
  readonly label: string;
  readonly value: string;
  /** What the value is based on, or why there is none. */
  readonly detail?: string;
  /** Replaces a `detail` that is too long for a card. */
  readonly brief?: string;
  /** Set if the reader should take notice. */
  readonly tone?: Verdict | undefined;
  /** The terminal shows it only with `--verbose`. */
  readonly isMinor?: true;
}

export function minor(facts: readonly Fact[]): readonly Fact[] {
  return facts.map((fact) => ({ ...fact, isMinor: true }));
}

export function unknown(label: string, why: string): Fact {
  return { label, value: "unknown", detail: why, tone: "unknown" };
}

/** No fact if there is no value. */
export function optional(label: string, value = "", tone?: Verdict): readonly Fact[] {
  return value === "" ? [] : [{ label, value, tone }];
}

export function factText({ value, detail = "" }: Fact): string {
  return detail === "" ? value : `${value} (${detail})`;
}
