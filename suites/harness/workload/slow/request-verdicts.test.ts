/**
 * A request file is a `.http` file that writes to a user's application and reads the writes back.
 * These tests cover its verdicts on applications that lose, repeat, delay or hide writes.
 *
 * The application is a fake shop (shop.ts). `proved` starts the load after its proof: a trial which
 * shows that the read can find a write. `judge` reads the writes back and returns the checks'
 * verdicts.
 */
import { gzipSync } from "node:zlib";
import t, { type Test } from "tap";
import { hideSecrets } from "../../../../harness/support/secrets.ts";
import { brokenRules } from "../kept-history.ts";
import {
  BY_NUMBER,
  fileOf,
  LOGIN,
  PASSWORD,
  proved,
  type Reply,
  Shop,
  shopWith,
} from "../requests/shop.ts";

t.setTimeout(300_000);
const LIST = "/orders";
const BEARER = "Authorization: Bearer {{setup.response.body.$.token}}";
const KEPT = { lost: 0, durability: /^pass/ };

/** Sends ten writes, applies `damage` to the shop, sends five more, and returns the verdicts. */
async function after(t: Test, read: string, damage: (shop: Shop) => unknown, shop = new Shop()) {
  const load = await proved(t, shop, fileOf(read));
  await load.write(10);
  damage(shop);
  await load.write(5);
  const result = await load.judge();
  t.same(brokenRules(load.history.lines), []);
  return result;
}

/** Damage that changes the replies to one method. */
const replying = (method: string, reply: (usual: () => Reply) => Reply) => (shop: Shop) => {
  shop.handle = ({ line }, usual) => (line.startsWith(method) ? reply(usual) : usual());
};

async function refusal(t: Test, shop: Shop, file: string): Promise<string> {
  const error = await proved(t, shop, file).catch((it: unknown) => it);
  t.match(error, { code: "BAD_REQUESTS" });
  return error instanceof Error ? error.message : "";
}

for (const read of [BY_NUMBER, LIST]) {
  await t.test(`GET ${read} counts exactly the lost writes`, async (t) => {
    t.match(await after(t, read, () => undefined), KEPT);
    const lost = await after(t, read, (shop) => shop.orders.splice(-3));
    t.match(lost, { lost: 3, durability: /^fail/ }, "although their numbers were used again");
    const gone: string[] = [];
    const wiped = await after(t, read, (shop) => gone.push(...shop.orders.splice(0)));
    t.equal(wiped.lost, gone.length, "with those of the proof");
  });

  await t.test(`GET ${read} that stops working is no loss`, async (t) => {
    const replies: readonly Reply[] = [
      [503],
      [401],
      [302, "", { location: "/login" }],
      [404],
      [200, "down"],
      null,
    ];
    for (const reply of replies) {
      const result = await after(
        t,
        read,
        replying("GET", () => reply),
      );
      t.match(result, { lost: 0, durability: /^unknown/ }, JSON.stringify(reply));
    }
  });

  await t.test(`GET ${read} waits for a queue that is still draining`, async (t) => {
    const shop = new Shop();
    const load = await proved(t, shop, fileOf(read), { drainMs: 60_000, skipsPauses: true });
    await load.write(3);
    const queue = [...shop.orders.splice(-3, 3, "", "", "")];
    let reads = 0;
    replying("GET", (usual) => {
      reads += 1;
      if (reads > 5 && queue.length > 0) shop.orders[shop.orders.indexOf("")] = queue.shift() ?? "";
      return usual();
    })(shop);
    t.match(await load.judge(), KEPT);
  });
}

await t.test(
  "a write without a 2xx is sent once, and may be stored once but not twice",
  async (t) => {
    const shop = new Shop();
    const load = await proved(t, shop, fileOf(LIST));
    await load.write(2);
    const replies: Reply[] = [null, [502], [303, "", { location: "/login" }], [429]];
    const posts = () => shop.seen.filter(({ line }) => line.startsWith("POST")).length;
    const before = posts();
    replying(
      "POST",
      (usual) => usual() && (replies.length > 0 ? (replies.shift() ?? null) : [201]),
    )(shop);
    t.same(await load.write(4), [
      { kind: "info", error: "ECONNRESET" },
      { kind: "info", error: "status 502, expected 2xx", body: "" },
      { kind: "info", error: "status 303 to another page than usual", body: "" },
      { kind: "info", error: "status 429, expected 2xx", body: "" },
    ]);
    t.equal(posts(), before + 4);
    const unanswered = shop.orders.at(-4) ?? "";
    shop.orders.push(unanswered);
    const duplicates = `fail: 1 of 6 listed writes stored more than once, e.g. id ${unanswered.slice(4)} 2 times`;
    t.match(await load.judge(), { ...KEPT, duplicates });
  },
);

await t.test("a page that shows each id twice has no duplicates until a row repeats", async (t) => {
  const page = (): Shop => {
    const shop = new Shop();
    replying("GET", () => [200, shop.orders.map((it) => `<a href="${it}">${it}</a>`).join("")])(
      shop,
    );
    return shop;
  };
  t.match(await after(t, LIST, () => undefined, page()), { duplicates: /^pass: 15 listed/ });
  const repeat = (shop: Shop) => shop.orders.push(...shop.orders.slice(-2));
  t.match(await after(t, LIST, repeat, page()), { duplicates: /^fail: 2 of 15/ });
});

await t.test("another run's rows on the same data are not this run's", async (t) => {
  const shop = new Shop();
  await after(t, LIST, ({ orders }) => orders.splice(-2, 2, ...orders.slice(-4, -2)), shop);
  t.match(await after(t, LIST, () => undefined, shop), { ...KEPT, duplicates: /^pass: 15 listed/ });
});

await t.test("a listing with a small size limit is refused", async (t) => {
  const limited = (...range: number[]): Shop => {
    const shop = new Shop();
    replying("GET", () => [200, shop.orders.slice(...range)])(shop);
    return shop;
  };
  t.match(
    await refusal(t, limited(-100), fileOf(LIST)),
    /a.http:8: .* lists only 100 of 101 writes/,
  );
});

await t.test("an application that drops writes without a fault fails, not its file", async (t) => {
  const shop = new Shop();
  let writes = 0;
  replying("POST", (usual) => (++writes % 7 === 0 ? [201] : usual()))(shop);
  const load = await proved(t, shop, fileOf(LIST));
  await load.write(14);
  t.match(await load.judge(), { lost: 4, durability: /^fail/ }, "two are new writes");
});

await t.test("a 2xx that lacks the key of its write cannot be checked", async (t) => {
  const result = await after(
    t,
    BY_NUMBER,
    replying("POST", () => [200, { error: "no database" }]),
  );
  t.match(result, {
    lost: 0,
    durability: /^unknown: 10 of 15 .*a.http:8: .*number}} matches nothing/,
  });
});

await t.test("the proof refuses a read that cannot tell, and shows the exchange", async (t) => {
  const echo = shopWith(({ line }, usual) =>
    line.startsWith("GET") ? [200, `no ${line}`] : usual(),
  );
  t.match(
    await refusal(t, echo, fileOf("/find/{{id}}")),
    /never written[\s\S]*< no GET \/find\/\d+$/,
  );
  t.match(
    await refusal(t, new Shop(), fileOf("/wrong/{{id}}")),
    /^a.http:8: the read did not find.*\n> POST \S+\n> tea-\d+\n< 201\n< {"number":1}\n> GET \S+\n< 404$/,
  );
  const path = fileOf("/orders/{{write.response.body.$.id}}");
  t.match(await refusal(t, new Shop(), path), /^a.http:8: .*matches nothing[\s\S]*{"number":0}/);
});

await t.test("a write that is dropped during the start does not refuse the file", async (t) => {
  let writes = 0;
  const shop = shopWith(({ line }, usual) => {
    if (!line.startsWith("POST")) return usual();
    writes += 1;
    return writes === 1 ? [201, '{"number":0}'] : usual();
  });
  t.match(await after(t, BY_NUMBER, () => undefined, shop), KEPT);
});

await t.test("a lost session is replaced, whether it is a token or a cookie", async (t) => {
  for (const header of [BEARER, "A: b"]) {
    let [token, logins] = ["", 0];
    const shop = shopWith(({ line, headers }, usual) => {
      const given = header === BEARER ? headers.authorization?.slice(7) : headers.cookie?.slice(2);
      if (line === "GET /home") return [200, { token }];
      if (line !== "POST /login") return given === token ? usual() : [401];
      token = `token-${++logins}`;
      return [303, "", { location: "/home", "set-cookie": `s=${token}; Path=/` }];
    });
    const load = await proved(t, shop, LOGIN + fileOf(BY_NUMBER, header));
    await load.write(3);
    token = "forgotten";
    t.match(await load.write(1), [{ error: "status 401, expected 2xx" }]);
    while ((await load.write(1))[0]?.kind !== "ok");
    token = "forgotten";
    t.match(await load.judge(), KEPT, header);
  }
});

await t.test("a setup that starts afresh is not repeated", async (t) => {
  const shop = new Shop();
  shop.handle = ({ line }, usual) =>
    line === "POST /login" ? [200, shop.orders.splice(0)] : usual();
  const load = await proved(t, shop, LOGIN + fileOf(BY_NUMBER));
  await load.write(3);
  t.match(await load.judge(), KEPT);
});

await t.test("a final slash, Basic logins and compression work as in an editor", async (t) => {
  const shop = shopWith(({ line, headers }, usual) => {
    if (headers.authorization !== `Basic ${btoa(`ann:${PASSWORD}`)}`) return [401];
    if (line.endsWith("/")) return [307, "", { location: LIST }];
    return [200, gzipSync(JSON.stringify(usual())), { "content-encoding": "gzip" }];
  });
  const file = fileOf(LIST, "Authorization: Basic ann {{$env.PASSWORD}}").replaceAll(
    LIST,
    "/orders/",
  );
  const load = await proved(t, shop, file);
  await load.write(3);
  t.match(await load.judge(), { ...KEPT, duplicates: /^pass: 3 listed/ });
});

await t.test("no secret is shown, even if the application repeats it", async (t) => {
  const login = { token: "t0k/en+value", refresh: "never-used-value", user: 7 };
  const forms = [PASSWORD, encodeURIComponent(PASSWORD), "open+sesame\\/42", "crumb-value"];
  const shop = shopWith(({ line }, usual) => {
    if (line === "POST /login") return [200, login, { "set-cookie": "s=crumb-value" }];
    return line.startsWith("GET") ? [403, [login.token, login.refresh, ...forms].join()] : usual();
  });
  const file = LOGIN + fileOf("/users/{{setup.response.body.$.user}}", BEARER);
  t.match(await refusal(t, shop, file), /users\/7\n< 403\n< (\[secret\],){5}\[secret\]$/);
  const shape = '< {"token":"[secret]","refresh":"[secret]","user":"[secret]"}';
  t.match(await refusal(t, shop, file.replaceAll("$.token", "$.jwt")), `/login\n< 200\n${shape}`);
  t.equal(hideSecrets("user 7 opened sesame"), "user 7 opened sesame");
});

await t.test("a cookie that each reply renews is hidden", async (t) => {
  let renewals = 0;
  const shop = shopWith((_request, usual) => {
    const [status = 0, body] = usual() ?? [];
    return [status, body, { "set-cookie": [`visit=k3y-${++renewals}-of-today`, "lang=en"] }];
  });
  await proved(t, shop, fileOf(BY_NUMBER));
  t.equal(hideSecrets("Cookie: visit=k3y-2-of-today; lang=en"), "Cookie: visit=[secret]; lang=en");
});

await t.test("no part of a system's secret is shown where a reply is cut or wrapped", async (t) => {
  const secret = "QZ-signing-key-ZQ";
  const redact = (text: string): string => text.replaceAll(secret, "[secret]");
  // Each length puts the secret across one of the places where a quote is cut or wrapped.
  for (const length of [50, 110, 390]) {
    const failing = replying("GET", () => [500, `${"x".repeat(length)}${secret}`]);
    const broken = new Shop();
    failing(broken);
    const error = await proved(t, broken, fileOf(BY_NUMBER), { redact }).catch(String);
    t.match(error, /< 500\n< x{50}/);
    t.notMatch(error, /QZ|ZQ/, "before the faults");

    const shop = new Shop();
    const load = await proved(t, shop, fileOf(BY_NUMBER), { redact });
    await load.write(1);
    failing(shop);
    t.match(await load.judge(), { durability: /^unknown.*x{50}/ });
    t.notMatch(JSON.stringify(load.history.lines), /QZ|ZQ/, "in the read-back");
  }
});
