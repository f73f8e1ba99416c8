/** With `# @retry`, an unanswered write is sent again, and must then be stored exactly once. */
import t from "tap";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { sampled } from "../../../support/size.ts";
import { brokenRules, invokesIn } from "../kept-history.ts";
import { BY_ID, Ledger, ledgerFile, type Outcome, TABLES } from "./ledger.ts";
import { proved, type Reply } from "./shop.ts";

t.setTimeout(300_000);
const RETRY = "# @retry";

/** It answers a retry from its key during the proof, and then forgets its keys. */
class Forgetful extends Ledger {}

async function started(shop: Ledger, reads: Record<string, string> = BY_ID, setting = {}) {
  const load = await proved(t, shop, ledgerFile(reads, RETRY), setting);
  shop.isIdempotent = !(shop instanceof Forgetful);
  return load;
}

async function retried(shop: Ledger, reads: Record<string, string>, first: Outcome) {
  const load = await started(shop, reads);
  await load.write(2);
  load.fault();
  shop.next.push(first);
  await load.write(1);
  return { ...load, checks: await load.judge() };
}

for (const reads of [BY_ID, { read: BY_ID.read }, { read: "/orders" }]) {
  await t.test(`a retry that is read by ${Object.values(reads).join(", ")}`, async (t) => {
    const shop = new Ledger();
    const { checks, history } = await retried(shop, reads, [TABLES, null]);
    const once =
      reads.read === "/orders" ? /^pass: .*each stored once/ : /^pass: .*none shown twice/;
    t.match(checks, { durability: /^pass: 3 of 3/, duplicates: once });
    t.same(brokenRules(history.lines), []);
    const [first, again] = invokesIn(history.lines).slice(2);
    t.has(again, { value: first?.value, role: "load", isRetry: true });
    const bodies = shop.seen
      .map(({ body }) => body)
      .filter((it) => it.startsWith(`${first?.value}`));
    t.same(bodies, [bodies[0], bodies[0]], "with the same generated values");

    const doubled = (await retried(new Forgetful(), reads, [TABLES, [503]])).checks;
    t.match(doubled, { lost: 0, duplicates: /^fail: 1 of .* id \d+ 2 times.* fault 1\)$/ });
  });
}

await t.test("the proof stops at a second effect, with the line that accepts it", async (t) => {
  const shop = Object.assign(new Ledger(), { isIdempotent: false });
  const prove = (line: string) =>
    proved(t, shop, ledgerFile({ [`read${line}`]: BY_ID.read }, RETRY));
  await t.rejects(prove(""), {
    code: "BAD_REQUESTS",
    message: /^a\.http:3: without any fault, a retry .* has a second effect in "read"$/,
    hint: /put above read:\n# @allow duplicates\n/,
  });
  const load = await prove("\n# @allow duplicates");
  shop.next.push([TABLES, null]);
  await load.write(2);
  t.match(await load.judge(), { durability: /^pass: 2 of 2/, duplicates: /^pass: @allow accepts/ });
});

await t.test("a retry that acknowledges a half-done write has lost a part", async (t) => {
  const { checks } = await retried(new Ledger(), BY_ID, [["orders"], null]);
  t.match(checks, { lost: 1, durability: /^fail: .*nothing in "read-ledger"$/ });
  t.notMatch(checks.atomicity ?? "", /none half done/);
});

await t.test("a retried write that every read shows is evidence of atomicity", async (t) => {
  const { checks } = await retried(new Ledger(), BY_ID, [TABLES, null]);
  t.match(checks, { atomicity: /^pass: 1 retried write, none half done/ });
});

await t.test("a retry that is refused after it has stored a part is a duplicate", async (t) => {
  const duplicatesOf = async (second: Outcome[0]) => {
    const shop = new Forgetful();
    const load = await started(shop);
    await load.write(2);
    shop.next.push([TABLES, null], [second, [422]]);
    const { handle } = shop;
    shop.handle = (request, usual) =>
      shop.next.length === 0 && shop.rows.orders.includes(request.body)
        ? [422]
        : handle(request, usual);
    await load.write(1);
    return (await load.judge()).duplicates;
  };
  t.match(await duplicatesOf(["ledger"]), /^fail: 1 of 3 .* 2 times in "read-ledger"/);
  t.match(await duplicatesOf([]), /^pass: 3 writes \(1 retried\)/);
});

await t.test("a second copy of a write that was sent once hides no other", async (t) => {
  const shop = new Forgetful();
  const load = await started(shop);
  shop.next.push([TABLES, [201]], [[...TABLES, ...TABLES], [201]]);
  await load.write(2);
  shop.next.push([TABLES, null]);
  await load.write(1);
  t.match(await load.judge(), { duplicates: /^fail: 2 of 3 writes stored more than once/ });
});

await t.test("a reply that repeats the id shows no second copy", async (t) => {
  const shop = new Ledger();
  shop.onRead = (_line, found) => [200, { rows: found, newest: found[0] }];
  t.match((await retried(shop, BY_ID, [TABLES, null])).checks, { duplicates: /^pass: 3 writes/ });
});

await t.test("a refusal is final, and a write that always fails is never completed", async (t) => {
  const shop = new Ledger();
  const load = await proved(t, shop, ledgerFile(BY_ID, RETRY));
  const usual = shop.handle;
  shop.next.push([[], [400]], [[], [500]]);
  await load.write(2);
  const [refused, poison] = shop.seen.slice(-2).map(({ body }) => body);
  shop.handle = (request, reply) => (request.body === poison ? [500] : usual(request, reply));
  const sends = (wanted?: string) => shop.seen.filter(({ body }) => body === wanted).length;
  while (sends(poison) < 6) {
    load.skip(100);
    await load.write(1);
  }
  load.skip(10_000);
  await load.write(20);
  t.same([sends(refused), sends(poison)], [1, 6]);
  t.match(await load.judge(), { atomicity: /^pass: 2 .* 2 absent/, retries: /^fail: 1 write/ });
});

/** The first attempt leaves its key locked. After that, the application forgets that it has it. */
async function behindLock(
  lockMs: number,
  isIdempotent: boolean,
  refusal: Reply,
  stored: Outcome[0] = TABLES,
) {
  const shop = isIdempotent ? new Ledger() : new Forgetful();
  const load = await started(shop, BY_ID, {
    drainMs: 20_000,
    skipsPauses: true,
  });
  await load.write(1);
  shop.next.push([stored, null]);
  const { handle } = shop;
  const attemptsMs: number[] = [];
  let key: string | undefined;
  shop.handle = (request, usual) => {
    key ??= request.body;
    if (request.body !== key) return handle(request, usual);
    attemptsMs.push(load.nowMs());
    const isLocked = attemptsMs.length > 1 && load.nowMs() < (attemptsMs[0] ?? 0) + lockMs;
    return isLocked ? refusal : handle(request, usual);
  };
  await load.write(1);
  const checks = await load.judge();
  const pausesMs = attemptsMs.slice(2).map((at, index) => at - (attemptsMs[index + 1] ?? 0));
  return { ...checks, pausesMs };
}

for (const status of sampled([408, 409, 425, 429], 1)) {
  await t.test(`retries outlast a lock that replies ${status} for a minute`, async (t) => {
    t.match(await behindLock(60_000, false, [status]), { duplicates: /^fail: 1 of 2/ });
    const control = { durability: /^pass: 2 of 2/, duplicates: /^pass/ };
    t.match(await behindLock(60_000, true, [status]), control);
  });
}

await t.test("Retry-After sets the pause, in seconds or as a date", async (t) => {
  const date = "Mon, 04 Jan 2027 10:00:00 GMT";
  for (const refusal of [
    [503, "", { "retry-after": "20" }],
    [429, "", { date, "retry-after": date.replace("00:00", "00:20") }],
  ] as const) {
    const { pausesMs, durability } = await behindLock(30_000, true, refusal);
    t.match(durability, /^pass: 2 of 2/);
    t.same(
      pausesMs.map((ms) => ms >= 20_000),
      [true, true],
    );
  }
});

await t.test("a 409 that never ends is given up, with the line that would accept it", async (t) => {
  t.match(await behindLock(Number.POSITIVE_INFINITY, true, [409]), {
    atomicity: /^pass: .*1 whole/,
    retries: /^pass: 1 write can never be acknowledged.*1 stored whole.*# @expect status 2xx 409$/,
  });
});

await t.test("a write that is not stored must be accepted by the end of the wait", async (t) => {
  for (const status of [409, 423]) {
    t.match(await behindLock(Number.POSITIVE_INFINITY, true, [status], []), {
      retries: new RegExp(`^fail: 1 write .*none is stored whole.*status ${status}`),
      stories: [{ check: "retries", remedy: /lock/ }],
    });
    const { retries, durability } = await behindLock(15_000, true, [status], []);
    t.match([retries, durability], [undefined, /^pass: 2 of 2/]);
  }
});

await t.test("a @retry that could have no effect is refused", async (t) => {
  for (const [text, message] of [
    ["# @retry\nPOST http://a/{{id}}", /a\.http:1: @retry applies only/],
    [ledgerFile({ "read\n# @retry": "/orders" }), /a\.http:8: @retry applies only/],
    [ledgerFile(BY_ID, "# @retry 3"), /a\.http:2: @retry takes no value/],
  ] as const)
    t.throws(() => parseRequestFile(text, "/a.http", {}), { code: "BAD_SCENARIO", message });
});
