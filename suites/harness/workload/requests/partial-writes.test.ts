/** What the reads show of an interrupted write: a part, a rollback, or an error of their own. */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import t from "tap";
import { BY_ID, Ledger, ledgerFile, type Outcome, TABLES } from "./ledger.ts";
import { settle } from "./settle.ts";
import { proved, type Reply, shopWith } from "./shop.ts";

t.setTimeout(300_000);

await t.test("a write that is rolled back during the wait is absent", async (t) => {
  const atomicityOf = async (rollsBack: boolean) => {
    const shop = new Ledger();
    const load = await proved(t, shop, ledgerFile(BY_ID));
    await load.write(1);
    shop.next.push([["orders"], null]);
    await load.write(1);
    const row = shop.rows.orders.at(-1) ?? "";
    let misses = 0;
    shop.onRead = (line) => {
      misses += Number(line === `GET /ledger/${row.split("-")[0]}`);
      if (rollsBack && misses === 3) shop.rows.orders = shop.rows.orders.filter((it) => it !== row);
      return undefined;
    };
    return (await load.judge()).atomicity;
  };
  t.match(await atomicityOf(true), /^pass: .*1 absent/);
  t.match(await atomicityOf(false), /^fail: 1 of 1/);
});

await t.test("a listing with two rows for each write shows one too few or too many", async (t) => {
  const both = [...TABLES, "ledger"] as const;
  const checksOf = async (outcomes: readonly Outcome[], directive = "") => {
    const shop = new Ledger();
    const usual = shop.handle;
    shop.handle = (request, reply) => {
      if (request.line.startsWith("POST") && shop.next.length === 0) shop.next.push([both, [201]]);
      return usual(request, reply);
    };
    const reads = { read: BY_ID.read, "read-ledger": "/ledger" };
    const load = await proved(t, shop, ledgerFile(reads, directive));
    shop.isIdempotent = false;
    await load.write(1);
    shop.next.push(...outcomes);
    await load.write(1);
    return load.judge();
  };
  t.match(await checksOf([[both, null]]), { atomicity: /^pass: .*1 whole/, duplicates: /^pass/ });
  t.match(await checksOf([[TABLES, null]]), { atomicity: /^fail: .*partly in "read-ledger"$/ });
  const twice = await checksOf([[["ledger"], null]], "# @retry");
  t.match(twice, { duplicates: /^fail: 1 of .*"read-ledger"/ });
});

const PHOTO = Buffer.from([0x89, 0x50, 0, 0xff, 0x0d, 0x0a, 1, 2]);

await t.test("an upload that is served in part is half done", async (t) => {
  const photo = join(t.testdir({ "photo.png": PHOTO }), "photo.png");
  const text = [
    "### write-create\nPOST http://cluster/create/{{id}}",
    `### write-upload\nPUT http://cluster/file/{{id}}\n\n< ${photo}`,
    `### read\n# @expect body == < ${photo}\nGET http://cluster/file/{{id}}`,
    "### read-index\nGET http://cluster/index/{{id}}",
  ].join("\n");
  const judged = async (unfinished: Reply, interrupted: Reply, file = text) => {
    const files = new Map<string, Reply>();
    let isCut = false;
    const shop = shopWith(({ line, bytes }) => {
      const [method, what, id = ""] = line.split(/ ?\//);
      if (method === "POST") files.set(id, unfinished);
      if (method === "PUT") files.set(id, isCut ? interrupted : [200, bytes]);
      if (method === "PUT" && isCut) {
        isCut = false;
        return null;
      }
      if (method !== "GET") return [201];
      const file = files.get(id) ?? [404];
      if (what === "file") return file;
      return PHOTO.equals(Buffer.from((file[1] ?? "") as string)) ? [200, id] : [404];
    });
    const load = await proved(t, shop, file);
    await load.write(1);
    isCut = true;
    await load.write(1);
    return load.judge();
  };
  const atomicityOf = async (unfinished: Reply, interrupted = unfinished) =>
    (await judged(unfinished, interrupted)).atomicity;
  const start: Reply = [200, PHOTO.subarray(0, 4)];
  t.match(await atomicityOf([404], start), /^fail: .*in "read", but breaks @expect body == < /);
  t.match(await atomicityOf([404], [200, Buffer.alloc(PHOTO.length)]), /^fail/, "zeros");
  t.match(await atomicityOf([404]), /^pass/, "nothing");
  t.same(
    await settle(text, (file) => judged([200, Buffer.alloc(0)], start, file)),
    ["atomicity fail", "# @allow partial"],
    "one that can be resumed needs a line",
  );
  t.match(await atomicityOf([409, "not finished"]), /^pass/, "an error of its own");
});

await t.test("an error for an unknown id may have a random word", async (t) => {
  const atomicityOf = async (later: string) => {
    const shop = new Ledger();
    let error = "no such order";
    const name = (): string => `req_${randomBytes(12).toString("base64").replace(/\W/g, "z")}`;
    shop.onRead = (_line, found) => (found.length > 0 ? undefined : [400, { error, id: name() }]);
    const load = await proved(t, shop, ledgerFile(BY_ID));
    shop.next.push([[], null]);
    await load.write(2);
    error = later;
    return (await load.judge()).atomicity;
  };
  t.match(await atomicityOf("no such order"), /^pass: .*1 absent/);
  t.match(await atomicityOf("no such table"), /^unknown/);
});

await t.test("a second listing whose limit shows only later prevents a pass", async (t) => {
  const shop = new Ledger();
  shop.onRead = (line, found) => (line === "GET /ledger" ? [200, found.slice(-110)] : undefined);
  const load = await proved(t, shop, ledgerFile({ read: BY_ID.read, "read-recent": "/ledger" }));
  await load.write(120);
  t.match(await load.judge(), {
    durability: /^unknown: .*read-recent: the listing has a size limit of 110/,
  });
});

await t.test("a read by an earlier step's reply shows a doubled last step", async (t) => {
  const text = [
    "### write-create\nPOST http://cluster/create\n\n{{id}}",
    "### write-pay\n# @retry\nPOST http://cluster/pay/{{write-create.response.body.$.key}}",
    "### read\nGET http://cluster/payments/{{write-create.response.body.$.key}}",
  ].join("\n");
  const duplicatesOf = async (isIdempotent: boolean) => {
    const orders: { id: string; payments: string[] }[] = [];
    let drops = 0;
    let hasKeys = true;
    const shop = shopWith(({ line, body }) => {
      const [, what, key] = line.split(/ ?\//);
      if (what === "create") return [201, { key: orders.push({ id: body, payments: [] }) - 1 }];
      const { id = "", payments = [] } = orders[Number(key)] ?? {};
      if (what === "payments") return [200, payments];
      if (!hasKeys || payments.length === 0) payments.push(id);
      drops -= 1;
      return drops === 0 ? null : [201];
    });
    const load = await proved(t, shop, text);
    await load.write(1);
    drops = 1;
    hasKeys = isIdempotent;
    await load.write(1);
    return (await load.judge()).duplicates;
  };
  t.match(await duplicatesOf(false), /^fail: 1 of 2 writes/);
  t.match(await duplicatesOf(true), /^pass: 2 writes \(1 retried\)/);
});
