/** `COUNT`: what tables do without a fault excuses a finding, unless it is a fault's lasting damage. */
import t from "tap";
import { COUNTED, counting, Store } from "./store.ts";

await t.test("a worker's rows are checked, however late they come", async (t) => {
  for (const everyMs of [2_000, 6_000, 20_000])
    for (const isDropped of [false, true]) {
      const store = new Store({ orders: 1, outbox: 1 });
      const { write } = store;
      store.write = (id) => {
        store.addAt(everyMs * (Math.floor(store.nowMs() / everyMs) + 1), { outbox: -1, mails: 1 });
        return write(id);
      };
      const load = await counting(t, store);
      load.pass(everyMs);
      await load.write(2);
      if (isDropped) store.dropJobs(1);
      await load.crash();
      const { durability, stories } = await load.judge();
      const name = `every ${everyMs} ms, ${isDropped ? "with" : "without"} a lost job`;
      t.match(
        durability,
        isDropped
          ? /^fail: at least 1 .*: mails has/
          : /^pass: .* from (mails and orders|orders and mails)/,
        name,
      );
      t.equal(stories.length, Number(isDropped), name);
    }
});

await t.test("a worker that a fault has stopped fails", async (t) => {
  const store = new Store({ orders: 1, mails: 1 });
  const load = await counting(t, store);
  store.restart = () => {
    store.write = () => (store.add({ orders: 1 }), [201]);
  };
  await load.crash();
  t.match(await load.judge(), {
    durability: /^fail: new writes no longer appear/,
    code: "writes-stalled",
  });
});

await t.test("what also happens without a fault is not blamed", async (t) => {
  const ticks: Record<string, (store: Store, seen: { rows: number[]; atMs: number }) => void> = {
    "a log that is trimmed": (store) => store.tables.set("log", store.ids.size % 17),
    "a rare further row": (store) => store.tables.set("log", Math.floor(store.ids.size * 1.04)),
    "a timer": (store) =>
      store.tables.set("log", store.ids.size + Math.floor(store.nowMs() / 7_000)),
    "rows that expire": (store, { rows }) => {
      while (rows.length < store.ids.size) rows.push(store.nowMs());
      store.tables.set("log", rows.filter((atMs) => store.nowMs() < atMs + 7_000).length);
    },
  };
  for (const [name, tick] of Object.entries(ticks)) {
    const store = new Store({ orders: 1 });
    const seen = { rows: [], atMs: 0 };
    store.tick = () => tick(store, seen);
    const load = await counting(t, store);
    await load.crash();
    const { durability, duplicates, stories } = await load.judge();
    t.match(load.purposes[0], "log +1", name);
    t.match(`${durability} ${duplicates}`, /^pass: .*; not checked: log/, name);
    t.same(stories, [], name);
  }
});

await t.test("files that refusals leave are not blamed, but their loss is", async (t) => {
  for (const every of [3, 12])
    for (const lost of [0, 30]) {
      const store = new Store({ rows: 1, files: 1 });
      const { write } = store;
      let count = 0;
      store.write = (id) => (++count % every === 0 ? (store.add({ files: 1 }), [409]) : write(id));
      const load = await counting(t, store);
      store.add({ files: -lost });
      store.interrupt({ files: 1 });
      await load.crash();
      const checks = (await load.judge()).stories.map(({ check }) => check);
      t.same(checks, lost === 0 ? [] : ["durability"], `every ${every}`);
    }
});

await t.test("late copies fail, also if they go on after a short wait", async (t) => {
  const store = new Store({ orders: 1, invoices: 1 });
  const load = await counting(t, store, COUNTED, 5_000);
  for (const inMs of [1_000, 12_000, 19_000]) store.addAt(store.nowMs() + inMs, { invoices: 1 });
  await load.crash();
  t.match((await load.judge()).duplicates, /^fail: .* invoices has/);
});

await t.test("lasting damage does not excuse itself", async (t) => {
  let count = 0;
  const damages: Record<string, [string, (store: Store) => unknown]> = {
    "a second consumer": ["duplicates", (store) => store.add({ mails: 2 })],
    "a dead partition": ["durability", (store) => store.add({ mails: ++count % 10 === 0 ? 0 : 1 })],
    "a dead worker": ["durability", () => undefined],
    "a slow worker": [
      "durability",
      (store) => store.addAt(30_000 * Math.ceil(store.nowMs() / 30_000), { mails: 1 }),
    ],
  };
  for (const [name, [check, work]] of Object.entries(damages)) {
    const store = Object.assign(new Store({ orders: 1, mails: 1 }), { probePeriodMs: 20 });
    const load = await counting(t, store);
    if (name.endsWith("worker")) store.add({ mails: -1 });
    store.restart = () => {
      store.write = () => (store.add({ orders: 1 }), work(store), [201]);
    };
    await load.crash();
    await load.write(20);
    t.equal((await load.judge()).stories[0]?.check, check, name);
  }
});

await t.test("a table that stops between faults may be full, and gets its line", async (t) => {
  const store = new Store({ orders: 1 });
  store.tick = () => store.tables.set("log", Math.min(16, store.ids.size));
  const load = await counting(t, store);
  await load.crash();
  t.match((await load.judge()).durability, /^unknown: .*size limit.*"# @allow loss log"/);
});

await t.test(
  "a start may log late and unevenly, but not repeat the only table's rows",
  async (t) => {
    for (const [rows, verdict] of [
      [{ orders: 1, log: 1 }, /^pass/],
      [{ log: 1 }, /^fail/],
    ] as const) {
      const store = new Store(rows);
      const load = await counting(t, store);
      store.restart = () => store.addAt(store.nowMs() + 5_000, { log: 20 + store.repeatedFaults });
      await load.crash();
      load.pass(6_000);
      t.match((await load.judge()).duplicates, verdict);
    }
  },
);
