/**
 * A request file is a `.http` file that writes to a user's application and reads the writes back.
 * These tests cover its setup requests, such as a login: their order, how often they are sent, and
 * logins that expire.
 *
 * The application is a fake shop (shop.ts). `proved` starts the load, after a trial has shown that
 * the read can find a write. `judge` reads the writes back and returns the checks' verdicts.
 */
import t from "tap";
import { failuresIn } from "../../../../harness/check/clients/failures.ts";
import { describeEndedLogins } from "../../../../harness/check/requests/logins.ts";
import { operationsOf } from "../../../../harness/check/shared/operations.ts";
import { BY_NUMBER, fileOf, LOGIN, proved, type Reply, Shop, shopWith } from "./shop.ts";

t.setTimeout(300_000);
const KEPT = { lost: 0, durability: /^pass/ };
const sent = (shop: Shop, line: string): number =>
  shop.seen.filter((request) => request.line === line).length;

type Load = Awaited<ReturnType<typeof proved>>;

async function untilAcknowledged(load: Load): Promise<void> {
  while ((await load.write(1))[0]?.kind !== "ok");
}

/** A form login with a CSRF token, and projects that each have their own orders. */
class Portal {
  session = "";
  readonly projects: Shop[] = [];
  #logins = 0;
  readonly shop = shopWith(({ line, headers, body }): Reply => {
    if (line === "GET /csrf") return [200, "csrf-value\n"];
    if (headers["x-csrf"] !== "csrf-value") return [403];
    if (line === "POST /session") {
      this.session = `s=${++this.#logins}`;
      return [204, "", { "set-cookie": [this.session, "s=other; Path=/admin"] }];
    }
    if (headers.cookie !== this.session) return [401];
    if (line === "POST /projects") return [201, { id: this.projects.push(new Shop()) - 1 }];
    const { orders = [] } = this.projects[Number(line.split("/")[2])] ?? {};
    if (line.startsWith("POST")) orders.push(body);
    return [200, orders];
  });
}

const CSRF = "X-CSRF: {{csrf.response.body.*}}";
const ORDERS = `http://cluster/projects/{{project.response.body.$.id}}\n${CSRF}`;
const PORTAL = [
  `# @name setup-session\nPOST http://cluster/session\n${CSRF}`,
  `# @name write\nPOST ${ORDERS}\n\n{{id}}`,
  "DELETE http://cluster/everything",
  `# @name project\nPOST http://cluster/projects\n${CSRF}`,
  "# @name csrf\nGET http://cluster/csrf",
  `# @name read\nGET ${ORDERS}`,
].join("\n###\n");

await t.test("the setup runs in order, once for a deployment", async (t) => {
  const { shop } = new Portal();
  const first = await proved(t, shop, PORTAL);
  t.same(
    shop.seen.slice(0, 4).map(({ line }) => line),
    ["GET /csrf", "POST /session", "POST /projects", "POST /projects/0"],
  );
  for (const load of [first, await first.nextRun()]) {
    await load.write(3);
    t.match(await load.judge(), { ...KEPT, duplicates: /^pass: 3 listed/ });
  }
  const lines = ["GET /csrf", "POST /session", "POST /projects", "DELETE /everything"];
  t.same(
    lines.map((line) => sent(shop, line)),
    [1, 1, 1, 0],
  );
});

await t.test("an expired login is renewed without making a second project", async (t) => {
  const portal = new Portal();
  const load = await proved(t, portal.shop, PORTAL);
  await load.write(3);
  portal.session = "forgotten";
  await untilAcknowledged(load);
  t.equal(sent(portal.shop, "POST /session"), 2);
  t.equal(portal.projects.length, 1);
  portal.projects[0]?.orders.splice(-2, 1);
  t.match(await load.judge(), { lost: 1, code: "writes-lost" }, "a loss is still found");
});

await t.test("a login that a fault has ended is named, and one that has aged is not", async (t) => {
  const warningsOf = async (endsAtFault: boolean) => {
    const portal = new Portal();
    const { shop } = portal;
    const load = await proved(t, shop, PORTAL);
    await load.write(2);
    load.fault();
    const { handle } = shop;
    shop.handle = () => null;
    await load.write(1);
    shop.handle = handle;
    load.skip(12_000);
    if (!endsAtFault) await load.write(1);
    portal.session = "forgotten";
    await untilAcknowledged(load);
    await load.judge();
    return describeEndedLogins(operationsOf(load.history.lines), load.events);
  };
  const [warning] = await warningsOf(true);
  t.match(warning, /^The login was refused after 1 of 1 fault.*lost the session.*expired.* 12\D/);
  t.notMatch(warning, /volume/, "nothing shows that the session was lost");
  t.same(await warningsOf(false), []);
});

await t.test("a login that is refused only during an outage has not ended", async (t) => {
  const outageOf = async (keepsTokens: boolean) => {
    let tokens: string[] = [];
    let issued = 0;
    let isDown = false;
    const shop = shopWith(({ line, headers }, usual) => {
      if (line !== "POST /login")
        return !isDown && tokens.includes(String(headers.authorization)) ? usual() : [401];
      tokens.push(`token-number-${++issued}`);
      return [200, { token: tokens.at(-1) }];
    });
    const file = LOGIN + fileOf(BY_NUMBER, "Authorization: {{setup.response.body.$.token}}");
    const load = await proved(t, shop, file);
    await load.write(2);
    load.fault();
    isDown = true;
    if (!keepsTokens) tokens = [];
    while (issued < 2) await load.write(1);
    isDown = false;
    await untilAcknowledged(load);
    t.match(await load.judge(), KEPT);
    const { lines } = load.history;
    return {
      warnings: describeEndedLogins(operationsOf(lines), load.events).length,
      isExplained: failuresIn(lines).some(({ isLoggedOut }) => isLoggedOut),
    };
  };
  t.same(await outageOf(true), { warnings: 0, isExplained: false });
  t.same(await outageOf(false), { warnings: 1, isExplained: true });
});

await t.test("a setup that fails halfway goes on from there", async (t) => {
  let refusals = 1;
  const shop = shopWith(({ line }, usual) => {
    if (line === "POST /login") return [refusals-- > 0 ? 503 : 200];
    return line === "PUT /bucket" ? [201] : usual();
  });
  const file = `### Setup bucket\nPUT http://cluster/bucket\n###\n${LOGIN}${fileOf(BY_NUMBER)}`;
  await proved(t, shop, file, { readyMs: 60_000 });
  t.same([sent(shop, "PUT /bucket"), sent(shop, "POST /login")], [1, 2]);
});

await t.test("a long wait for the application names each failure once", async (t) => {
  const progressAfter = async (statuses: number[]) => {
    const shop = shopWith(({ line }, usual) =>
      line === "POST /login" ? [statuses.shift() ?? 200] : usual(),
    );
    const setting = { readyMs: 120_000, skipsPauses: true };
    return (await proved(t, shop, LOGIN + fileOf(BY_NUMBER), setting)).progress;
  };
  t.same(await progressAfter([...Array<number>(20).fill(502), ...Array<number>(20).fill(500)]), [
    "a.http:2: the setup failed (status 502, expected 2xx); retrying for up to 120 s",
    "a.http:2: the setup failed (status 500, expected 2xx); retrying for up to 120 s",
  ]);
  t.same(await progressAfter([502]), [], "a short wait is not reported");
});

await t.test("an expired login that shows an empty list is no loss", async (t) => {
  let isLoggedIn = false;
  const shop = shopWith(({ line }, usual) => {
    isLoggedIn ||= line === "POST /login";
    if (line === "POST /login") return [200];
    return isLoggedIn ? usual() : [200, []];
  });
  const load = await proved(t, shop, LOGIN + fileOf("/orders"));
  await load.write(3);
  isLoggedIn = false;
  t.match(await load.judge(), KEPT);
});

await t.test("writes that a new login cannot see are not called lost", async (t) => {
  let isLoggedIn = false;
  const shop: Shop = shopWith(({ line }, usual) => {
    if (line !== "POST /login") return isLoggedIn ? usual() : [401];
    isLoggedIn = true;
    shop.orders = [];
    return [200];
  });
  const load = await proved(t, shop, LOGIN + fileOf("/orders"));
  await load.write(3);
  isLoggedIn = false;
  await untilAcknowledged(load);
  t.match(await load.judge(), { lost: 0, code: "writes-unreadable", durability: /new login/ });
});

await t.test("a token that a script copies is sent, and the script is not run", async (t) => {
  const shop = shopWith(({ line, headers }, usual) => {
    if (line === "POST /login") return [200, { data: { jwt: "abcd" } }];
    return headers.authorization === "Bearer abcd" ? usual() : [401];
  });
  const script = `> {%\nprocess.exit(9);\nconst data = response.body["data"];\nclient.global.set("auth", "Bearer " + data.jwt); // "x"\n%}`;
  const login = `### Log in\nPOST http://cluster/login\n\n${script}\n###\n`;
  const load = await proved(t, shop, login + fileOf(BY_NUMBER, "Authorization: {{auth}}"));
  await load.write(2);
  t.match(await load.judge(), KEPT);
});

await t.test("cookies and links follow the Host header", async (t) => {
  const cookie = "s=1; Domain=shop.example; Secure";
  const shop = shopWith(({ line, headers }, usual) => {
    if (line === "POST /login") return [200, "", { "set-cookie": cookie }];
    if (headers.host !== "shop.example" || headers.cookie !== "s=1") return [400];
    const [status = 0, body] = usual() ?? [];
    return [status, body, { location: `http://shop.example/orders/${shop.orders.length - 1}` }];
  });
  const host = "Host: shop.example";
  const file = fileOf("READ", host).replace(/\S+READ/, "{{write.response.headers.Location}}");
  const load = await proved(t, shop, LOGIN.replace("/login", `/login\n${host}`) + file);
  await load.write(2);
  t.match(await load.judge(), KEPT);
});

await t.test("a named dynamic value is drawn once for each request", async (t) => {
  const shop = new Shop();
  const file = "@key = {{$guid}}\nPOST http://cluster/orders\n\n{{key}} {{%key}} {{$guid}}";
  await (await proved(t, shop, file)).write(1);
  const [first = [], second = []] = shop.orders.map((order) => order.split(" "));
  t.equal(first[0], first[1]);
  t.equal(new Set([...first, ...second]).size, 4);
});

await t.test("another process continues with the setup's cookies and values", async (t) => {
  const { shop, projects } = new Portal();
  const first = await proved(t, shop, PORTAL);
  const second = await first.inOtherProcess();
  t.match(await second.write(1), [{ kind: "ok" }]);
  t.same([sent(shop, "POST /session"), projects.length], [1, 1]);
});

await t.test("a setup may use a WebDAV method", async (t) => {
  const shop = shopWith(({ line }, usual) => (line.startsWith("MK") ? [201] : usual()));
  await proved(t, shop, `# @name setup\nMKCALENDAR http://cluster/work\n###\n${fileOf(BY_NUMBER)}`);
  t.equal(sent(shop, "MKCALENDAR /work"), 1);
});

await t.test("a setup that is tried again does not fetch a form that it has sent", async (t) => {
  let tries = 0;
  const shop = shopWith(({ line, headers }, usual): Reply => {
    if (line === "GET /") return [200, headers.cookie ? {} : { token: "once" }];
    if (line === "POST /login") return [204, "", { "set-cookie": "s=1" }];
    if (line === "GET /form") return [200, { token: `form-${tries}` }];
    if (line === "POST /project") return ++tries < 2 ? [503] : [201];
    return usual();
  });
  const setup = [
    "setup-page\nGET http://cluster/",
    "setup-login\nPOST http://cluster/login\n\n{{setup-page.response.body.$.token}}",
    "setup-form\nGET http://cluster/form",
    "setup-project\nPOST http://cluster/project\n\n{{setup-form.response.body.$.token}}",
  ].map((request) => `### ${request}\n\n`);
  await proved(t, shop, `${setup.join("")}###\n${fileOf(BY_NUMBER)}`, { readyMs: 5_000 });
  const tokens = shop.seen.filter(({ line }) => line === "POST /project").map(({ body }) => body);
  t.same(
    tokens.slice(0, 2),
    ["form-0", "form-1"],
    "the form of the failed request is fetched again",
  );
});
