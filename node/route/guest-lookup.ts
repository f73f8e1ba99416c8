/**
 * Resolves the name of a guest's host once for each boot. Lookups of their own would finish in any
 * order, so connections would overtake each other on their way to the guest (rule RT8).
 */
import { lookup } from "node:dns";
import type { LookupFunction } from "node:net";

type Answer = Parameters<Parameters<LookupFunction>[2]>;

/** Returns a lookup that answers in the order of its calls. It remembers no failure. */
export function sharedLookup(resolve: LookupFunction = lookup): LookupFunction {
  const answers = new Map<string, Promise<Answer>>();
  return (name, options, done) => {
    const answer =
      answers.get(name) ??
      new Promise<Answer>((settle) =>
        resolve(name, options, (...result) => {
          if (result[0] !== null) queueMicrotask(() => answers.delete(name));
          settle(result);
        }),
      );
    answers.set(name, answer);
    void answer.then((result) => done(...result));
  };
}
