/** A live cluster reads its own writes back after an incident, by the rule of a run. */
import t from "tap";
import { KEPT_MAX } from "../../../../../chaos/uses/cluster/writes/kept-writes.ts";
import { factText } from "../../../../../reports/model/fact.ts";
import { writeFacts } from "../../../../../reports/model/lost-writes.ts";
import { BY_NUMBER, fileOf, Shop, shopWith } from "../../../../harness/workload/requests/shop.ts";
import { COUNTED, Store } from "../../../../harness/workload/requests/store.ts";
import { waitFor } from "../../../../support/command.ts";
import { live, shopOf } from "../live-store.ts";

const WRITE = "### write\nPOST http://cluster/orders/{{id}}\n\n";
const BY_ID = `${WRITE}### read\nGET http://cluster/orders/{{id}}\n`;

/** Another client adds and deletes rows all the time, so no total has a step. */
function sharedStore(): Store {
  const store = new Store((own, id) => {
    for (const table of ["orders", "cards"]) own.insert(table, { ref: `web-${id}`, state: "paid" });
  });
  store.tick = () => {
    store.insert("orders", { ref: "other", state: "open" });
    store.remove("users", store.rows("users").slice(0, 1));
  };
  return store;
}

function lose(store: Store, ids: readonly string[], tables = ["orders", "cards"]): void {
  for (const table of tables)
    store.remove(
      table,
      ids.flatMap((id) => store.rowsOf(table, id)),
    );
}

for (const [name, file] of Object.entries({ "a COUNT": COUNTED, "a read by id": BY_ID }))
  await t.test(`${name} finds the lost writes of each incident, and no others`, async (t) => {
    const store = sharedStore();
    const { check, settle, write } = await live(t, shopOf(store), file, store);
    check.follow("first");
    const first = await settle();
    t.has(first, { state: "checked", lost: 0, acknowledged: store.ids.length });
    await write(5);
    // The first of them was intact after the first incident.
    const gone = [store.ids[0] ?? "", ...store.ids.slice(-3)];
    lose(store, gone);
    check.follow("second");
    t.has(await settle("second"), { state: "checked", lost: 4, lostIds: gone.map(Number) });
    check.follow("third");
    t.has(await settle("third"), { state: "checked", lost: 0 }, "a write is lost only once");
  });

await t.test("a damaged write is lost, and a part of an open one is half done", async (t) => {
  const store = sharedStore();
  const { check, settle, write } = await live(t, shopOf(store), COUNTED, store);
  lose(store, store.ids.slice(-1), ["cards"]);
  Object.assign(store.rowsOf("orders", store.ids.at(-2))[0] ?? {}, { state: "failed" });
  store.interrupt((id) => store.insert("orders", { ref: `web-${id}`, state: "paid" }));
  store.interrupt((id, line) => store.write(id, line));
  store.interrupt();
  await write(3);
  check.follow("first");
  t.has(await settle(), { lost: 2, halfDone: 1, interrupted: 3, reads: ["cards", "orders"] });
  store.interrupt();
  await write();
  check.follow("second");
  t.has(await settle("second"), { lost: 0, halfDone: 0, interrupted: 1 });
});

await t.test("a write that a queue delivers late is not lost", async (t) => {
  let delayMs = 1_000;
  const store = new Store((own, id) => own.after(delayMs, () => own.insert("mails", { id })));
  const { check, settle, write, figures, readAfter } = await live(t, shopOf(store), COUNTED, store);
  delayMs = 60_000;
  await write(2);
  delayMs = 0;
  check.follow("first");
  await readAfter(2_000);
  const waiting = figures.get("first");
  t.match(waiting && factText(writeFacts({ writes: waiting })[0]), /^2 so far .*waiting/);
  t.has(await settle(), { state: "checked", lost: 0 });
});

await t.test("no loss is denied without a reading", async (t) => {
  const store = sharedStore();
  const { check, settle, figures } = await live(t, shopOf(store), COUNTED, store);
  lose(store, store.ids.slice(-2));
  check.follow("first");
  t.has(figures.get("first"), { state: "pending", lost: null });
  check.follow("second");
  t.match(figures.get("first"), { state: "not-checked", lost: null, why: /next incident/ });
  store.isDown = true;
  t.match(await settle("second"), { state: "not-checked", lost: null, why: /db does not run/ });
  store.isDown = false;
  check.follow("third");
  t.has(await settle("third"), { state: "checked", lost: 2 });
});

await t.test("a second failure in an incident takes back its result", async (t) => {
  const store = sharedStore();
  const shop = shopOf(store);
  const { check, settle, figures, readAfter, skip, write } = await live(t, shop, BY_ID, store);
  check.follow("first");
  await readAfter(2_000);
  t.has(figures.get("first"), { state: "checked", lost: 0 });
  check.disturb();
  t.has(figures.get("first"), { state: "pending", lost: null });
  // The failure comes when the reading has seen the oldest write.
  const { read } = store;
  let reads = 0;
  store.read = (id, line) => {
    reads += 1;
    if (reads === 10) {
      lose(store, store.ids.slice(0, 1));
      check.disturb();
    }
    return read(id, line);
  };
  skip(2_000);
  await write();
  await waitFor(() => reads === 10);
  await write(3);
  t.equal(reads, 10, "nothing is read until the cluster is calm");
  t.has(await settle(), { state: "checked", lost: 1 });
});

await t.test("an incident before the proof is not checked", async (t) => {
  const store = sharedStore();
  const { check, settle } = await live(t, shopOf(store), COUNTED, store, true);
  check.follow("first");
  t.match(await settle(), { state: "not-checked", lost: null, why: /not been tested/ });
});

await t.test("reads that cannot tell are left out", async (t) => {
  const blind = {
    "": /has no read/,
    "### read\nCOUNT app\n": /read needs app, in which this cluster runs no commands/,
    "### read\nCOUNT db\n": /read follows no single write/,
    "### read\n# @total $.sum\nGET http://cluster/sum\n": /read follows no single write/,
    "### read\nGET http://cluster/orders/{{id}}\n": /a\.http:\d+: the read did not find/,
  };
  for (const [read, why] of Object.entries(blind)) {
    const store = new Store((own) => own.add("accounts", "sum", 1));
    store.read = (id) => (id === "" ? [200, store.rows("accounts")[0]] : [404]);
    const { check, settle } = await live(t, shopOf(store), WRITE + read, store);
    check.follow("first");
    t.match(await settle(), { state: "not-checked", lost: null, why });
  }
  const store = sharedStore();
  const { check } = await live(t, shopOf(store), `${BY_ID}### read-files\nCOUNT app /x\n`, store);
  t.match(check.status(), { state: "ready", reads: ["read"], notes: [/^read-files needs app/] });
});

await t.test("another client's write at the address of a lost one hides nothing", async (t) => {
  const shop = new Shop();
  const { check, settle } = await live(t, shop, fileOf(BY_NUMBER));
  shop.orders.splice(-2, 2, "tea-other", "tea-other");
  check.follow("first");
  t.has(await settle(), { state: "checked", lost: 2 });

  const anonymous = shopWith(({ line }, usual) => {
    const reply = usual();
    return line.startsWith("GET") && reply?.[0] === 200 ? [200, { state: "paid" }] : reply;
  });
  const other = await live(t, anonymous, fileOf(BY_NUMBER));
  t.match(other.check.status(), { state: "not-checked" });
});

await t.test("a listing loses writes, but a full one is not checked", async (t) => {
  let size = Number.POSITIVE_INFINITY;
  const shop = shopWith(({ line }, usual) =>
    line === "GET /orders" ? [200, shop.orders.slice(-size).map((item) => ({ item }))] : usual(),
  );
  const { check, settle } = await live(t, shop, fileOf("/orders"));
  shop.orders.splice(-3);
  check.follow("first");
  t.has(await settle(), { state: "checked", lost: 3 });
  size = 110;
  check.follow("second");
  t.match(await settle("second"), { state: "not-checked", lost: null, why: /size limit/ });
});

await t.test("the reads stay bounded, and a larger loss is a lower bound", async (t) => {
  const stored = new Set<string | undefined>();
  const shop = shopWith(({ line }) => {
    const id = line.split("/")[2];
    if (line.startsWith("GET")) return stored.has(id) ? [200, { id }] : [404];
    stored.add(id);
    return [201];
  });
  const { check, figures, readAfter, settle, write } = await live(t, shop, BY_ID);
  await write(KEPT_MAX + 200);
  const before = shop.seen.length;
  check.follow("first");
  await readAfter(2_000);
  t.has(figures.get("first"), { state: "checked", lost: 0, acknowledged: KEPT_MAX + 1 });
  t.ok(shop.seen.length - before < KEPT_MAX + 10);
  stored.clear();
  check.follow("second");
  const writes = await settle("second");
  t.match(writes && writeFacts({ writes })[0].value, /^at least 1,00\d$/);
});
