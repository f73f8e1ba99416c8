/** `# @ignore` leaves paths of a reply out of the comparison, and nothing else. */
import t from "tap";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { FAST, fileOf, withReplies } from "./one-victim.ts";
import { settle, troublesOf } from "./settle.ts";
import { proved, shopWith } from "./shop.ts";

t.setTimeout(300_000);
const fileWith = (lines: string) => fileOf("items/{{id}}", "{{id}}", lines);
const parse = (text: string) => parseRequestFile(text, "/a.http", {});

await t.test("a line takes several paths, or the tables and columns of a COUNT", async (t) => {
  const lines = '# @ignore $.a, $.log[*].host $["b c"] # why\n// @ignore /html/body/aside Location';
  t.same(parse(fileWith(lines)).reads[0]?.ignores, [
    "$.a",
    "$.log[*].host",
    '$["b c"]',
    "/html/body/aside",
    "Location",
  ]);
  const count = fileWith('# @ignore jobs.attempts "audit log"').replace(/GET .*/, "COUNT db");
  t.same(parse(count).reads[0]?.ignores, ["jobs.attempts", "audit log"]);
});

await t.test("a line that can have no effect is refused with its place", async (t) => {
  for (const names of ["", "attempts", "$", "$.log[0].host", "$..host", '"$.a', "$.a b"])
    t.throws(
      () => parse(fileWith(`# @ignore ${names}`)),
      { code: "BAD_SCENARIO", message: /a\.http:6: cannot ignore/, hint: /Name paths/ },
      names,
    );
  t.throws(() => parse(fileWith("").replace("POST", "# @ignore $.a\nPOST")), {
    message: /a\.http:2: @ignore applies only to a read/,
  });
  t.throws(() => parse(fileWith("# @ignore: $.a")), /nearly the directive @ignore/);
  const shop = shopWith(() => [200, { drift: 0 }]);
  const invariant = fileOf("audit", "{{id}}", "# @ignore $.at\n# @expect $.drift == 0");
  await t.rejects(proved(t, shop, invariant, FAST), {
    code: "BAD_REQUESTS",
    message: /^a\.http:6: read states an invariant/,
    hint: /^Remove the @ignore/,
  });
});

const order = (id: string) => ({ id, try: 1, tryAt: "gate", log: [{ host: "a", step: "paid" }] });
const withOrder = (change: object) => (file: string) =>
  withReplies(file, (id, isVictim) => [200, { ...order(id), ...(isVictim && change) }]);

await t.test("a failure prints the paths of JSON that differ", async (t) => {
  for (const [change, line] of [
    [{ try: 2, log: [{ host: "b", step: "paid" }] }, "# @ignore $.log[*].host $.try"],
    [{ "resumed by": { host: "b" } }, '# @ignore $["resumed by"]'],
  ] as const)
    t.same(await settle(fileWith(""), withOrder(change)), ["durability fail", line]);
});

await t.test("a path covers what it encloses, but no neighbour and no rule", async (t) => {
  const troublesWith = async (lines: string, change: object) =>
    troublesOf(await withOrder(change)(fileWith(lines)));
  for (const log of [[], [...order("").log, { host: "b", step: "resumed" }]])
    t.same(await troublesWith("# @ignore $.log", { log }), []);
  for (const [lines, change] of [
    ["# @ignore $.try", { tryAt: "door" }],
    ["# @ignore $.log[*].host", { log: [{ host: "b", step: "void" }] }],
    ["# @ignore $.log[*].host", { log: [] }],
    ["# @ignore $.try\n# @expect $.try == 1", { try: 2 }],
  ] as const)
    t.same(await troublesWith(lines, change), ["durability fail"], lines);
});

await t.test("a write is still lost if all of its paths are ignored", async (t) => {
  const checks = await withReplies(fileWith("# @ignore $.id $.state"), (id, isVictim) =>
    isVictim ? [404] : [200, { id, state: "paid" }],
  );
  t.match(checks, { lost: 1, durability: /^fail/, coverage: { reads: [{ ignored: ["$.id"] }] } });
});

await t.test("a part of a page can be ignored", async (t) => {
  const withPage = (aside: string, state: string) => (file: string) =>
    withReplies(file, (id, isVictim) => {
      const parts = isVictim ? [state, aside] : ["paid", "host a"];
      return [200, `<html><body><h1>${id}</h1><p>${parts[0]}</p><aside>${parts[1]}</aside>`];
    });
  t.same(await settle(fileWith(""), withPage("host b", "paid")), [
    "durability fail",
    "# @ignore /html/body/aside/text()",
  ]);
  const file = fileWith("# @ignore /html/body/aside");
  t.same(troublesOf(await withPage("<b>restarted</b>", "paid")(file)), []);
  t.same(troublesOf(await withPage("host b", "void")(file)), ["durability fail"]);
});
