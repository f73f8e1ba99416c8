/**
 * Enumerates what a crash can do to one write of a request file, and holds each verdict against what
 * a mock application has stored. The real client sends the requests and records the history.
 */
import t from "tap";
import { HUNG_AFTER_MS } from "../../support/hung.ts";
import { sampled } from "../../support/size.ts";
import { proved, type Reply, Shop } from "../workload/requests/shop.ts";

t.setTimeout(HUNG_AFTER_MS);

const READS = {
  id: "GET http://cluster/rows/{{id}}",
  listing: "GET http://cluster/rows",
  reply: "GET http://cluster/rows/{{write.response.body.$.key}}",
  rule: "# @expect $.rows == ROWS\nGET http://cluster/count/{{id}}",
};
/** The rows of a write, and the time of its worker. The slowest takes longer than the whole proof. */
const SHAPES = [
  [1, 0],
  [1, 400],
  [2, 0],
  [2, 400],
  [2, 3_000],
] as const;
const ENDINGS = ["acknowledged", "cut off", "5xx", "retried", "retried without a key"] as const;
type Ending = (typeof ENDINGS)[number];

interface Stored {
  readonly hasOrder: boolean;
  readonly rows: number;
}

/** Stores an order and some rows for each write. A worker adds the last row. */
class Books extends Shop {
  readonly known = new Set<string>();
  readonly rows = new Map<string, number[]>();
  skippedMs = 0;
  crash: (Stored & { readonly ending: Ending }) | undefined;
  hasKeys = true;
  victim = "";
  readonly size: number;
  readonly workerMs: number;

  constructor(size: number, workerMs: number) {
    super();
    this.size = size;
    this.workerMs = workerMs;
  }

  override handle: Shop["handle"] = ({ line, body }): Reply => {
    const [method, table, key] = line.split(/ ?\//);
    if (method === "POST") return this.#write(body);
    if (table === "orders") return this.known.has(key ?? "") ? [200, { key }] : [404];
    const rowsOf = (id: string) =>
      (this.rows.get(id) ?? []).flatMap((at, part) => (at <= this.skippedMs ? { id, part } : []));
    const rows = key === undefined ? [...this.rows.keys()].flatMap(rowsOf) : rowsOf(key);
    if (table === "rows") return [200, rows];
    return rows.length === 0 ? [404] : [200, { rows: rows.length }];
  };

  #write(id: string): Reply {
    const { crash } = this;
    this.crash = undefined;
    const { hasOrder, rows } = crash ?? { hasOrder: true, rows: this.size };
    if (!(this.hasKeys && this.known.has(id))) {
      const times = Array.from({ length: rows }, (_, index) =>
        index + 1 === this.size ? this.skippedMs + this.workerMs : 0,
      );
      this.rows.set(id, [...(this.rows.get(id) ?? []), ...times]);
    }
    if (hasOrder) this.known.add(id);
    if (crash === undefined) return [201, { key: id }];
    this.victim = id;
    if (crash.ending === "acknowledged") return [201, { key: id }];
    return crash.ending === "5xx" ? [503] : null;
  }
}

/** The checks that must fail, from the tables alone. */
function truth(books: Books, kind: string, ending: Ending): string[] {
  const hasOrder = books.known.has(books.victim);
  const rows = books.rows.get(books.victim)?.length ?? 0;
  const isAcknowledged = ending !== "cut off" && ending !== "5xx";
  if (!isAcknowledged && (kind === "reply" || (!hasOrder && rows === 0))) return [];
  // A larger number is no copy. It only breaks the rule.
  const isDoubled = rows > books.size && kind !== "rule";
  const isWhole = hasOrder && (rows === books.size || isDoubled);
  const missing = isAcknowledged ? "durability" : "atomicity";
  return [...(isWhole ? [] : [missing]), ...(isDoubled ? ["duplicates"] : [])];
}

function statesOf(size: number): Stored[] {
  const withOrder = Array.from({ length: size + 2 }, (_, rows) => ({ hasOrder: true, rows }));
  return [{ hasOrder: false, rows: 0 }, { hasOrder: false, rows: size }, ...withOrder];
}

async function mismatches(books: Books, kind: keyof typeof READS, endings: readonly Ending[]) {
  const retry = endings.includes("retried") ? "# @retry\n" : "";
  const file = [
    `### write\n${retry}POST http://cluster/orders\n\n{{id}}`,
    "### read\nGET http://cluster/orders/{{id}}",
    `### read-rows\n${READS[kind].replace("ROWS", `${books.size}`)}`,
  ].join("\n");
  const onSkip = (ms: number) => {
    books.skippedMs += ms;
  };
  const { nextRun } = await proved(t, books, file, { drainMs: 4_000, skipsPauses: true, onSkip });
  // A run lasts longer than its worker takes.
  books.skippedMs += books.workerMs;
  // The listing stays short, but keeps the writes of the proof.
  const proven = [...books.rows.keys()];
  const wrong: string[] = [];
  for (const ending of endings) {
    for (const state of statesOf(books.size)) {
      for (const id of books.rows.keys()) if (!proven.includes(id)) books.rows.delete(id);
      const load = await nextRun();
      await load.write(1);
      books.crash = { ...state, ending };
      books.hasKeys = ending !== "retried without a key";
      await load.write(1);
      load.fault();
      const { durability, atomicity, duplicates, reads } = await load.judge();
      const checks = { durability, atomicity, duplicates, reads };
      load.close();
      const found = Object.entries(checks).flatMap(([name, text = "pass"]) =>
        text.startsWith("pass") ? [] : text.startsWith("fail") ? name : text,
      );
      const expected = truth(books, kind, ending);
      if (found.sort().join() !== expected.sort().join())
        wrong.push(
          `${ending}, ${JSON.stringify(state)}: ${found.join()} in place of ${expected.join()}`,
        );
    }
  }
  return wrong;
}

for (const kind of sampled(["id", "listing", "reply", "rule"], 1)) {
  await t.test(`a read by ${kind}`, async (t) => {
    for (const [size, workerMs] of sampled(SHAPES, 1))
      for (const endings of [ENDINGS.slice(0, 3), ENDINGS.slice(3)]) {
        const wrong = await mismatches(new Books(size, workerMs), kind, endings);
        t.same(wrong, [], `${size} rows, a worker of ${workerMs} ms: ${endings.join(", ")}`);
      }
  });
}
