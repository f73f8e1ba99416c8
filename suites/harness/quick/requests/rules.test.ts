/** Tests the rules of request files, `# @expect` and `# @undone`, against replies. */
import t from "tap";
import {
  resultsOf,
  unmatchedRules,
} from "../../../../harness/workload/requests/syntax/expectations.ts";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { jsonOf } from "../../../../harness/workload/requests/syntax/json.ts";

const parse = (text: string) => parseRequestFile(text, "/a.http", {});
const SENT = { id: 7, values: new Map() };
const replyOf = (body: string) => ({ status: 200, headers: { etag: "7" }, body });
function readWith(...lines: string[]) {
  const head = ["### write", "PUT http://a/{{id}}", "### read"];
  const [read] = parse([...head, ...lines, "GET http://a/{{id}}"].join("\n")).reads;
  if (read === undefined) throw new Error("no read");
  return read;
}

await t.test("a reply is parsed once, and no number is rounded", async (t) => {
  const reply = replyOf(
    String.raw`["\\", "\" 9007199254740993", -9007199254740993, 0.30000000000000004, 1e400, 1E2]`,
  );
  t.strictSame(jsonOf(reply), [
    "\\",
    '" 9007199254740993',
    "-9007199254740993",
    0.1 + 0.2,
    "1e400",
    100,
  ]);
  t.equal(jsonOf(reply), jsonOf(reply));
  t.equal(jsonOf(replyOf("12345678901234567890")), "12345678901234567890");
  t.equal(jsonOf(replyOf("{12345678901234567890: 1}")), undefined);
});

await t.test("@undone has the grammar of @expect, and only a read can have it", async (t) => {
  const { undone, undoneRules, rules } = readWith("# @undone $.a == 0", "# @undone $.b != 1");
  t.strictSame([undoneRules, rules.length], [["$.a == 0", "$.b != 1"], 1]);
  t.strictSame(undone && resultsOf(replyOf('{"a":0,"b":1}'), undone, SENT), [true, true, false]);
  t.equal(readWith().undone, undefined);
  t.throws(() => readWith("# @undone maybe"), /a.http:4: cannot read the rule/);
  t.throws(() => parse("# @undone $.a == 0\nPUT http://a"), /a.http:1: @undone applies only/);
});

await t.test("a rule whose path matches nothing is found, unless it is == null", async (t) => {
  const rules = ["$.x != 1", "$.x == null", "$.n != 1", "header X lacks a", "header ETag == 7"];
  const { expectation } = readWith(...rules.map((rule) => `# @expect ${rule}`));
  const places = unmatchedRules(replyOf('{"n":null}'), expectation).map(({ at }) => at);
  t.strictSame(places, ["a.http:4", "a.http:7"]);
});

await t.test("each operator holds for one reply, and not for another", async (t) => {
  const cases = [
    ["$.a == 9.90", '{"a":9.90}', '{"a":9.91}'],
    ["$.a != 0.00", '{"a":0.01}', '{"a":0.00}'],
    ["$.a != 0", '{"a":"0.10"}', '{"a":"0.00"}'],
    ['$.a == "1.10"', '{"a":"1.10"}', '{"a":"1.1"}'],
    ['$.a == "1.10"', '{"a":1.1}', '{"a":1}'],
    ["$.a == 7", '{"a":"7"}', '{"a":"007"}'],
    ["$.a > 9007199254740992", '{"a":9007199254740993}', '{"a":9007199254740992}'],
    ["$.a >= -1", '{"a":-1}', '{"a":-1.5}'],
    ["$.a < 10", '{"a":9}', '{"a":null}'],
    ["$.a <= 1e1", '{"a":10}', '{"a":11}'],
    ["$.a.length != 0", '{"a":[0]}', '{"a":[]}'],
    ["$.a.length == 2", '{"a":{"length":2}}', '{"a":{"b":1,"length":3}}'],
    ["$.a.length == 2", '{"a":"é😀"}', '{"a":"abc"}'],
    ["$.a == $.b.length", '{"a":1,"b":[5]}', '{"a":2,"b":[5]}'],
    ["$.a == $['b c']", '{"a":null,"b c":null}', "{}"],
    ["$.a != null", '{"a":0}', "{}"],
    ["$.a != []", '{"a":[1]}', '{"a":[ ]}'],
    ["$.a == {{id}}", '{"a":7}', '{"a":8}'],
    ['$.a == "tea {{id}}"', '{"a":"tea 7"}', '{"a":"tea 8"}'],
    ["$.a != {{state}}", '{"a":"paid"}', '{"a":"draft"}'],
    [String.raw`body lacks "\"a\" # b" # remark`, "a", '"a" # b'],
    ['body lacks {"ok": true}', "{}", '{"ok": true}'],
    ['$.a == {"ok": true}', '{"a":{"ok":true}}', '{"a":{}}'],
    ["body != 0", "1\n", "0\n"],
    ["body contains /orders/", "/orders/1", "/order"],
  ] as const;
  for (const [rule, good, bad] of cases) {
    const { expectation } = readWith('@state = "draft"', `# @expect ${rule}`);
    const results = [good, bad].map((body) => resultsOf(replyOf(body), expectation, SENT)[1]);
    t.strictSame(results, [true, false], rule);
  }
});

await t.test("a value that could never match is refused", async (t) => {
  const values = ["False", "None", "“a”", '"a";', "a b", "0,00", ".5", '"a\\n"', "{{$guid}}"];
  for (const rule of [...values.map((value) => `$.a != ${value}`), '$.a < "b"', "$.a <> 1"])
    t.throws(() => readWith(`# @expect ${rule}`), /a.http:4: /, rule);
});
