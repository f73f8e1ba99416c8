/**
 * A request file is a `.http` file that writes to a user's application and reads the writes back.
 * An application that takes writes after the faults, but keeps failing that read, fails `reads`.
 *
 * The application is a fake shop (shop.ts). `judge` reads the writes back and returns the checks'
 * verdicts. `copy` is a fresh instance of the shop, which no fault has hit.
 */
import t from "tap";
import { sampled } from "../../../support/size.ts";
import { brokenRules } from "../kept-history.ts";
import { BY_NUMBER, fileOf, proved, type Reply, Shop, shopWith } from "./shop.ts";

t.setTimeout(300_000);
const LIST = "/orders";
const CORRUPT: Reply = [500, "Unexpected end of JSON input"];

/** Gives the requests that start with `prefix` this reply. */
function answer(shop: Shop, prefix: string, reply: Reply): void {
  shop.handle = ({ line }, usual) => (line.startsWith(prefix) ? reply : usual());
}

/** A shop whose listing fails once it has more than 110 orders. */
function outgrown(): Shop {
  const shop: Shop = shopWith(({ line }, usual) =>
    line.startsWith("GET") && shop.orders.length > 110 ? [500, "out of memory"] : usual(),
  );
  return shop;
}

for (const read of sampled([BY_NUMBER, LIST], 1)) {
  await t.test(`GET ${read} that keeps failing beside working writes fails`, async (t) => {
    const replies: readonly Reply[] = [CORRUPT, null, [200, { errors: [{ message: "corrupt" }] }]];
    for (const reply of replies) {
      const shop = new Shop();
      const load = await proved(t, shop, fileOf(read), { copy: new Shop() });
      await load.write(3);
      answer(shop, "GET", reply);
      const reads = /^fail: writes succeed, but the read of 3 acknowledged writes still fails/;
      const expected = { reads, lost: 0, durability: /^unknown/ };
      t.match(await load.judge(), expected, JSON.stringify(reply));
      t.same(brokenRules(load.history.lines), []);
    }
  });

  await t.test(`GET ${read} passes if it works again within drainMs`, async (t) => {
    const shop = new Shop();
    const load = await proved(t, shop, fileOf(read), { drainMs: null, skipsPauses: true });
    await load.write(3);
    shop.handle = ({ line }, usual) =>
      line.startsWith("GET") && load.skippedMs() < 30_000 ? CORRUPT : usual();
    const { reads, durability } = await load.judge();
    t.equal(reads, undefined);
    t.match(durability, /^pass/);
  });

  await t.test(`GET ${read} is not blamed for a refusal, or if writes fail too`, async (t) => {
    for (const [prefix, status] of [
      ["GET", 401],
      ["GET", 429],
      ["", 503],
    ] as const) {
      const shop = new Shop();
      const load = await proved(t, shop, fileOf(read), { copy: new Shop() });
      await load.write(3);
      answer(shop, prefix, [status]);
      t.equal((await load.judge()).reads, undefined, String(status));
    }
  });
}

await t.test("one write that can no longer be read is lost, with the reply", async (t) => {
  const shop = new Shop();
  const load = await proved(t, shop, fileOf(BY_NUMBER));
  await load.write(3);
  answer(shop, `GET /orders/${shop.orders.length - 2}`, CORRUPT);
  const durability =
    /^fail: 1 acknowledged write can no longer be read, from [\d.]+ s to .*Unexpected end/;
  t.match(await load.judge(), { lost: 1, code: "writes-destroyed", durability, reads: undefined });
  t.same(brokenRules(load.history.lines), []);
});

await t.test("a read that gets no reply shows no loss", async (t) => {
  const shop = new Shop();
  const load = await proved(t, shop, fileOf(BY_NUMBER));
  await load.write(3);
  answer(shop, `GET /orders/${shop.orders.length - 2}`, null);
  t.match(await load.judge(), { lost: 0, reads: /^fail: .* of 1 acknowledged write/ });
});

await t.test("without a fresh copy, the moment of a listing's first failure decides", async (t) => {
  const judged = async (before: (shop: Shop) => void, atFault: (shop: Shop) => void) => {
    const shop = new Shop();
    const load = await proved(t, shop, fileOf(LIST), { skipsPauses: true });
    const watch = async (): Promise<void> => {
      const reads = () => shop.seen.filter(({ line }) => line === `GET ${LIST}`).length;
      // Once a second read has begun, the first one has ended.
      for (const wanted = reads() + 2; reads() < wanted; load.skip(50)) await load.write(1);
    };
    await watch();
    before(shop);
    await watch();
    load.fault();
    atFault(shop);
    await watch();
    await watch();
    answer(shop, "GET", CORRUPT);
    await watch();
    return (await load.judge()).reads;
  };
  const keep = (): void => undefined;
  const spoil = (shop: Shop): void => answer(shop, "GET", CORRUPT);
  t.match(await judged(keep, spoil), /^fail: writes succeed, .*It worked until fault 1$/);
  t.match(await judged(spoil, keep), /^unknown: .*It began to fail before any fault/);
  t.match(
    await judged(keep, keep),
    /^unknown: .*It still worked after a fault, and may have grown/,
  );
});

await t.test("a listing that the load may have made too long is unknown", async (t) => {
  for (const setting of [{ copy: outgrown() }, {}]) {
    const load = await proved(t, outgrown(), fileOf(LIST), setting);
    await load.write(20);
    t.match(await load.judge(), { reads: /^unknown: .*out of memory.*may have grown too long/ });
  }
});

await t.test("a read that stops replying in the proof is no overwritten value", async (t) => {
  const shop = new Shop();
  shop.handle = ({ line }, usual) =>
    line.startsWith("GET") && shop.orders.length > 3 ? null : usual();
  await t.rejects(proved(t, shop, fileOf(BY_NUMBER), { skipsPauses: true }), {
    message: /the read stopped replying before any fault/,
  });
});
