/** The CPU time and memory of checking list-append histories, in Jepsen's JSON, which is the fastest to parse. */
import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execaNode } from "execa";
import { builtFile } from "../../../harness/support/package-paths.ts";
import { forkRandom, type Random } from "../../../harness/workload/forked-random.ts";
import type { Bench } from "./bench.ts";
import type { Cost } from "./list-append-cost.ts";
import { fact, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const TRANSACTIONS = 100_000;
const OPEN_KEYS = 10;
const APPENDS_PER_KEY = 32;
const BATCH = 10_000;
const ROUNDS = 3;

/** How many commits a transaction's snapshot may miss. Any lag allows write skew. */
const LAGS = { serializable: 0, "snapshot-isolation": 5 } as const;

export function listAppend(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (out) => {
    const rows: Row[] = [];
    for (const [level, lag] of Object.entries(LAGS)) {
      bench.say(`list-append, ${level}`);
      const file = join(out, "history.json");
      writeHistory(file, TRANSACTIONS, lag);
      const small = await leastCost(file, level, ROUNDS);
      if (lag > 0) {
        const { verdict } = await costOf(file, level, 0);
        const aim = { target: "unknown", isMet: verdict === "unknown" };
        rows.push(fact("A search for cycles past its budget", verdict, aim));
      }
      writeHistory(file, 10 * TRANSACTIONS, lag);
      rows.push(...rowsOf(level, small, await leastCost(file, level, bench.count(1, ROUNDS))));
    }
    return rows;
  });
}

function rowsOf(level: string, small: Cost, large: Cost): readonly Row[] {
  const atMost = (what: string, value: number, max: number, unit: string, note = ""): Row =>
    fact(`${level}: ${what}`, `${value.toFixed(unit === "MB" ? 0 : 1)} ${unit}${note}`, {
      target: `≤ ${max} ${unit}`,
      isMet: value <= max && small.verdict === "pass" && large.verdict === "pass",
    });
  const ms = (one: number, other: number): string =>
    ` (${one.toFixed(0)} ms, ${other.toFixed(0)} ms)`;
  const { checkMs, parseMs, peakMB } = small;
  return [
    atMost("100,000, check against parse", checkMs / parseMs, 5, "×", ms(checkMs, parseMs)),
    atMost("100,000, peak memory", peakMB, 1_000, "MB"),
    atMost(
      "ten times as many, check",
      large.checkMs / checkMs,
      12,
      "×",
      ms(large.checkMs, checkMs),
    ),
    atMost("ten times as many, peak memory", large.peakMB / peakMB, 12, "×"),
  ];
}

async function leastCost(file: string, level: string, rounds: number): Promise<Cost> {
  let least = await costOf(file, level);
  for (let round = 1; round < rounds; round += 1) {
    const cost = await costOf(file, level);
    if (cost.checkMs < least.checkMs) least = cost;
  }
  return least;
}

async function costOf(file: string, level: string, budgetMs = 600_000): Promise<Cost> {
  const script = builtFile("suites/tools/bench/list-append-cost.js");
  const { stdout } = await execaNode(script, [file, level, String(budgetMs)]);
  return JSON.parse(stdout) as Cost;
}

/** A list holds 1, 2, 3 and so on. `commits` has the transaction that appended each. */
interface StoredList {
  readonly key: number;
  readonly commits: number[];
}

/** The history of a database with snapshot isolation, in which the first committer wins. */
function writeHistory(file: string, count: number, lag: number): void {
  const random = forkRandom(1, "list-append");
  let keys = 0;
  const newList = (): StoredList => ({ key: keys++, commits: [] });
  let open = Array.from({ length: OPEN_KEYS }, newList);
  writeFileSync(file, "");
  for (let first = 0; first < count; first += BATCH) {
    const lines = Array.from({ length: BATCH }, (_, offset) => {
      open = open.map((list) => (list.commits.length < APPENDS_PER_KEY ? list : newList()));
      const index = first + offset;
      return transaction(open, { index, snapshot: index - random.below(lag + 1) }, random);
    });
    appendFileSync(file, lines.join(""));
  }
}

function transaction(
  open: readonly StoredList[],
  { index, snapshot }: { readonly index: number; readonly snapshot: number },
  random: Random,
): string {
  const picks = Array.from({ length: 1 + random.below(4) }, () => random.below(open.length));
  const steps = picks.flatMap((pick) => {
    const list = open[pick];
    return list === undefined ? [] : { list, isAppend: random.below(2) === 0 };
  });
  // A transaction that would conflict takes a fresh snapshot instead of aborting.
  const conflicts = steps.some((it) => it.isAppend && (it.list.commits.at(-1) ?? -1) >= snapshot);
  const isVisible = (commit: number): boolean => conflicts || commit < snapshot || commit === index;
  const done = steps.map(({ list: { key, commits }, isAppend }) =>
    isAppend
      ? (["append", key, commits.push(index)] as const)
      : (["r", key, commits.filter(isVisible).map((_, place) => place + 1)] as const),
  );
  const asked = done.map(([f, key, value]) => [f, key, f === "r" ? null : value]);
  const line = (type: string, value: unknown): string =>
    `${JSON.stringify({ type, process: index % 10, f: "txn", value })}\n`;
  return line("invoke", asked) + line("ok", done);
}
