/** The proof of a request file, for an application whose requests are slow under the emulator. */
import t from "tap";
import { fileOf, proved, Shop, shopWith } from "./shop.ts";

const slowly = (shop: Shop) => ({ emulatedMs: () => 1_000 * shop.seen.length, readyMs: 120_000 });

await t.test("a listing is tested with few writes, and each step is named", async (t) => {
  const [native, emulated] = [new Shop(), new Shop()];
  t.same((await proved(t, native, fileOf("/orders"))).progress, []);
  const { progress } = await proved(t, emulated, fileOf("/orders"), slowly(emulated));
  t.match(progress, [/first requests/, /reads find the writes/]);
  t.ok(native.orders.length > 100);
  t.ok(emulated.orders.length < 10);
});

for (const [end, pageOf] of [
  ["oldest", (orders: string[]) => orders.slice(0, 20)],
  ["newest", (orders: string[]) => orders.slice(-20)],
] as const) {
  await t.test(`a page of the ${end} rows that the proof has missed is no loss`, async (t) => {
    const shop: Shop = shopWith(({ line }, usual) =>
      line === "GET /orders" ? [200, pageOf(shop.orders).map((item) => ({ item }))] : usual(),
    );
    const load = await proved(t, shop, fileOf("/orders"), { ...slowly(shop), skipsPauses: true });
    await load.write(30);
    t.match(await load.judge(), { lost: 0, durability: /^unknown.*size limit/ });
  });
}
