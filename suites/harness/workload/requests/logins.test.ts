/**
 * The proof learns how an application refuses a request without a valid login. When the login
 * later expires, the load logs in again. The application is a fake shop (shop.ts).
 */
import t, { type Test } from "tap";
import { BY_NUMBER, fileOf, LOGIN, proved, type Reply, type Shop, shopWith } from "./shop.ts";

t.setTimeout(300_000);
const KEPT = { lost: 0, durability: /^pass/ };
const SETTING = { skipsPauses: true };
const TOKEN = "Authorization: Bearer {{setup.response.body.$.token}}";
const errors = (message: string): Reply => [200, { errors: [{ message }] }];
const redirect = (location: string): Reply => [302, "", { location }];
/** Two logins are at least this far apart. */
const LOGIN_EVERY_MS = 500;

type Load = Pick<Awaited<ReturnType<typeof proved>>, "write">;

async function writeFor(load: Load, ms: number): Promise<void> {
  for (const until = performance.now() + ms; performance.now() < until; ) await load.write(1);
}

async function untilAcknowledged(t: Test, load: Load): Promise<void> {
  const until = performance.now() + 20 * LOGIN_EVERY_MS;
  while (performance.now() < until) if ((await load.write(1))[0]?.kind === "ok") return;
  t.fail("no write was acknowledged");
}

/** A refusal that is left out accepts the request. */
function tokenShop(refusals: { missing?: Reply; invalid?: Reply; expired: Reply }) {
  const state = { logins: 0, oldestValid: 1, outage: undefined as Reply | undefined };
  const shop = shopWith(({ line, headers }, usual) => {
    if (line === "POST /login") return [200, { token: `token-number-${++state.logins}` }];
    if (state.outage !== undefined) return state.outage;
    const [, token] = String(headers.authorization).split(" ");
    if (token === undefined) return refusals.missing ?? usual();
    if (!token.startsWith("token-number-")) return refusals.invalid ?? usual();
    return Number(token.split("-")[2]) < state.oldestValid ? refusals.expired : usual();
  });
  return { shop, state, expire: () => (state.oldestValid = state.logins + 1) };
}

const GRAPHQL = {
  missing: errors("Bitte anmelden"),
  invalid: errors("Falsche Signatur"),
  expired: errors("Sitzung abgelaufen"),
};

for (const [name, refusals] of Object.entries({
  "a 401 that the proof never sees": { missing: [400], invalid: [422], expired: [401] },
  "a 419 where strangers may write": { expired: [419] },
  "a 400": { missing: [401], invalid: [400, "bad token"], expired: [400, "too old"] },
  "a 500": { missing: [401], invalid: [500], expired: [500] },
  "errors with 200, in other words": GRAPHQL,
} satisfies Record<string, Parameters<typeof tokenShop>[0]>)) {
  await t.test(`a login that expires with ${name} is renewed`, async (t) => {
    const { shop, state, expire } = tokenShop(refusals);
    const first = await proved(t, shop, LOGIN + fileOf(BY_NUMBER, TOKEN), {
      ...SETTING,
      precedesRestart: true,
    });
    const load = await first.inOtherProcess();
    await load.write(2);
    expire();
    await untilAcknowledged(t, load);
    t.equal(state.logins, 2);
    t.ok(load.history.lines.some((line) => "details" in line && line.details.isLoggedOut));
    t.match(await load.judge(), KEPT);
  });
}

await t.test("an outage with a refusal's status is no expired login", async (t) => {
  const { shop, state } = tokenShop(GRAPHQL);
  const load = await proved(t, shop, LOGIN + fileOf(BY_NUMBER, TOKEN), SETTING);
  state.outage = errors("the lease of the database has expired");
  while (state.logins === 1) await load.write(1);
  state.outage = undefined;
  await load.write(1);
  t.equal(shop.seen.at(-1)?.headers.authorization, "Bearer token-number-1");
  t.notOk(load.history.lines.some((line) => "details" in line && line.details.isLoggedOut));
});

await t.test("a 404 for strangers hides no loss, and a loss causes no login", async (t) => {
  const { shop, state } = tokenShop({ missing: [404], invalid: [404], expired: [404] });
  const load = await proved(t, shop, LOGIN + fileOf(BY_NUMBER, TOKEN), SETTING);
  await writeFor(load, LOGIN_EVERY_MS + 50);
  Reflect.deleteProperty(shop.orders, shop.orders.length - 1);
  t.match(await load.judge(), { lost: 1, code: "writes-lost" });
  t.equal(state.logins, 1);
});

/** It checks a form's token first, and leads to each new order's page. */
function formShop(onForgery: "ends the session" | "refuses") {
  const state = { logins: 0, isLoggedIn: false };
  const shop: Shop = shopWith(({ line, headers: { cookie = "" } }, usual) => {
    if (line === "POST /login") {
      state.isLoggedIn = true;
      return [200, "", { "set-cookie": ["csrf=form", `sid=s${++state.logins}`] }];
    }
    const isOwn = cookie.includes(`sid=s${state.logins}`);
    if (line.startsWith("POST") && !cookie.includes("csrf=form")) {
      if (isOwn && onForgery === "ends the session") state.isLoggedIn = false;
      return [403];
    }
    if (!isOwn || !state.isLoggedIn) return redirect("/anmelden");
    return line.startsWith("POST") ? usual() && redirect(`/tea-${shop.orders.length}`) : usual();
  });
  return { shop, state };
}

for (const onForgery of ["refuses", "ends the session"] as const) {
  await t.test(`a login page of any name acknowledges nothing (${onForgery})`, async (t) => {
    const { shop, state } = formShop(onForgery);
    const load = await proved(t, shop, LOGIN + fileOf("/orders"), SETTING);
    t.match(await load.write(1), [{ kind: "ok" }]);
    state.isLoggedIn = false;
    t.match(await load.write(1), [{ error: "status 302 to the login page" }]);
    await untilAcknowledged(t, load);
    t.match(await load.judge(), KEPT);
  });
}

await t.test("a registration may lead to the login page, if a read finds it", async (t) => {
  const shop = shopWith(({ line }, usual) =>
    line.startsWith("POST") ? usual() && redirect("/login") : usual(),
  );
  const load = await proved(t, shop, fileOf("/orders"), SETTING);
  await load.write(2);
  t.match(await load.judge(), KEPT);
  const withoutRead = proved(t, shop, "POST http://cluster/orders\n\n{{id}}", SETTING);
  await t.rejects(withoutRead, { message: /to the login page/ });
});
