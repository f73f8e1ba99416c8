/** A forced promotion may lose a request file's last writes, but no older ones and no parts. */
import t, { type Test } from "tap";
import { checkConsistentPrefix } from "../../../../harness/check/dr/consistent-prefix.ts";
import { checkDurability } from "../../../../harness/check/durability/durability.ts";
import { checkRequestFile } from "../../../../harness/check/durability/request-file.ts";
import { isKeyValue, operationsOf } from "../../../../harness/check/shared/operations.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";
import { fullSizeTest } from "../../../support/size.ts";
import { proved, shopWith } from "./shop.ts";
import { COUNTED, counting, type Row, Store } from "./store.ts";

t.setTimeout(300_000);
const BY_ID = COUNTED.replace("read-tables\nCOUNT db", "read\nGET http://cluster/orders/{{id}}");
const BOTH = `${COUNTED}\n### read\nGET http://cluster/orders/{{id}}\n`;
const SETTING =
  "### write\nPUT http://cluster/title\n\ntitle-{{id}}\n\n### read\nGET http://cluster/title\n";
/** The last report of the lag leaves this many writes unconfirmed. */
const UNCONFIRMED = 4;

function promotion(at: number, epoch: number): RunEvent[] {
  const role = { role: "active", epoch, parentEpoch: epoch - 1, isForced: epoch > 1 } as const;
  return [
    { at, source: "host a", what: "dr-role", site: epoch > 1 ? "recovery" : "primary", ...role },
    { at, source: "switch s1", what: "announce", state: "accepted", epoch },
  ];
}

type Load = Awaited<ReturnType<typeof proved>>;

/** @param cuts for each forced promotion, takes from the application what the copy lacks */
async function judgePromotions(load: Load, pass: (ms: number) => void, cuts: (() => void)[]) {
  const instant = (): number => {
    pass(1);
    const at = Math.round(1_000 * load.nowMs());
    pass(1);
    return at;
  };
  const events = promotion(0, 1);
  for (const [index, cut] of cuts.entries()) {
    const epoch = index + 1;
    for (const at of [instant(), instant()]) {
      const lag = { epoch, isKnown: true, clockMs: at / 1_000, lagMs: 0 };
      events.push({ at, source: "host a", what: "dr-lag", ...lag });
    }
    await load.write(UNCONFIRMED);
    cut();
    load.fault();
    events.push(...load.events.slice(-1), ...promotion(instant(), epoch + 1));
    await load.write(5);
  }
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

/**
 * @param lost for each promotion, the writes that the copy lacks, where 1 is the last
 * @param keepsOrders the copy lacks only their lines
 */
async function promote(t: Test, text: string, lost: readonly number[][], keepsOrders = false) {
  const store = new Store();
  const load = await counting(t, store, text);
  const cuts = lost.map((places) => () => {
    const ids = [...store.ids];
    for (const place of places) {
      const orders = store.rowsOf("orders", ids.at(-place));
      const isOwn = (line: Row) => line["order"] === orders[0]?.["key"];
      store.remove("lines", store.rows("lines").filter(isOwn));
      if (!keepsOrders) store.remove("orders", orders);
    }
  });
  return judgePromotions(load, load.pass, cuts);
}

/** @param lost how many of the last titles the copy lacks */
async function promoteSetting(t: Test, lost: number) {
  const titles = ["Untitled"];
  const shop = shopWith(({ line, body }) => {
    if (!line.startsWith("GET")) titles.push(body);
    return [200, { title: titles.at(-1) }];
  });
  const load = await proved(t, shop, SETTING, { skipsPauses: true });
  await load.write(10);
  load.load.phase("fault");
  const cut = () => titles.splice(titles.length - lost);
  return judgePromotions(load, (ms) => load.skip(ms), [cut]);
}

for (const [name, text] of Object.entries({ "reads by id": BY_ID, COUNT: COUNTED, both: BOTH })) {
  await t.test(`${name}: the writes of the lag may be lost, and are counted`, async (t) => {
    for (const lost of [[], [1], [1, 2, 3, 4]])
      t.same(await promote(t, text, [lost]), { wrong: [], lost: lost.length });
  });

  await t.test(`${name}: a write that was reported as replicated may not`, async (t) => {
    const { wrong, lost } = await promote(t, text, [[1, 2, 3, 4, 5]]);
    t.match(wrong, ["consistent-prefix fail"]);
    t.equal(lost, 5);
  });

  await fullSizeTest(`${name}: two promotions may each lose their lag, and no more`, async (t) => {
    const lag = [1, 2, 3, 4];
    t.same(await promote(t, text, [[1], [1, 2]]), { wrong: [], lost: 3 });
    t.same(await promote(t, text, [lag, lag]), { wrong: [], lost: 8 });
    t.match(await promote(t, text, [lag, [...lag, 5]]), { wrong: [/fail/], lost: 9 });
  });

  await fullSizeTest(`${name}: an allowed loss is counted once`, async (t) => {
    const allowed = text.replace(/^(COUNT|GET)/gm, "# @allow loss 1s\n$1");
    t.same(await promote(t, allowed, [[1, 2]]), { wrong: [], lost: 2 });
  });
}

await t.test("a gap in the copy fails", async (t) => {
  t.match((await promote(t, BY_ID, [[2]])).wrong, ["consistent-prefix fail"]);
});

await t.test("a write at the cut must be whole or absent", async (t) => {
  for (const text of [COUNTED, BOTH])
    t.same((await promote(t, text, [[1]], true)).wrong, ["durability fail"]);
});

await t.test("an overwritten value may go back within the lag, and no further", async (t) => {
  for (const lost of [0, 1, UNCONFIRMED])
    t.same(await promoteSetting(t, lost), { wrong: [], lost });
  t.match(await promoteSetting(t, 5), { wrong: [/fail/], lost: 5 });
});
