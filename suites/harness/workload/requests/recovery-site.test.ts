/** A forced promotion may lose a request file's last writes, but no older ones and no parts. */
import t, { type Test } from "tap";
import { checkConsistentPrefix } from "../../../../harness/check/dr/consistent-prefix.ts";
import { checkDurability } from "../../../../harness/check/durability/durability.ts";
import { checkRequestFile } from "../../../../harness/check/durability/request-file.ts";
import { isKeyValue, operationsOf } from "../../../../harness/check/shared/operations.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";
import { COUNTED, counting, Store } from "./store.ts";

const BY_ID = COUNTED.replace("read-tables\nCOUNT db", "read\nGET http://cluster/orders/{{id}}");
const BOTH = `${COUNTED}\n### read\nGET http://cluster/orders/{{id}}\n`;
/** The last report of the lag leaves this many writes unconfirmed. */
const UNCONFIRMED = 4;

function promotion(at: number, epoch: number): RunEvent[] {
  const role = { role: "active", epoch, parentEpoch: epoch - 1, isForced: epoch > 1 } as const;
  return [
    { at, source: "host a", what: "dr-role", site: epoch > 1 ? "recovery" : "primary", ...role },
    { at, source: "switch s1", what: "announce", state: "accepted", epoch },
  ];
}

/**
 * @param lost the writes that the copy lacks, where 1 is the last
 * @param rows a further change to the copy's tables
 */
async function promote(t: Test, text: string, lost: readonly number[], rows = {}) {
  const store = new Store();
  const load = await counting(t, store, text);
  const instant = (): number => {
    load.pass(1);
    const at = Math.round(1_000 * load.nowMs());
    load.pass(1);
    return at;
  };
  const report = (): RunEvent => {
    const at = instant();
    const lag = { epoch: 1, isKnown: true, clockMs: at / 1_000, lagMs: 0 };
    return { at, source: "host a", what: "dr-lag", ...lag };
  };
  const reports = [report(), report()];
  await load.write(UNCONFIRMED);
  const ids = [...store.ids];
  for (const place of lost) {
    store.ids.delete(ids.at(-place) ?? "");
    store.add({ orders: -1, lines: -2 });
  }
  store.add(rows);
  load.fault();
  const events = [...promotion(0, 1), ...reports, ...load.events, ...promotion(instant(), 2)];
  await load.write(5);
  await load.judge();
  const prefix = checkConsistentPrefix(operationsOf(load.history.lines), events);
  const surviving = prefix.surviving.filter(isKeyValue);
  const durability = checkDurability(surviving, events);
  const checks = [prefix.check, durability.check, ...checkRequestFile(surviving, events)];
  return {
    wrong: checks.flatMap(({ name, verdict }) => (verdict === "pass" ? [] : `${name} ${verdict}`)),
    lost: prefix.lost + durability.lost.acknowledged,
  };
}

for (const [name, text] of Object.entries({ "reads by id": BY_ID, COUNT: COUNTED, both: BOTH })) {
  await t.test(`${name}: the writes of the lag may be lost, and are counted`, async (t) => {
    for (const lost of [[], [1], [1, 2, 3, 4]])
      t.same(await promote(t, text, lost), { wrong: [], lost: lost.length });
  });

  await t.test(`${name}: a write that was reported as replicated may not`, async (t) => {
    const { wrong, lost } = await promote(t, text, [1, 2, 3, 4, 5]);
    t.match(wrong, [text === COUNTED ? "durability fail" : "consistent-prefix fail"]);
    t.equal(lost, 5);
  });
}

await t.test("a gap in the copy fails", async (t) => {
  t.match((await promote(t, BY_ID, [2])).wrong, ["consistent-prefix fail"]);
});

await t.test("a write at the cut must be whole or absent", async (t) => {
  for (const text of [COUNTED, BOTH])
    t.same((await promote(t, text, [1], { orders: 1 })).wrong, ["atomicity fail"]);
});
