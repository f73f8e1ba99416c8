/**
 * A request file is a `.http` file that writes to a user's application and reads the writes back.
 * When writes are missing, the verdict names one of three causes: they were lost, new writes no
 * longer appear, or the read cannot show them, as with a listing that has a size limit.
 *
 * The application is a fake shop (shop.ts). `proved` starts the load, after a trial has shown that
 * the read can find a write. `judge` reads the writes back and returns the checks' verdicts. `copy`
 * is a fresh instance of the shop, on which a size limit can be tested.
 */
import t from "tap";
import { sampled } from "../../../support/size.ts";
import { brokenRules } from "../kept-history.ts";
import { BY_NUMBER, fileOf, NEW_WRITES, proved, Shop, shopWith } from "./shop.ts";

t.setTimeout(300_000);
const LIST = "/orders";

/** A shop whose listing shows only this range of the orders. */
function limited(...range: number[]): Shop {
  const shop: Shop = shopWith(({ line }, usual) =>
    line.startsWith("GET") ? [200, shop.orders.slice(...range)] : usual(),
  );
  return shop;
}

/** Makes the shop acknowledge further writes without storing them. */
function stall(shop: Shop): void {
  const { handle } = shop;
  shop.handle = (request, usual) =>
    request.line.startsWith("POST") ? [201, { number: 9_999 }] : handle(request, usual);
}

await t.test("by default a write may come after 60 s, and is lost after 70 s", async (t) => {
  for (const [redeliveredMs, lost] of [
    [60_000, 0],
    [Number.POSITIVE_INFINITY, 1],
  ] as const) {
    const shop = new Shop();
    const load = await proved(t, shop, fileOf(LIST), { drainMs: null, skipsPauses: true });
    await load.write(3);
    const locked = shop.orders.splice(-2, 1);
    shop.handle = (_request, usual) => {
      if (load.skippedMs() >= redeliveredMs) shop.orders.push(...locked.splice(0));
      return usual();
    };
    const began = load.nowMs();
    t.match(await load.judge(), { lost, code: lost === 0 ? undefined : "writes-lost" });
    t.ok(load.nowMs() - began >= Math.min(redeliveredMs, 70_000));
    t.ok(load.skippedMs() <= 72_000, "and no longer");
    t.match(load.progress[0], /^waiting up to \d+ s for 1 write to settle/);
  }
});

await t.test("nothing is waited for if no write is missing", async (t) => {
  for (const read of [BY_NUMBER, LIST]) {
    const load = await proved(t, new Shop(), fileOf(read), { drainMs: null, skipsPauses: true });
    await load.write(3);
    t.match(await load.judge(), { durability: /^pass/ });
    t.same([load.skippedMs(), load.progress], [0, []]);
  }
});

await t.test("new writes that no longer appear fail, at a round count too", async (t) => {
  for (const read of [BY_NUMBER, LIST]) {
    const shop = new Shop();
    const load = await proved(t, shop, fileOf(read), { copy: new Shop() });
    await load.write(150 - shop.orders.length);
    stall(shop);
    await load.write(5);
    const lost = 5 + NEW_WRITES;
    const durability = new RegExp(`^fail: new writes no longer appear: ${lost} of`);
    t.match(await load.judge(), { lost, code: "writes-stalled", durability }, read);
    t.same(brokenRules(load.history.lines), []);
  }
});

await t.test("a listing with a size limit is unknown at any size, which it names", async (t) => {
  for (const size of sampled([113, 120, 150], 2)) {
    for (const range of [[0, size], [-size]]) {
      const load = await proved(t, limited(...range), fileOf(LIST), { copy: limited(...range) });
      await load.write(160);
      const durability = new RegExp(`^unknown.*size limit of ${size} rows`);
      t.match(await load.judge(), { lost: 0, code: "writes-unreadable", durability }, range.join());
    }
  }
});

await t.test("a size limit that was not reached hides no loss", async (t) => {
  const shop = limited(0, 150);
  const load = await proved(t, shop, fileOf(LIST), { copy: limited(0, 150) });
  await load.write(10);
  stall(shop);
  await load.write(100);
  t.match(await load.judge(), { lost: 100 + NEW_WRITES, code: "writes-stalled" });
});

await t.test("without a fresh copy, a listing that stops growing decides nothing", async (t) => {
  const shop = new Shop();
  const load = await proved(t, shop, fileOf(LIST));
  stall(shop);
  await load.write(5);
  const durability = /^unknown.*size limit, or new writes no longer appear/;
  t.match(await load.judge(), { lost: 0, code: "writes-unreadable", durability });
});
