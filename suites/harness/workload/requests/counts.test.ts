/** `COUNT`: what a fault has done to the tables fails, and what happens without one does not. */
import t from "tap";
import { COUNTED, counting, Store } from "./store.ts";

const allowing = (line: string | undefined, text = COUNTED) =>
  text.replace("COUNT db", `${line}\nCOUNT db`);
const RETRIED = COUNTED.replace("POST", "# @retry\nPOST");

await t.test("a correct application passes, and the proof prints its steps", async (t) => {
  const store = new Store();
  store.tick = () => store.tables.set("sessions", Math.ceil(store.ids.size / 10));
  const load = await counting(t, store);
  store.interrupt({});
  store.interrupt({});
  store.interrupt({ orders: 1, lines: 2 });
  await load.crash();
  const result = await load.judge();
  t.match(load.purposes[0], /checks what each write adds: lines \+2, orders \+1$/);
  t.match(
    result.durability,
    /^pass: none of \d+ acknowledged writes missing from lines and orders/,
  );
  t.match(result.durability, "a total alone could miss up to 2 lost writes");
  t.match(result.duplicates, "a total alone could take up to 1 copy");
  t.match(result.durability, "not checked: sessions (not in proportion to the writes)");
  t.match(result.atomicity, /^pass: none half done: lines and orders have \d+ writes$/);
  t.match(result.duplicates, /^pass: no more than the \d+ writes sent/);
  t.ok(load.provedMs <= 3_000, "the proof waits once");
  t.equal(load.skippedMs(), 5_000, "and the read-back not at all");
  t.equal(store.repeatedFaults, 0);
});

await t.test("a half-done write fails, and passes with the printed line", async (t) => {
  const judge = async (text: string) => {
    const store = new Store({ posts: 1, terms: 1, meta: 2 });
    const load = await counting(t, store, text);
    store.interrupt({ posts: 1 });
    store.interrupt({ posts: 1, terms: 1 });
    await load.crash();
    return load.judge();
  };
  const { atomicity, durability, stories } = await judge(COUNTED);
  t.match(
    atomicity,
    /^fail: at least 2 writes half done: posts has 30 writes, terms 29, and meta 28$/,
  );
  t.match(durability, /^pass/);
  t.match(stories[0]?.remedy, "Counts cannot tell");
  t.equal(stories[0]?.allow?.line, "# @allow partial posts terms");
  const allowed = await judge(allowing(stories[0]?.allow?.line));
  t.match(allowed.atomicity, /^pass: meta has 28 writes; @allow accepts that posts has/);
  t.match((await judge(allowing("# @allow partial posts"))).atomicity, /^fail/);
});

await t.test("one table shows a half-done write if its rows are no multiple", async (t) => {
  const store = new Store({ lines: 3 });
  const load = await counting(t, store);
  store.interrupt({ lines: 2 });
  await load.crash();
  t.match((await load.judge()).atomicity, /^fail: .* lines has \d+\.67 writes/);
});

await t.test("tables that have lost writes are not compared, and the result says so", async (t) => {
  const store = new Store();
  const load = await counting(t, store);
  store.interrupt({});
  for (const [table, rows] of Object.entries({ orders: 5, lines: 10 }))
    store.tables.set(table, Number(store.tables.get(table)) - rows);
  await load.crash();
  const { durability, atomicity } = await load.judge();
  t.match(durability, /^fail/);
  t.match(atomicity, "a total with lost or doubled writes is not compared");
});

await t.test("a table must agree with a read by id", async (t) => {
  for (const [rows, verdict] of [
    [0, /^pass/],
    [1, /^fail: .*the other reads show at most/],
  ] as const) {
    const store = new Store({ files: 1 });
    const load = await counting(
      t,
      store,
      `${COUNTED}\n### read\nGET http://cluster/orders/{{id}}\n`,
    );
    store.interrupt({ files: rows });
    await load.crash();
    const result = await load.judge();
    t.match(result.atomicity, verdict);
    t.notMatch(result.durability, "could miss");
  }
});

await t.test("lost rows fail, and an emptied cache passes with the printed line", async (t) => {
  const judge = async (text: string, lost: Record<string, number> = {}) => {
    const store = new Store({ pages: 1, cache: 1 });
    store.restart = () => store.tables.set("cache", 0);
    const load = await counting(t, store, text);
    store.add(lost);
    await load.crash();
    return load.judge();
  };
  const { durability, stories, lost, oldestMs } = await judge(COUNTED);
  t.match(durability, /^fail: at least \d+ of \d+ acknowledged writes missing: cache has/);
  t.ok(lost > 20);
  t.equal(oldestMs, null, "counts do not show the age");
  t.equal(stories[0]?.allow?.line, "# @allow loss cache");
  t.match((await judge(allowing("# @allow loss cache"))).durability, /^pass: .*@allow accepts/);
  const other = await judge(allowing("# @allow loss cache"), { pages: -1 });
  t.match(other.durability, /^fail: at least 1 of .* pages has/);
});

await t.test("a time allows only as many losses as there were young writes", async (t) => {
  for (const [lost, verdict] of [
    [3, /^pass/],
    [4, /^fail/],
  ] as const) {
    const store = new Store({ orders: 1 });
    const load = await counting(t, store, allowing("# @allow loss 2s orders"));
    await load.write(3);
    store.add({ orders: -lost });
    await load.crash();
    t.match((await load.judge()).durability, verdict);
  }
});

await t.test("a refund passes with the printed line", async (t) => {
  const judge = async (text: string) => {
    const store = new Store({ ledger: 1, bookings: 1 });
    const load = await counting(t, store, text);
    store.interrupt({ ledger: 2 });
    await load.crash();
    return load.judge();
  };
  const line = (await judge(COUNTED)).stories[0]?.allow?.line;
  t.equal(line, "# @allow partial ledger");
  t.same((await judge(allowing(line))).stories, []);
});

await t.test("rows of each start are not blamed, but work that a start repeats is", async (t) => {
  const judge = async (rowsOf: (store: Store) => number) => {
    const store = new Store({ orders: 1, log: 1 });
    store.restart = () => store.add({ log: rowsOf(store) });
    const load = await counting(t, store);
    await load.crash();
    await load.crash();
    return { ...(await load.judge()), faults: store.repeatedFaults };
  };
  const ofStarts = await judge(() => 20);
  t.match(ofStarts.duplicates, /^pass: .* in orders.*not checked: log \(growing with each start\)/);
  t.same(ofStarts.stories, []);
  const resent = await judge(({ ids }) => ids.size);
  t.match(resent.duplicates, /^fail: more than the \d+ writes sent: log has/);
  t.equal(resent.faults, 2);
  t.equal(resent.stories[0]?.allow?.line, "# @allow duplicates log");
});

await t.test(
  "a log of attempts is not blamed, but a write that a retry stores again is",
  async (t) => {
    for (const isIdempotent of [true, false]) {
      const store = new Store();
      const { write } = store;
      store.write = (id) => {
        store.add({ attempts: 1 });
        if (!isIdempotent) store.ids.delete(id);
        return write(id);
      };
      const load = await counting(t, store, RETRIED);
      store.interrupt({ attempts: 1, orders: 1, lines: 2 }, true);
      await load.crash();
      const { duplicates } = await load.judge();
      t.match(
        duplicates,
        isIdempotent ? /^pass: .*attempts \(growing with each attempt\)/ : /^fail/,
      );
    }
  },
);

await t.test("a cut write of several requests may have added its first steps", async (t) => {
  const text = COUNTED.replace(
    "### write\n",
    "### write-cart\nPOST http://cluster/carts/c{{id}}\n\n### write-pay\n",
  );
  for (const [rows, verdict] of [
    [{}, undefined],
    [{ orders: 1 }, "atomicity"],
  ] as const) {
    const store = new Store({ orders: 1, payments: 1 });
    const { write } = store;
    store.write = (id) => (id.startsWith("c") ? (store.add({ carts: 1 }), [201]) : write(id));
    const load = await counting(t, store, text);
    store.interrupt({ carts: 1 });
    await load.write(1);
    store.next.push(store.write);
    store.interrupt(rows);
    await load.write(1);
    await load.crash();
    t.equal((await load.judge()).stories[0]?.check, verdict);
  }
});

await t.test("a retry that is refused for good fails if the counts lack it", async (t) => {
  for (const isStored of [false, true]) {
    const store = new Store();
    const load = await counting(t, store, RETRIED);
    const { write } = store;
    store.next.push((locked) => {
      store.write = (id) => (id === locked ? [423] : write(id));
      return isStored ? (write(locked), null) : null;
    });
    await load.crash();
    t.match((await load.judge()).retries, isStored ? /^pass/ : /^fail/);
  }
});

await t.test("the proof refuses what would check nothing", async (t) => {
  await t.rejects(counting(t, new Store({})), /nothing that is counted grows/);
  await t.rejects(
    counting(t, new Store(), allowing("# @allow partial order")),
    /a\.http:5: read-tables has no table or total named order\n/,
  );
});
