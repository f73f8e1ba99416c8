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
  newWrite: [],
  afterLogin: [],
  atRest: [],
};

/** The read with each of its answers replaced. */
export function mapAnswers<From, To>(
  read: ReadDescription<From>,
  change: (answer: From) => To,
): ReadDescription<To> {
  const { proof, controls, answers, sightings, ...rest } = read;
  const inList = (list: readonly From[]): To[] => list.map((answer) => change(answer));
  const byId = (some: Readonly<Record<string, From>>): Record<string, To> =>
    Object.fromEntries(Object.entries(some).map(([id, answer]) => [id, change(answer)]));
  return {
    ...rest,
    proof: { stages: proof.stages.map(inList), before: byId(proof.before) },
    controls: {
      proven: controls.proven.map(inList),
      fresh: controls.fresh.map(inList),
      young: inList(controls.young),
      unwritten: inList(controls.unwritten),
      newWrite: inList(controls.newWrite),
      afterLogin: inList(controls.afterLogin),
      atRest: inList(controls.atRest),
    },
    answers: byId(answers),
    ...(sightings && { sightings: sightings.map((it) => ({ ...it, answer: change(it.answer) })) }),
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
