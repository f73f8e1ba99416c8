/** Applies the checker's rule to the answers that the reads of a request file have now. */
import { Comparison } from "../../../check/requests/comparison.ts";
import { type Reading, readingBy } from "../../../check/requests/readings.ts";
import { inTable, tablesOf } from "../../../check/requests/tables.ts";
import type { ReadDescription } from "../../../record/request-details.ts";
import type { Inquiry } from "./inquiry.ts";
import type { Write } from "./write.ts";

export class Readings {
  readonly comparisons: readonly Comparison[];
  readonly #parts: readonly { readonly inquiry: Inquiry; readonly comparison: Comparison }[];

  /** @param describe gives a read's references. They are taken once. */
  constructor(
    inquiries: readonly Inquiry[],
    describe = (inquiry: Inquiry): ReadDescription => inquiry.description,
  ) {
    const all = inquiries.map(({ description }) => description);
    this.#parts = inquiries.flatMap((inquiry) =>
      tablesOf(describe(inquiry), all).map((read) => ({
        inquiry,
        comparison: new Comparison(read),
      })),
    );
    this.comparisons = this.#parts.map(({ comparison }) => comparison);
  }

  of({ id, progress }: Write): readonly Reading[] {
    return this.#parts.flatMap(({ inquiry, comparison }) => {
      const { read, whole } = comparison;
      const answer = inquiry.answers.get(id);
      if (answer === undefined) return [];
      return readingBy(
        comparison,
        inTable(answer, read.table),
        progress ?? whole,
        read.proof.before[id],
      );
    });
  }
}
