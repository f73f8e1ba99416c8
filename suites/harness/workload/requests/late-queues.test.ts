/**
 * Sends seeded loads to a fake application whose ledger (ledger.ts) is behind a late queue. The
 * verdicts must match its tables, as they are once the queue is empty.
 */
import t from "tap";
import { forkRandom } from "../../../../harness/workload/random/forked-random.ts";
import { sized } from "../../../support/size.ts";
import { BY_ID, Ledger, ledgerFile, type Outcome, TABLES } from "./ledger.ts";
import { proved } from "./shop.ts";

t.setTimeout(300_000);
const CORRECT: readonly Outcome[] = [
  [TABLES, [201]],
  [TABLES, null],
  [TABLES, [503]],
  [[], null],
];
const DRAIN_MS = 20_000;

for (let seed = 1; seed <= sized({ small: 4, full: 60 }); seed += 1) {
  await t.test(`seed ${seed}`, async (t) => {
    const random = forkRandom(seed, "late queues");
    const retries = random.below(2) === 0;
    const reads = { ...BY_ID, ...(random.below(2) === 0 && { "read-ledger": "/ledger" }) };
    const shop = new Ledger();
    const file = ledgerFile(reads, retries ? "# @retry" : "");
    const load = await proved(t, shop, file, { drainMs: DRAIN_MS, skipsPauses: true });
    shop.isIdempotent = random.below(3) > 0;
    const old = new Set(shop.rows.ledger);
    let deliveredMs = Number.POSITIVE_INFINITY;
    shop.onRead = (line, found) =>
      line.includes("ledger") && load.nowMs() < deliveredMs
        ? [200, found.filter((row) => old.has(row))]
        : undefined;
    const outcomes = random.below(2) === 0 ? CORRECT : [...CORRECT, [["orders"], null] as const];
    await load.write(1);
    shop.next.push(
      ...Array.from({ length: 8 }, () => outcomes[random.below(outcomes.length)] as Outcome),
    );
    await load.write(12);
    await load.load.finishRetries(Number.MAX_SAFE_INTEGER);
    shop.next.length = 0;
    deliveredMs = load.nowMs() + random.below(DRAIN_MS);

    const { orders, ledger } = shop.rows;
    const isPartial = orders.some((row) => !ledger.includes(row));
    const isDoubled = new Set(orders).size < orders.length;
    const { durability, atomicity = "", duplicates = "" } = await load.judge();
    const found = [`${durability}\n${atomicity}`, duplicates].map((it) => /^fail/m.test(it));
    const results = [durability, atomicity, duplicates].join("\n");
    t.same(found, [isPartial, isDoubled], results);
    t.notMatch(results, /^unknown/m);
  });
}
