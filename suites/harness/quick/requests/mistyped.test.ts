/** A request file that is typed a little differently has the same rules, or is refused. */
import fc from "fast-check";
import t from "tap";
import { HarnessError } from "../../../../harness/support/errors.ts";
import { resultsOf } from "../../../../harness/workload/requests/syntax/expectations.ts";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";

const parse = (text: string) => parseRequestFile(text, "/a.http", {});

const VALID = `### write
# @retry
# @expect status 201
POST http://shop/parcels

{"n": {{id}}}

### read
# @expect $.stage != "packing"
# @expect $.weight != 0
# @undone $.sent == false
GET http://shop/parcels/{{id}}

###
# @name read-mail
# @allow duplicates
# @expect body lacks "no mail"
GET http://shop/mail/{{id}}
`.split("\n");

const BODIES = ['{"stage":"packing","weight":0,"sent":false}', '{"weight":2}', "no mail"];

/** What each request does with some replies. */
function meaningOf(lines: readonly string[]): string {
  const { writes, reads } = parse(lines.join("\n"));
  const sent = { id: 1, values: new Map() };
  const results = [...writes, ...reads].map(({ flags, expectation, undone }) =>
    [expectation, undone].map((rules) => [
      flags,
      rules?.statuses,
      rules && BODIES.map((body) => resultsOf({ status: 200, headers: {}, body }, rules, sent)),
    ]),
  );
  return JSON.stringify([results, reads.map(({ allows }) => allows)]);
}

type Slip = (lines: readonly string[], place: number) => readonly string[];
const inLine =
  (from: string | RegExp, to: string): Slip =>
  (lines, place) =>
    lines.map((line, index) => (index === place ? line.replace(from, to) : line));
/** Moves the line above the `###` of its request. */
const moved =
  (...gap: string[]): Slip =>
  (lines, place) => {
    const separator = lines.findLastIndex((line, index) => index < place && /^###/.test(line));
    const others = lines.filter((_, index) => index !== place);
    others.splice(separator, 0, lines[place] ?? "", ...gap);
    return others;
  };

const OF_MARK = [
  ...["#", "//", "## ", "### ", "/// ", "", "  #\t", "-- ", "; ", "/* ", "#! ", "#\u00a0"].map(
    (to) => inLine(/^# /, to),
  ),
  ...["", "@ ", "@@", "＠"].map((to) => inLine("@", to)),
  ...["$1:", "$1: ", "$1=", "$1 = ", "$1(", "$1", "$1  ", "$1s "].map((to) =>
    inLine(/(@\w+) ?/, to),
  ),
  ...["@$2$1", "@$1", "@$1$1$2", "@X$2"].map((to) => inLine(/@(\w)(\w)/, to)),
  moved(),
  moved(""),
];
const OF_VALUE = [
  ...[" # why", " // why", " #why", ";", ",", ".", " ", " && $.a == 1", " (why)", " -- why"].map(
    (to) => inLine(/$/, to),
  ),
  ...["“$1”", "‘$1’", "'$1'", "„$1“", "`$1`", '"$1', '$1"', "$1", '\\"$1\\"', '""$1""'].map((to) =>
    inLine(/"(.*)"/, to),
  ),
  ...[" !== ", "!=", " ! = ", " <> ", " ≠ ", " =! "].map((to) => inLine(" != ", to)),
  ...[" 0.00", " -0", " 0e0", " +0", ' "0"', " 0,0"].map((to) => inLine(/ 0$/, to)),
  ...["False", "FALSE"].map((to) => inLine("false", to)),
  ...["read mail", "readMail", "read_mail", "raed-mail", "read2", "Read-Mail"].map((to) =>
    inLine("read-mail", to),
  ),
];

await t.test("each mistyped file has the same rules, or is refused with a line", async (t) => {
  const meant = meaningOf(VALID);
  const places = [...VALID.keys()].filter((place) => VALID[place]?.startsWith("# @"));
  const outcomes = new Set<string>();
  const isSafe = (lines: readonly string[]): boolean => {
    try {
      outcomes.add(meaningOf(lines));
      return meaningOf(lines) === meant;
    } catch (error) {
      outcomes.add("refused");
      return error instanceof HarnessError && /^a\.http:\d+: /.test(error.message);
    }
  };
  const single = places.flatMap((place) =>
    [...OF_MARK, ...OF_VALUE].map((slip) => slip(VALID, place)),
  );
  const slips = fc.tuple(fc.constantFrom(...places), fc.constantFrom(...OF_MARK, ...OF_VALUE));
  const several = fc
    .sample(fc.uniqueArray(slips, { minLength: 2, selector: ([place]) => place }), {
      seed: 1,
      numRuns: 500,
    })
    .map((all) =>
      all.reduce<readonly string[]>((lines, [place, slip]) => slip(lines, place), VALID),
    );
  const misread = [...single, ...several].filter((lines) => !isSafe(lines));
  t.strictSame(
    misread.map((lines) => lines.filter((line) => !VALID.includes(line))),
    [],
  );
  t.strictSame(outcomes, new Set([meant, "refused"]));
});

const WRITE = "### write\nPUT http://shop/parcels/{{id}}\n\n";
const READ = "GET http://shop/parcels/{{id}}\n";
const RULE = '$.stage != "packing"';

await t.test("a rule reaches its read, or the file is refused", async (t) => {
  for (const line of [`# @expect ${RULE}`, `# @expect ${RULE} # it has left`])
    t.strictSame(parse(`${WRITE}### read\n${line}\n${READ}`).reads[0]?.rules.slice(1), [RULE]);
  t.equal(parse(`${WRITE}### read\n${READ}\n# @expect ${RULE}`).reads[0]?.rules[1], RULE);
  const cases = {
    [`${WRITE}### read\n# @expect: ${RULE}\n${READ}`]:
      "5: this line is nearly the directive @expect",
    [`${WRITE}### read\n# ${RULE}\n${READ}`]: "5: this line is nearly the directive @expect",
    [`${WRITE}### read\n# expects $.stage!=“a”\n${READ}`]: "5: this line is nearly the directive",
    [`${WRITE}### read\n# @assert: ${RULE}\n${READ}`]: "5: this line is nearly the directive",
    [`${WRITE}### read\n# 1. must @expect ${RULE}\n${READ}`]:
      "5: this line is nearly the directive",
    [`### Create @retry\n# @name write\n${READ}### read\n${READ}`]: "1: this line is nearly the",
    [`${WRITE}# @expect ${RULE}\n### read\n${READ}`]: "4: this @expect stands between two requests",
    [`# @retry\n${WRITE}### read\n${READ}`]: "1: this @retry belongs to no request",
    [`${WRITE}### Find it\n# @expect ${RULE}\n${READ}`]: "5: the request of this @expect would be",
    [`${WRITE}### Find it\n${READ}`]: "5: this request uses {{id}}, but would be ignored",
    [`${WRITE}### read\nGET http://shop/ # @expect ${RULE}`]: "5: @expect needs a line of its own",
    [`# @environment a\n${WRITE}# @environment b`]: "5: a.http:1 already chooses an environment",
    [`### write-a\n${READ}### wirte-b\n${READ}### read\n${READ}`]: '4: the request "wirte-b" would',
    [`${WRITE}### find\n${READ}### read\nGET {{find.response.body.$.url}}`]:
      "5: only a read refers",
  };
  for (const [text, why] of Object.entries(cases))
    t.throws(() => parse(text), { code: "BAD_SCENARIO", message: `a.http:${why}` }, why);
});

await t.test("prose and lines that are commented out stay comments", async (t) => {
  const comments = [
    "# Expect a 201 here.",
    "# expect status 404 if the parcel is gone",
    "# retry this if it fails",
    "// Allow anonymous users",
    "# Name: Ann",
    "# Environment: staging",
    "# $.weight == 0 means that it is empty",
    '# Add the line "# @retry" here.',
    "# @ann: please check",
    "# @allowed = 1",
    "# # @expect status 500",
  ];
  for (const comment of comments)
    t.equal(
      meaningOf([comment, ...VALID.slice(0, 8), comment, ...VALID.slice(8)]),
      meaningOf(VALID),
      comment,
    );
  const old = "###\n# @name read-old\n# @expect status 200\n# GET http://shop/old";
  for (const other of [old, "###\n# @name old\n# GET /x", "### Real-time stats\nGET http://shop/s"])
    t.equal(meaningOf([...VALID, other]), meaningOf(VALID), other);
});

await t.test("names may have an underscore, to which REST Client can refer", async (t) => {
  const second = "### write_pay\nPUT http://shop/{{write_create.response.body.$.key}}\n";
  const { writes, reads } = parse(`### write_create\n${READ}${second}### read_ledger\n${READ}`);
  t.strictSame([writes.length, reads.length], [2, 1]);
});
