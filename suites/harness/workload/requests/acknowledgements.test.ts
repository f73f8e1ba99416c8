/**
 * A request file is a `.http` file that writes to a user's application and reads the writes back.
 * These tests cover which HTTP replies count as acknowledging a write.
 *
 * The application is a fake shop (shop.ts). `proved` starts the load, after a trial has shown that
 * the read can find a write. `judge` reads the writes back and returns the checks' verdicts.
 */
import { deflateSync, gzipSync } from "node:zlib";
import t, { type Test } from "tap";
import { decoded } from "../../../../harness/workload/clients/content-encoding.ts";
import { BY_NUMBER, fileOf, LOGIN, proved, type Reply, Shop, shopWith } from "./shop.ts";

t.setTimeout(300_000);

/**
 * Sends one write for each of `replies`, and returns each one's error, or "ok". During the trial
 * the shop stores writes and replies with `stored`. After that it stores none.
 */
async function errorsFor(t: Test, rules: string, stored: Reply, replies: readonly Reply[]) {
  const shop = shopWith(({ line }, usual) =>
    line.startsWith("POST") ? usual() && stored : usual(),
  );
  const load = await proved(t, shop, `${rules}\n${fileOf("/orders")}`);
  const left = [...replies];
  shop.handle = ({ line }, usual) => (line.startsWith("POST") ? (left.shift() ?? null) : usual());
  const endings = await load.write(replies.length);
  return endings.map((ending) => (ending.kind === "ok" ? "ok" : ending.error));
}

await t.test(
  "a 2xx with a top-level `errors` that is not empty acknowledges nothing",
  async (t) => {
    const reply = (errors: unknown): Reply => [200, { errors }];
    const failed = [[{ message: "down" }], { name: ["taken"] }, "down", true].map(reply);
    const served = [...[[], {}, null, false].map(reply), [200, { data: { errors: [1] } }] as const];
    t.same(await errorsFor(t, "", [200], [...failed, ...served]), [
      ...failed.map(() => "status 200 with errors"),
      ...served.map(() => "ok"),
    ]);
  },
);

await t.test("@expect states any other rule", async (t) => {
  t.same(await errorsFor(t, "# @expect status 201 4xx", [201], [[200], [409]]), [
    "status 200, expected 201 or 4xx",
    "ok",
  ]);
  const replies: Reply[] = [
    [200, { ok: false }],
    [200, { ok: true, error: "x" }],
    [200, { ok: true, errors: ["a warning"] }],
    [500, { ok: true }],
  ];
  const rules = "# @expect $.ok == true\n// @expect $.error == null";
  t.same(await errorsFor(t, rules, [200, { ok: true }], replies), [
    "status 200, expected $.ok == true",
    "status 200, expected $.error == null",
    "ok",
    "status 500, expected 2xx",
  ]);
  t.same(await errorsFor(t, '# @expect body lacks "Try again"', [200], [[200, "Try again."]]), [
    'status 200, expected body lacks "Try again"',
  ]);
});

const redirect = (location: string): Reply => [303, "", { location }];

await t.test(
  "a form's redirect acknowledges a write if it leads where stored ones do",
  async (t) => {
    const locations = ["/page/2?saved=1", "/page/1?saved=0", "/orders/new", "/users/sign_in"];
    t.same(await errorsFor(t, "", redirect("/page/1?saved=1"), locations.map(redirect)), [
      "ok",
      "status 303 to another page than usual",
      "status 303 to another page than usual",
      "status 303 to another page than usual",
    ]);
    const rule = "# @expect header Location contains /done";
    t.same(await errorsFor(t, rule, redirect("/done"), ["/a/done", "/a"].map(redirect)), [
      "ok",
      "status 303, expected header Location contains /done",
    ]);
  },
);

await t.test("a form that redirects to each new order shows its losses", async (t) => {
  const shop: Shop = shopWith(({ line }, usual) =>
    line.startsWith("POST") ? usual() && redirect(`/orders/${shop.orders.length - 1}`) : usual(),
  );
  const file = fileOf("READ").replace(/\S+READ/, "{{write.response.headers.Location}}");
  const load = await proved(t, shop, file);
  await load.write(4);
  shop.orders.pop();
  t.match(await load.judge(), { lost: 1, code: "writes-lost" });
});

await t.test("a form that redirects alike without a login is refused", async (t) => {
  const shop = shopWith(({ line, headers }, usual) => {
    if (line === "POST /login") return [200, "", { "set-cookie": "s=1" }];
    const reply = headers.cookie === "s=1" ? usual() : null;
    return line.startsWith("POST") ? redirect("/") : reply;
  });
  await t.rejects(proved(t, shop, LOGIN + fileOf("/orders")), {
    code: "BAD_REQUESTS",
    hint: /@expect header Location/,
  });
});

await t.test("a read's `errors` mean a loss only for that id, not for every read", async (t) => {
  for (const [message, expected] of [
    ["no such order", { lost: 1, code: "writes-lost" }],
    ["corrupt row", { lost: 1, code: "writes-destroyed" }],
    ["database is down", { lost: 0, durability: /^unknown.*database is down/ }],
  ] as const) {
    let error = "no such order";
    const shop: Shop = shopWith(({ line }, usual) => {
      if (line.startsWith("POST")) return usual();
      const order = `tea-${line.split("/").at(-1)}`;
      const isFound = shop.orders.includes(order) && error !== "database is down";
      return [200, isFound ? { order } : { errors: [`${order}: ${error}`] }];
    });
    const load = await proved(t, shop, fileOf("/find/{{id}}"));
    await load.write(3);
    shop.orders.pop();
    error = message;
    t.match(await load.judge(), expected, message);
  }
});

await t.test("a write that reported errors and was not stored is no loss", async (t) => {
  const shop = new Shop();
  const load = await proved(t, shop, fileOf(BY_NUMBER));
  await load.write(2);
  shop.handle = ({ line }, usual) =>
    line.startsWith("POST") ? [200, { errors: ["down"], number: 99 }] : usual();
  t.match(await load.write(1), [{ kind: "info" }]);
  t.match(await load.judge(), { lost: 0, durability: /^pass: 2 of 2/ });
});

await t.test("each encoding that a browser asks for is decoded, up to a size", (t) => {
  // A zstd frame of one segment, whose only block repeats "a" 200 times.
  const zstd = Buffer.from("28b52ffd20c843060061", "hex");
  const text = "a".repeat(200);
  const cases = { zstd, deflate: deflateSync(text), "zstd, GZIP": gzipSync(zstd) };
  for (const [encodings, bytes] of Object.entries(cases)) {
    t.equal(decoded(bytes, encodings, 200).toString(), text, encodings);
    t.throws(() => decoded(bytes, encodings, 199), encodings);
  }
  t.throws(() => decoded(zstd, "lzma", 200), /unknown encoding lzma/);
  t.end();
});

await t.test("a 207 acknowledges a write only if each of its parts succeeded", async (t) => {
  const parts = (...statuses: number[]): Reply => [
    207,
    statuses.map((status) => `<d:status>HTTP/1.1 ${status} Text</d:status>`).join(""),
  ];
  const batch = (ok: boolean): Reply => [207, { ok }];
  t.same(await errorsFor(t, "", parts(200), [parts(200, 201), parts(200, 403), batch(false)]), [
    "ok",
    "status 207 with a part of status 403",
    "status 207 without a rule on its body",
  ]);
  t.same(await errorsFor(t, "# @expect $.ok == true", batch(true), [batch(true)]), ["ok"]);
});

await t.test("the proof refuses a path that matches nothing in a setup or write", async (t) => {
  const start = (file: string) => {
    const shop = shopWith(({ line }, usual) =>
      line.startsWith("POST /step") ? [200, { state: "ok" }] : usual(),
    );
    return proved(t, shop, file);
  };
  const steps = fileOf("/orders").replace(/(@name|###) write/, "$1 write-last");
  for (const name of ["setup", "write-first"]) {
    const fileWith = (rule: string) =>
      `### ${name}\n# @expect ${rule}\nPOST http://cluster/step\n###\n${steps}`;
    for (const rule of ['$.stat != "bad"', "header X-State lacks bad"])
      await t.rejects(start(fileWith(rule)), {
        code: "BAD_REQUESTS",
        message: /^a\.http:2: a path in .* matches nothing/,
      });
    for (const rule of ["$.state != null", "$.error == null"])
      await t.resolves(start(fileWith(rule)));
  }
});

await t.test("a rule compares with the replies to the setup and to the write", async (t) => {
  const left: Reply[] = [];
  const shop = shopWith(({ line }, usual) => {
    if (line === "GET /least") return [200, { least: 5 }];
    return line.startsWith("POST") ? usual() && (left.shift() ?? [200, { n: 5 }]) : usual();
  });
  const setup = "### limits\nGET http://cluster/least\n###\n";
  const rule = "# @expect $.n >= {{limits.response.body.$.least}}\n";
  const load = await proved(t, shop, setup + rule + fileOf("/orders"));
  left.push([200, { n: 4 }], [200, { n: 6 }]);
  t.match(await load.write(2), [{ kind: "info" }, { kind: "ok" }]);

  const prices = new Map<string, number>();
  const priced = shopWith(({ line }) => {
    const [method, path = ""] = line.split(" ");
    if (method === "PUT") prices.set(path, prices.size);
    return prices.has(path) ? [200, { path, price: prices.get(path) }] : [404];
  });
  const url = "http://cluster/{{id}}";
  const same = "# @expect $.price == {{write.response.body.$.price}}";
  const pricing = await proved(t, priced, `### write\nPUT ${url}\n### read\n${same}\nGET ${url}`);
  await pricing.write(3);
  prices.set([...prices.keys()].at(-1) ?? "", -1);
  t.match(await pricing.judge(), { lost: 1 });
});
