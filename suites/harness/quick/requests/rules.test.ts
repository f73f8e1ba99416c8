/** Tests the rules of request files, `# @expect` and `# @undone`, against replies. */
import t from "tap";
import {
  resultsOf,
  unmatchedRules,
} from "../../../../harness/workload/requests/syntax/expectations.ts";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { jsonOf } from "../../../../harness/workload/requests/syntax/json.ts";

const parse = (text: string) => parseRequestFile(text, "/a.http", {});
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
  t.strictSame(undone && resultsOf(replyOf('{"a":0,"b":1}'), undone), [true, true, false]);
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
