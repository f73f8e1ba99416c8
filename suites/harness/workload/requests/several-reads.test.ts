/**
 * Every read of a request file must show an acknowledged write, and all or none must show a write
 * without an acknowledgement. The application is a fake with two tables (ledger.ts).
 */
import t from "tap";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { sampled } from "../../../support/size.ts";
import { brokenRules } from "../kept-history.ts";
import { BY_ID, Ledger, ledgerFile, TABLES } from "./ledger.ts";
import { proved } from "./shop.ts";

t.setTimeout(300_000);
const SHAPES = {
  "by id": BY_ID,
  "by id and as a listing": { ...BY_ID, "read-ledger": "/ledger" },
  "as listings": { read: "/orders", "read-ledger": "/ledger" },
  "by a value of the request": { ...BY_ID, "read-ledger": "/ledger/{{write.request.body.*}}" },
};

for (const [shape, reads] of sampled(Object.entries(SHAPES), 2)) {
  await t.test(`two reads ${shape}`, async (t) => {
    const shop = new Ledger();
    const control = await proved(t, shop, ledgerFile(reads));
    shop.next.push([TABLES, null], [[], null], [TABLES, [503]], [[], [400]]);
    await control.write(6);
    t.match(await control.judge(), {
      durability: /^pass: 2 of 2 .*: none missing from the reads "read", "read-ledger"$/,
      atomicity: /^pass: 4 unacknowledged writes, none half done .*: 2 whole, 2 absent$/,
    });
    t.same(brokenRules(control.history.lines), []);

    const halfDone = await control.nextRun();
    await halfDone.write(1);
    halfDone.fault();
    shop.next.push([["orders"], null], [[], null]);
    await halfDone.write(3);
    const example = /^fail: 1 of 2 .*id \d+, .* fault 1, is in "read" but not in "read-ledger"$/;
    t.match(await halfDone.judge(), { durability: /^pass/, atomicity: example });

    const lossy = await control.nextRun();
    shop.next.push([["orders"], [201]]);
    await lossy.write(3);
    t.match(await lossy.judge(), { lost: 1, durability: /found nothing in "read-ledger"$/ });
  });
}

await t.test("a late queue is no half-done write, and the reads share one wait", async (t) => {
  const shop = new Ledger();
  const file = ledgerFile({ ...BY_ID, "read-again": "/ledger/{{id}}" });
  const load = await proved(t, shop, file, { drainMs: null, skipsPauses: true });
  shop.next.push([["orders"], null]);
  await load.write(2);
  shop.onRead = () => {
    if (load.skippedMs() > 60_000) shop.rows.ledger = [...shop.rows.orders];
    return undefined;
  };
  t.match(await load.judge(), { atomicity: /^pass: .*1 whole/ });
});

await t.test("a write that appears in part during the wait is found", async (t) => {
  const shop = new Ledger();
  const load = await proved(t, shop, ledgerFile(BY_ID), { drainMs: null, skipsPauses: true });
  shop.next.push([[], null], [["orders"], [201]]);
  await load.write(2);
  const [late = "", slow = ""] = shop.seen.slice(-2).map(({ body }) => body);
  shop.onRead = () => {
    if (load.skippedMs() < 30_000 || shop.rows.ledger.includes(slow)) return undefined;
    shop.rows.ledger.push(slow, late);
    return undefined;
  };
  const atomicity = /^fail: .*is in "read-ledger" but not in "read"$/;
  t.match(await load.judge(), { durability: /^pass/, atomicity });
});

await t.test("an error means an absent write only if an unknown id gets it too", async (t) => {
  for (const isUsual of [true, false]) {
    const shop = new Ledger();
    const spoil = (): void => {
      shop.onRead = (line, found) =>
        line.includes("ledger") && found.length === 0 ? [400, "no such row"] : undefined;
    };
    if (isUsual) spoil();
    const load = await proved(t, shop, ledgerFile(BY_ID), { skipsPauses: true });
    spoil();
    shop.next.push([[], null]);
    await load.write(2);
    const atomicity = isUsual ? /^pass: .*1 absent/ : /^unknown: .*"read-ledger".*no such row/;
    t.match(await load.judge(), { durability: /^pass/, atomicity });
  }
});

await t.test("a file that allows no check of atomicity names the line to change", async (t) => {
  const byReply = "/ledger/{{write.response.body.$.key}}";
  for (const [reads, advice] of [
    [{ read: BY_ID.read }, /after a\.http:8, add a "# @name read-…"/],
    [{ ...BY_ID, "read-ledger": byReply }, /read by \{\{id\}\} at a\.http:11$/],
  ] as const) {
    const shop = new Ledger();
    const load = await proved(t, shop, ledgerFile(reads));
    shop.next.push([["orders"], null]);
    await load.write(2);
    t.match(await load.judge(), { durability: /^pass/, atomicity: advice });
  }
});

await t.test("a read-… that fails the proof ends the run, with its exchange", async (t) => {
  for (const [path, message] of [
    ["/nowhere/{{id}}", /^a\.http:11: the read did not find[\s\S]*> GET \S+nowhere\S+\n< 404$/],
    ["/ledger/{{write.response.body.$.none}}", /^a\.http:11: .*matches nothing/],
  ] as const) {
    const file = ledgerFile({ ...BY_ID, "read-ledger": path });
    await t.rejects(proved(t, new Ledger(), file), { code: "BAD_REQUESTS", message });
  }
});

await t.test("a name that is nearly read-… is refused with that hint", async (t) => {
  const parse = (name: string) =>
    parseRequestFile(ledgerFile({ read: BY_ID.read, [name]: "/ledger" }), "/a.http", {});
  for (const name of ["readLedger", "Read ledger", "raed-ledger", "reads-ledger"])
    t.throws(() => parse(name), { message: /would be ignored/, hint: /name it read-ledger\./ });
  t.equal(parse("read_ledger").reads.length, 2);
  for (const name of ["ready", "readiness", "HEAD ledger", "list-ledger"])
    t.match(parse(name).notes, [/not named write, read/]);
  t.throws(() => parse("READ"), { code: "BAD_SCENARIO", hint: /starts with read-/ });
});

await t.test(
  "other requests keep their roles, and a read that cannot be sent is refused",
  async (t) => {
    const parse = (text: string) => parseRequestFile(text, "/a.http", {});
    const file = ledgerFile({ read: BY_ID.read });
    t.match(parse(`${file}### write-more\nPOST http://cluster/more`), {
      writes: { length: 1 },
      notes: [/this request is ignored/],
    });
    t.throws(() => parse(`${file}### read-old\nGET http://cluster/{{unknown}}`), /is not defined/);
    const token = "### read-token\nGET http://cluster/token\n###\n";
    const withToken = parse(token + file.replace("$guid", "read-token.response.body.*"));
    t.match(withToken, { setup: { length: 1 }, reads: { length: 1 } });
    t.throws(() => parse("### write\nGET http://a/\n### read-all\nGET http://a/all"), /must send/);
  },
);
