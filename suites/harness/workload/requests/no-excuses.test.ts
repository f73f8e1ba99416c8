/** Any difference from the proof's replies is damage, whatever else the run sees after a fault. */
import t from "tap";
import { troublesOf } from "./settle.ts";
import { proved, type Reply, shopWith } from "./shop.ts";

t.setTimeout(300_000);
const FAST = { drainMs: 1_000, skipsPauses: true };
const FILE =
  '### write\nPOST http://cluster/orders\n\n{"ref":"web-{{id}}","lines":["tea","mug"]}\n' +
  "### read\nGET http://cluster/orders/web-{{id}}\n";

interface Order {
  ref: string;
  lines: string[];
  state: string;
  charged: number;
  charges: object[];
}

const charge = (key: number, cells = {}) => ({
  key,
  at: new Date(1.7e12 + 1_000 * key).toISOString(),
  ...cells,
});

/** `each` changes every order as it is stored, and `next` gives the next ones their reply. */
function orders(cells = {}) {
  const app = {
    all: new Map<string, Order>(),
    each: (_order: Order): unknown => undefined,
    next: [] as Reply[],
    last: (count: number) => [...app.all.values()].slice(-count),
    shop: shopWith(({ line, body }): Reply => {
      const known = app.all.get(line.split("/")[2] ?? "");
      if (line.startsWith("GET")) return known ? [200, known] : [404];
      const computed = { state: "paid", charged: 100, charges: [charge(app.all.size, cells)] };
      const order = { ...(JSON.parse(body) as Order), ...computed };
      app.all.set(order.ref, order);
      app.each(order);
      return app.next.length > 0 ? (app.next.shift() ?? null) : [201];
    }),
  };
  return app;
}

async function crashed(damage: (order: Order) => unknown, reply: Reply = [201], cells = {}) {
  const app = orders(cells);
  const load = await proved(t, app.shop, FILE, FAST);
  await load.write(5);
  load.load.phase("fault");
  app.next.push(reply);
  await load.write(1);
  app.last(1).forEach(damage);
  load.fault();
  await load.write(3);
  const checks = await load.judge();
  return [...troublesOf(checks), checks.lost];
}

await t.test("a value that the server computes must be the proof's", async (t) => {
  t.same(await crashed(() => undefined), [0]);
  for (const change of [
    { state: "failed", charged: 0 },
    { charged: 200 },
    { lines: [] },
    { charges: [] },
  ])
    t.same(await crashed((order) => Object.assign(order, change)), ["durability fail", 1]);
  const pending = (order: Order) => Object.assign(order, { state: "pending" });
  t.same(await crashed(pending, null), ["atomicity fail", 0]);
});

await t.test("a second row is a copy, even without the id or a sent value", async (t) => {
  for (const [first, second] of [
    [{}, {}],
    [{ amount: 100 }, { amount: 100 }],
    [
      { amount: 100, attempt: 1 },
      { amount: 100, attempt: 2 },
    ],
  ]) {
    const again = (order: Order) => order.charges.push(charge(9_999, second));
    t.same(await crashed(again, [201], first), ["duplicates fail", 0], JSON.stringify(second));
  }
});

await t.test("a few orders without lines excuse no loss of the others' lines", async (t) => {
  for (const period of [Number.POSITIVE_INFINITY, 70, 20]) {
    const app = orders();
    app.each = (order) => app.all.size % period === 0 && order.lines.splice(0);
    const load = await proved(t, app.shop, FILE, FAST);
    await load.write(40);
    const hit = app.last(40).slice(0, 30);
    // The proof has seen the most frequent ones, so those are not lost.
    const lost = hit.filter(({ lines }) => period !== 20 || lines.length > 0).length;
    load.load.phase("fault");
    for (const order of hit) order.lines.splice(0);
    load.fault();
    t.match(await load.judge(), { lost, durability: /^fail/ }, `1 in ${period}`);
  }
});

await t.test("damage that goes on after the fault is no variant", async (t) => {
  for (const [period, setting] of [
    [4, FAST],
    [16, FAST],
    [2, { ...FAST, emulatedMs: () => 0, readyMs: 60_000 }],
  ] as const) {
    const app = orders();
    const load = await proved(t, app.shop, FILE, setting);
    await load.write(10);
    load.load.phase("fault");
    load.fault();
    app.each = (order) => app.all.size % period === 0 && order.lines.splice(0);
    await load.write(32);
    const { lost, code } = await load.judge();
    const truth = [...app.all.values()].filter(({ lines }) => lines.length === 0).length;
    t.equal(code, "writes-lost");
    // The writes that test the reads after the last reading are not counted.
    t.ok(lost >= 32 / period && lost <= truth, `1 in ${period}: ${lost} of ${truth}`);
  }
});

await t.test("an overwritten value may not go back, vanish or lose a computed part", async (t) => {
  const file = "### write\nPUT http://cluster/a\n\nv-{{id}}\n### read\nGET http://cluster/a\n";
  type State = { values: string[]; size: number };
  for (const [damage, lost] of [
    [(state: State) => state.values.splice(-3), 3],
    [(state: State) => state.values.splice(0), 10],
    [(state: State) => Object.assign(state, { size: 0 }), 1],
  ] as const) {
    const state: State = { values: [], size: 0 };
    const shop = shopWith(({ line, body }) => {
      const value = state.values.at(-1);
      if (line.startsWith("GET")) return value ? [200, { value, size: state.size }] : [404];
      state.values.push(body);
      state.size = body.length;
      return [204];
    });
    const load = await proved(t, shop, file, FAST);
    await load.write(10);
    load.load.phase("fault");
    damage(state);
    load.fault();
    for (let turn = 0; turn < 30; turn += 1) {
      await load.write(1);
      load.skip(500);
    }
    t.match(await load.judge(), { lost, durability: /^fail/ }, String(damage));
  }
});

await t.test("an acknowledged request must last if the next one is interrupted", async (t) => {
  const rows = new Map<string, object>();
  let isCrashing = false;
  const shop = shopWith(({ line, body }) => {
    const [method, , id = ""] = line.split(/ ?\//);
    if (method === "GET") return rows.has(id) ? [200, rows.get(id)] : [404];
    rows.set(id, method === "POST" ? { id } : { id, note: body });
    return method === "PUT" && isCrashing && rows.delete(id) ? null : [200];
  });
  const url = "http://cluster/notes/{{id}}";
  const file = `### write-a\nPOST ${url}\n### write-b\nPUT ${url}\n\nhello\n### read\nGET ${url}\n`;
  const load = await proved(t, shop, file, FAST);
  load.load.phase("fault");
  for (isCrashing of [false, true, false]) await load.write(1);
  load.fault();
  t.match(await load.judge(), {
    lost: 1,
    durability: /^fail/,
    stories: [{ title: /has lost a request that was acknowledged$/ }],
  });
});
