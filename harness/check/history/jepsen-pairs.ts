/** Matches the invocations of a Jepsen history with their completions. */
import { badHistory } from "./bad-history.ts";
import type { Entry } from "./jepsen-syntax.ts";

/** An entry and its place in the file, which serves as its time. */
export interface Placed {
  readonly entry: Entry;
  readonly at: number;
}

export interface Pair extends Placed {
  completion: Placed | null;
}

const COMPLETIONS = ["ok", "fail", "info"];

/** In invocation order. @throws HarnessError BAD_RECORD naming the line */
export function pairsOf(entries: readonly Entry[], name: string): readonly Readonly<Pair>[] {
  const pairs: Pair[] = [];
  const open = new Map<number, Pair>();
  for (const [at, entry] of entries.entries()) {
    const { process, type, f, line } = entry;
    const pending = open.get(process);
    if (type === "invoke") {
      if (pending !== undefined) {
        const why = `process ${process} has not completed its operation on line ${pending.entry.line}`;
        throw badHistory(name, line, why);
      }
      const pair = { entry, at, completion: null };
      pairs.push(pair);
      open.set(process, pair);
      continue;
    }
    if (pending?.entry.f !== f) {
      throw badHistory(name, line, `process ${process} completes a :${f} that it did not invoke`);
    }
    if (!COMPLETIONS.includes(type)) {
      throw badHistory(name, line, `expected :invoke, :ok, :fail or :info, got :${type}`);
    }
    pending.completion = { entry, at };
    open.delete(process);
  }
  return pairs;
}
