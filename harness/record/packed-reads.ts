/** Stores each distinct value and answer of a request file's reads once, and restores them. */
import type {
  ReadAnswer,
  ReadControls,
  ReadDescription,
  RecordedReadBack,
  ReplyValue,
} from "./request-details.ts";

type Packed = Pick<RecordedReadBack, "values" | "answers" | "reads">;

export const NO_CONTROLS: ReadControls<never> = {
  proven: [],
  fresh: [],
  young: [],
  unwritten: [],
  cut: [],
  newWrite: [],
  afterLogin: [],
  atRest: [],
};

/** The read with each of its answers replaced. */
export function mapAnswers<From, To>(
  read: ReadDescription<From>,
  change: (answer: From) => To,
): ReadDescription<To> {
  const inGroups = <Name extends string>(
    groups: Readonly<Record<Name, readonly From[]>>,
  ): Record<Name, To[]> => {
    const entries = Object.entries<readonly From[]>(groups);
    const changed = entries.map(([name, answers]) => [name, answers.map(change)]);
    return Object.fromEntries(changed) as Record<Name, To[]>;
  };
  const answers = Object.entries(read.answers).map(([id, it]) => [id, change(it)] as const);
  return {
    ...read,
    proof: inGroups(read.proof),
    controls: inGroups(read.controls),
    answers: Object.fromEntries(answers),
  };
}

class Table<Item> {
  readonly items: Item[] = [];
  readonly #indexes = new Map<string, number>();

  indexOf(item: Item): number {
    const key = JSON.stringify(item);
    const index = this.#indexes.get(key) ?? this.items.push(item) - 1;
    this.#indexes.set(key, index);
    return index;
  }
}

export function packReads(reads: readonly ReadDescription[]): Packed {
  const values = new Table<ReplyValue>();
  const answers = new Table<ReadAnswer<number>>();
  const known = new Map<ReadAnswer, number>();
  const indexOf = (answer: ReadAnswer): number => {
    const index =
      known.get(answer) ??
      answers.indexOf({ ...answer, values: answer.values.map((value) => values.indexOf(value)) });
    known.set(answer, index);
    return index;
  };
  const packed = reads.map((read) => mapAnswers(read, indexOf));
  return { values: values.items, answers: answers.items, reads: packed };
}

function itemAt<Item>(items: readonly Item[], index: number): Item {
  const item = items[index];
  if (item === undefined) throw new RangeError(`a validated history lacks its entry ${index}`);
  return item;
}

export function unpackReads({ values, answers, reads }: Packed): readonly ReadDescription[] {
  const whole = answers.map((answer) => ({
    ...answer,
    values: answer.values.map((index) => itemAt(values, index)),
  }));
  return reads.map((read) => mapAnswers(read, (index) => itemAt(whole, index)));
}
