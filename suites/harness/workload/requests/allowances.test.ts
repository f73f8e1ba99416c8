/** `# @allow` accepts what it states, and nothing else. The application has two tables (ledger.ts). */
import t from "tap";
import { asRunEvent } from "../../../../harness/record/events.ts";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { sampled } from "../../../support/size.ts";
import { BY_ID, Ledger, ledgerFile, type Outcome, TABLES } from "./ledger.ts";
import { proved, type Reply, shopWith } from "./shop.ts";

t.setTimeout(300_000);
const LOSS = "# @allow loss 30s";
const above = (name: string, line: string): string =>
  ledgerFile(BY_ID).replace(`# @name ${name}\n`, `$&${line}\n`);

interface Crash {
  /** What remains of a write that is a minute old at the crash, and of one that is young. */
  readonly old?: Outcome[0];
  readonly young?: Outcome[0];
  readonly interrupted?: Outcome[0];
  readonly waitMs?: number;
}

async function crashed(file: string, crash: Crash) {
  const { old = TABLES, young = TABLES, interrupted = [], waitMs = 60_000 } = crash;
  const shop = Object.assign(new Ledger(), { isIdempotent: false });
  const load = await proved(t, shop, file, { skipsPauses: true });
  shop.next.push([old, [201]], [young, [201]], [interrupted, null], [[], null]);
  await load.write(1);
  load.skip(waitMs);
  await load.write(2);
  load.fault();
  await load.write(2);
  load.skip(100_000);
  load.fault();
  shop.next.push([[], null]);
  await load.write(2);
  return load.judge();
}

await t.test("above the write, a young write may be wholly absent", async (t) => {
  const file = above("write", LOSS);
  const durability =
    /^pass: @allow accepts 1 lost write; 2 writes older than 30s at a fault were held/;
  t.match(await crashed(file, { young: [] }), {
    lost: 1,
    code: "allowed",
    durability,
    stories: { length: 0 },
  });
  t.match(await crashed(file, { young: ["orders"] }), { durability: /^fail/ }, "in part");
  t.match(await crashed(file, { interrupted: ["orders"] }), { atomicity: /^fail/ }, "half done");
  const older = await crashed(file, { old: [], young: [] });
  t.match(older, {
    lost: 2,
    durability: /^fail: .*: 1 lost, .*besides, @allow accepts 1 lost write$/,
  });
  t.match(older.stories, [{ timing: /^It was acknowledged 60\.\d s before fault 1/ }]);
});

const STATES = ["none", "new", "paid"];
const IS_PAID = '# @expect $.state == "paid"';
/** How a read replies when the application has this many of a write's two requests. */
type View = (stored: number, id: string) => Reply;

async function afterLosing(
  lost: number,
  view: View,
  lines: { readonly write?: string; readonly read?: string },
) {
  const rows: string[] = [];
  const shop = shopWith(({ line, body }) => {
    if (line.startsWith("POST")) return [201, { rows: rows.push(body) }];
    const id = line.split("/").at(-1) ?? "";
    return view(rows.filter((row) => row === id).length, id);
  });
  const file = [
    "### write-first\nPOST http://cluster/first\n\n{{id}}",
    `### write-second\n${lines.write ?? ""}\nPOST http://cluster/second\n\n{{id}}`,
    `### read\n${lines.read ?? ""}\nGET http://cluster/rows/{{id}}`,
  ];
  const load = await proved(t, shop, file.join("\n"), { skipsPauses: true });
  await load.write(1);
  load.skip(60_000);
  await load.write(1);
  load.fault();
  rows.length -= lost;
  return load.judge();
}

const ACCEPTED = { durability: /^pass: @allow accepts 1 lost write/ };
const VIEWS: readonly (readonly [name: string, rule: string, view: View])[] = [
  ["rows", "", (stored, id) => [stored > 0 ? 200 : 404, Array(stored).fill(id)]],
  ["rows beside the query", "", (stored, id) => [200, { id, rows: Array(stored).fill(id) }]],
  ["a state", IS_PAID, (stored) => (stored > 0 ? [200, { state: STATES[stored] }] : [404])],
  ["a state beside the query", IS_PAID, (stored, id) => [200, { id, state: STATES[stored] }]],
];
for (const [name, read, view] of sampled(VIEWS, 2))
  await t.test(`a write of two requests must lose both or neither: ${name}`, async (t) => {
    t.match(await afterLosing(2, view, { write: LOSS, read }), ACCEPTED);
    t.match(await afterLosing(1, view, { write: LOSS, read }), { durability: /^fail/ });
    t.match(await afterLosing(2, view, { read }), {
      stories: [{ allow: { above: ["the write"] } }],
    });
    t.match(await afterLosing(1, view, { read }), { stories: [{ allow: { above: [/^read /] } }] });
    t.match(await afterLosing(1, view, { read: `${LOSS}\n${read}` }), ACCEPTED);
  });

const DELETIONS: typeof VIEWS = [
  ["a 404", "# @expect status 404", (stored, id) => (stored === 1 ? [200, { id }] : [404])],
  [
    "an empty search",
    "# @expect $.total == 0",
    (stored, id) => [200, stored === 1 ? { total: 1, items: [id] } : { total: 0, items: [] }],
  ],
];
for (const [name, read, view] of sampled(DELETIONS, 1))
  await t.test(`a young deletion may be lost, if the write allows it: ${name}`, async (t) => {
    t.match(await afterLosing(1, view, { write: LOSS, read }), ACCEPTED);
    t.match(await afterLosing(1, view, { read }), { durability: /^fail/ });
  });

await t.test("above a read, only that read may miss a young write", async (t) => {
  const file = above("read-ledger", LOSS);
  t.match(await crashed(file, { young: ["orders"], interrupted: ["orders"] }), {
    durability: /^pass: @allow accepts 1 lost write/,
    atomicity: /^pass: @allow accepts 1 half-done write/,
  });
  t.match(await crashed(file, { young: [] }), { durability: /^fail/ });
  t.match(await crashed(file, { interrupted: ["ledger"] }), { atomicity: /^fail/ });
  t.match(await crashed(file, { old: ["orders"] }), { durability: /^fail/ });
});

await t.test("without a write that is old enough, nothing was held to the promise", async (t) => {
  const file = above("write", "# @allow loss 5m");
  t.match(await crashed(file, { young: [] }), { durability: /^unknown: .*none was held/ });
});

await t.test("a loss's age runs to the first fault after the write", async (t) => {
  const { oldestMs } = await crashed(ledgerFile(BY_ID), { young: [] });
  t.ok(
    oldestMs !== null && oldestMs < 30_000,
    `${oldestMs} ms, although a later fault came after 100 s`,
  );
});

await t.test("@allow duplicates accepts copies where it stands", async (t) => {
  const twice = { young: [...TABLES, "ledger"] } as const;
  for (const name of ["write", "read-ledger"]) {
    const duplicates = /^pass: @allow accepts 1 doubled write; the other/;
    t.match(await crashed(above(name, "# @allow duplicates"), twice), { duplicates });
  }
  t.match(await crashed(above("read", "# @allow duplicates"), twice), { duplicates: /^fail/ });
  const lost = await crashed(above("write", "# @allow duplicates"), { young: [] });
  t.match(lost, { durability: /^fail/ });
});

await t.test("a failure prints the line that settles it", async (t) => {
  const cases: readonly [Crash, string, string][] = [
    [{ young: [] }, "write", "# @allow loss 40s"],
    [{ old: [] }, "write", "# @allow loss 70s"],
    [{ young: ["orders"], interrupted: ["orders"] }, "read-ledger", "# @allow loss 40s"],
    [{ young: [...TABLES, "ledger"] }, "read-ledger", "# @allow duplicates"],
  ];
  for (const [crash, name, line] of sampled(cases, 2)) {
    const [story] = (await crashed(ledgerFile(BY_ID), crash)).stories;
    t.match(story?.allow, { line, above: [new RegExp(`^(the )?${name}\\b`)] });
    const { durability, atomicity, duplicates } = await crashed(above(name, line), crash);
    t.notMatch([durability, atomicity, duplicates].join("\n"), /^(fail|unknown)/m);
  }
  const { stories } = await crashed(ledgerFile(BY_ID), { young: [], interrupted: ["orders"] });
  t.same(
    stories.map(({ allow }) => allow),
    [
      { line: "# @allow loss 40s", above: ["the write"] },
      { line: "# @allow partial", above: ["read (a.http:8)"] },
    ],
    "a half-done write needs a line of its own",
  );
  for (const [name, verdict] of [
    ["read", /^pass: @allow accepts/],
    ["read-ledger", /^pass/],
  ] as const)
    t.match(await crashed(above(name, "# @allow partial"), { interrupted: ["orders"] }), {
      atomicity: verdict,
    });
  t.match(
    await crashed(above("read", "# @allow partial"), { young: ["orders"] }),
    { durability: /^fail/, stories: { length: 1 } },
    "but no acknowledged one",
  );
  t.equal(
    (await crashed(ledgerFile(BY_ID), { old: [], waitMs: 700_000 })).stories[0]?.allow,
    undefined,
  );
});

await t.test("a write that a fault interrupted has age 0, whenever its retry ends", async (t) => {
  const judged = async (isInterrupted: boolean) => {
    const shop = new Ledger();
    const file = above("read-ledger", "# @allow loss 5s").replace(
      "# @name write\n",
      "$&# @retry\n",
    );
    const load = await proved(t, shop, file);
    await load.write(1);
    load.skip(60_000);
    const { handle } = shop;
    shop.handle = (request, usual) => {
      shop.handle = handle;
      if (isInterrupted) load.fault();
      return handle(request, usual);
    };
    shop.next.push([["orders"], null]);
    await load.write(1);
    await load.load.finishRetries(Number.MAX_SAFE_INTEGER);
    load.skip(20_000);
    load.fault();
    return (await load.judge()).durability;
  };
  t.match(await judged(true), /^pass: @allow accepts 1 lost write/);
  t.match(await judged(false), /^fail/);
});

await t.test("an @allow that cannot be honoured is refused with its line", async (t) => {
  for (const [text, message] of [
    [above("write", "# @allow loss"), /a\.http:2: .*needs a time/],
    [above("write", "# @allow loss 30"), /a\.http:2: .*with its unit/],
    [above("read", "# @allow loss 1h"), /a\.http:8: .*up to 10 minutes/],
    [above("read", "# @allow lost 30s"), /a\.http:8: cannot allow "lost 30s"/],
    [above("read", `${LOSS}\n${LOSS}`), /a\.http:9: a loss is already allowed/],
    [`${LOSS}\nPOST http://a/{{id}}`, /a\.http:1: @allow applies only/],
    [
      `### setup\n${LOSS}\nPOST http://a/\n###\n${ledgerFile(BY_ID)}`,
      /a\.http:2: @allow applies only/,
    ],
  ] as const)
    t.throws(() => parseRequestFile(text, "/a.http", {}), { code: "BAD_SCENARIO", message });
});

await t.test("if several files lost data, the printed line belongs above the reads", async (t) => {
  const placesFor = async (paths: readonly string[]) => {
    const shop = new Ledger();
    const load = await proved(t, shop, ledgerFile(BY_ID), { skipsPauses: true });
    const changedAtUs = load.nowMs() * 1_000;
    shop.next.push([[], [201]], [[], [201]]);
    await load.write(2);
    load.fault();
    const at = load.nowMs() * 1_000;
    const files = paths.map((path) => ({ path, damage: "data", changedAtUs, isGone: false }));
    const fields = { volume: "data", members: ["app"], rebootAtUs: at, hasSqliteLog: false, files };
    load.events.push(asRunEvent({ at, source: "harness", what: "files-damaged", ...fields }));
    return (await load.judge()).stories[0]?.allow?.above;
  };
  t.same(await placesFor(["shop.db"]), ["the write"]);
  t.match(await placesFor(["orders.db", "ledger.db"]), [/^read /, /^read-ledger /]);
});
