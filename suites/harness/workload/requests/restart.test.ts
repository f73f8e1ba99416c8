/** A setup and a proof that were sent natively, before the application restarted in its VM. */
import t from "tap";
import { unverifiableIn } from "../../../../harness/workload/requests/sending/setup-record.ts";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { BY_NUMBER, fileOf, LOGIN, PASSWORD, proved, type Shop, shopWith } from "./shop.ts";

t.setTimeout(300_000);
const BEFORE = { precedesRestart: true, skipsPauses: true };
const create = (what: string) => `# @name ${what}\nPOST http://cluster/${what}\n###\n`;
const KEYS = "A: {{user.response.body.$.id}} {{basket.response.body.$.id}}";
const fileWith = (read: string) => create("user") + create("basket") + fileOf(read, KEYS);

/** It makes each thing once, and takes no order without both. */
function strictShop() {
  const things = new Set<string>();
  const shop: Shop = shopWith(({ line }, usual) => {
    const thing = /^POST \/(user|basket)$/.exec(line)?.[1];
    if (thing === undefined) return things.size === 2 ? usual() : [404];
    if (things.has(thing)) return [409];
    things.add(thing);
    return [201, { id: `id-of-${thing}` }];
  });
  const linesSince = (count: number) => shop.seen.slice(count).map(({ line }) => line);
  return { shop, things, linesSince };
}

await t.test("what has survived is confirmed by one write and its reads", async (t) => {
  const { shop, linesSince } = strictShop();
  const native = await proved(t, shop, fileWith("/orders"), BEFORE);
  t.ok(shop.orders.length > 100, "the listing had its burst");
  const count = shop.seen.length;
  const load = await native.inOtherProcess();
  t.same(linesSince(count), ["POST /orders", "GET /orders", "GET /orders"]);
  await load.write(3);
  shop.orders.pop();
  t.match(await load.judge(), { lost: 1, durability: /^fail/ });
});

await t.test("a setup that is gone is reported, and not sent twice", async (t) => {
  const { shop, things, linesSince } = strictShop();
  const native = await proved(t, shop, fileWith(BY_NUMBER), BEFORE);
  things.delete("basket");
  const count = shop.seen.length;
  await t.rejects(native.inOtherProcess(), { code: "BAD_REQUESTS" });
  t.notOk(linesSince(count).includes("POST /basket"));
});

await t.test("a slow start is not taken for a lost setup", async (t) => {
  const { shop } = strictShop();
  const native = await proved(t, shop, fileWith(BY_NUMBER), { ...BEFORE, readyMs: 120_000 });
  const { handle } = shop;
  const startsUntil = shop.seen.length + 40;
  shop.handle = (request, usual) =>
    shop.seen.length < startsUntil ? [503] : handle(request, usual);
  const load = await native.inOtherProcess();
  await load.write(3);
  t.match(await load.judge(), { lost: 0, durability: /^pass/ });
});

await t.test("an application that the restart has broken is reported", async (t) => {
  const { shop } = strictShop();
  const native = await proved(t, shop, fileWith(BY_NUMBER), BEFORE);
  const { handle } = shop;
  shop.handle = (request, usual) =>
    request.line.startsWith("GET") ? [404] : handle(request, usual);
  await t.rejects(native.inOtherProcess(), { code: "BAD_REQUESTS", message: /did not find/ });
});

await t.test("what the proof has learnt carries over", async (t) => {
  const shop: Shop = shopWith(({ line }, usual) =>
    line === "GET /orders"
      ? [200, [...shop.orders, ...shop.orders].map((item) => ({ item }))]
      : usual(),
  );
  const load = await (await proved(t, shop, fileOf("/orders"), BEFORE)).inOtherProcess();
  await load.write(3);
  t.match(await load.judge(), { lost: 0, duplicates: /^pass/ }, "two rows are one write");
});

await t.test("a login that the restart has ended excuses no later loss", async (t) => {
  let session = 1;
  const shop: Shop = shopWith(({ line, headers }, usual) => {
    if (line === "POST /login") return [200, "", { "set-cookie": `session=${session}` }];
    return headers.cookie === `session=${session}` ? usual() : [401];
  });
  const native = await proved(t, shop, LOGIN + fileOf("/orders"), { precedesRestart: true });
  session += 1;
  const load = await native.inOtherProcess();
  await load.write(3);
  shop.orders = [];
  t.match(await load.judge(), { lost: 4, durability: /^fail/ }, "with the one that confirmed");
});

await t.test("only a setup whose loss would show may be sent before a restart", async (t) => {
  const unverifiableAt = (text: string) =>
    unverifiableIn(parseRequestFile(text, "/a.http", { PASSWORD }))?.at;
  t.equal(unverifiableAt(fileOf("/orders")), undefined);
  t.equal(unverifiableAt(LOGIN.replace("{{$", "password={{$") + fileWith("/orders")), undefined);
  t.match(unverifiableAt(create("setup-mode") + fileWith("/orders")), /a\.http:2$/);
  const setting = '# @name setup\nPOST http://cluster/settings\n\n{"adminPassword":"x"}\n###\n';
  t.match(unverifiableAt(setting + fileOf("/orders")), /a\.http:2$/, "a password makes no login");
});
