/** A failure tells one write's story in every reporter, and a suspect is named beside the load. */
import t from "tap";
import { asRunEvent } from "../../../../harness/record/events.ts";
import type { VerdictDocument } from "../../../../harness/record/types.ts";
import { renderAnnotations } from "../../../../reports/ci/annotations.ts";
import { summarizeResults } from "../../../../reports/ci/cases.ts";
import { renderJunit } from "../../../../reports/ci/junit.ts";
import { renderMarkdown } from "../../../../reports/ci/markdown.ts";
import { renderTap } from "../../../../reports/ci/tap.ts";
import { renderReport } from "../../../../reports/html/report.ts";
import { renderVerdict } from "../../../../reports/text/line.ts";
import { RELEASED } from "../../../reports/sample-runs.ts";
import { BY_ID, Ledger, ledgerFile, type Outcome, TABLES } from "./ledger.ts";
import { LOGIN, PASSWORD, proved } from "./shop.ts";

t.setTimeout(300_000);
const SCREEN = { width: 80, colour: false, isTty: false };

async function storiesAfter(outcome: Outcome, shop = new Ledger(), file = ledgerFile(BY_ID)) {
  const load = await proved(t, shop, file, { skipsPauses: true });
  await load.write(1);
  shop.next.push(outcome, outcome);
  await load.write(2);
  load.fault();
  return { ...(await load.judge()), history: load.history };
}

function reportsOf(stories: NonNullable<VerdictDocument["stories"]>) {
  const checks = stories.map(({ check: name }) => ({
    name,
    verdict: "fail" as const,
    why: "wrong",
  }));
  const requestFile = "/repository/tests/a,b.http";
  const verdict: VerdictDocument = {
    ...RELEASED.verdict,
    verdict: "fail",
    checks,
    stories,
    requestFile,
  };
  const run = { ...RELEASED, verdict, record: "", title: "", tookMs: 1 };
  const summary = summarizeResults({ command: "run", commit: "", runs: [run] });
  return {
    terminal: renderVerdict(verdict, SCREEN, { folder: "run" }),
    page: renderReport([run]),
    junit: renderJunit(summary),
    markdown: renderMarkdown(summary),
    annotations: renderAnnotations(summary, "/repository"),
    tap: renderTap(summary),
  };
}

await t.test("a half-done write has its request, its time, each read and the remedy", async (t) => {
  const { stories } = await storiesAfter([["orders"], null]);
  const { tap: _, ...reports } = reportsOf(stories);
  const told = reports.terminal.split("\n\n")[1] ?? "";
  t.equal(
    told.replaceAll(/\d{10}(-[\da-f-]{36})?/g, "ID").replace(/\d+ ms/, "N ms"),
    `  Write ID is half done: it is in "read" but not in "read-ledger" (1
  more write like it).
  a.http:3  write
    > POST http://cluster/orders ID
    < no reply (ECONNRESET)
  It was sent N ms before fault 1, kill of a.
  a.http:8  read: whole
  a.http:11  read-ledger: absent
    > GET http://cluster/ledger/ID
    < 404 []
  Commit all parts of the write in one transaction. If they are in several
  stores, record the intent first, and finish or undo it at the start.
  If you accept that, put this line above read (a.http:8):
    # @allow partial`,
  );
  for (const [name, text] of Object.entries(reports))
    t.match(text, /GET http:\/\/cluster\/ledger\/\d+[\s\S]*Commit all parts/, name);
  t.match(
    reports.annotations,
    /^::error file=tests\/a%2Cb\.http,line=3,title=Faultline%3A atomicity::Write .*\n$/,
  );
  t.match(reports.page, /1 more write like it<\/summary>/);
});

await t.test("the example is the write that a fault was aimed at", async (t) => {
  const storyOf = async (isOwnAim: boolean) => {
    const shop = new Ledger();
    const load = await proved(t, shop, ledgerFile(BY_ID), { skipsPauses: true });
    const halfDone = (count: number) => {
      shop.next.push(...Array.from({ length: count }, (): Outcome => [["orders"], null]));
      return load.write(count);
    };
    await load.write(1);
    await halfDone(5);
    load.fault();
    await halfDone(1);
    const id = shop.rows.orders.at(-1)?.split("-")[0] ?? "";
    const value = isOwnAim ? id : "1";
    load.load.aimedAt({ f: "write", key: value, value, role: "probe" });
    // The probe resumes before the fault.
    await load.write(1);
    load.fault();
    const at = load.events.at(-1)?.at ?? 0;
    const aim = { atInjectUs: at, flush: 1, flushes: 2, isAlone: true, value };
    load.events.push(asRunEvent({ at, source: "harness", what: "aimed", ...aim }));
    return { id, story: (await load.judge()).stories[0] };
  };
  const { id, story } = await storyOf(true);
  t.match(story, {
    title: id,
    timing: /before fault 2, .* The crash came after the write's flush 1 of 2\.$/,
    sent: [{ request: id }],
  });
  t.match((await storyOf(false)).story?.timing, /before fault 1, kill of a\.$/);
});

await t.test(
  "each kind of finding has its own remedy, and none blames a missing sync",
  async (t) => {
    const careless = () => Object.assign(new Ledger(), { isIdempotent: false });
    for (const [outcome, title, remedy] of [
      [[[], [201]], /is lost$/, /^Reply only after the write is committed/],
      [[["orders"], [201]], /is incomplete/, /^The write is stored, but not as a whole one is/],
      [[[...TABLES, "ledger"], [201]], /more than once$/, /make it idempotent/],
    ] as const) {
      const { stories } = await storiesAfter(outcome, careless());
      t.match(stories, [{ title, remedy, timing: /^It was acknowledged \d+ ms before fault 1/ }]);
      t.notMatch(JSON.stringify(stories), /fsync|unsynced/);
    }
    t.same((await storiesAfter([TABLES, null])).stories, []);
  },
);

await t.test("a loss without any flush has that as its remedy", async (t) => {
  const shop = new Ledger();
  const load = await proved(t, shop, ledgerFile(BY_ID), { skipsPauses: true });
  const record = (what: string, fields: object) =>
    load.events.push(asRunEvent({ at: 1_000 * load.nowMs(), source: "host a", what, ...fields }));
  record("vm", { state: "announced", boot: "1" });
  shop.next.push([[], [201]]);
  await load.write(1);
  record("guest-io", { spanUs: 1_000 * load.nowMs(), bytes: 0 });
  load.fault();
  const { stories } = await load.judge();
  t.match(stories, [{ remedy: /^Nothing reached the mirror .* must fsync before it replies/ }]);
});

await t.test("no reporter and no record has a secret or live markup", async (t) => {
  const markup =
    "</code></failure><img src=x onerror=alert(1)>\u001b[2J\n::error::forged\n# Title ```";
  const secrets = [
    PASSWORD,
    "token-of-the-login",
    "literal-password",
    "key-of-the-reply",
    "987654321987",
    "one-of-a-list",
    "in-single-quotes",
    "in-a-form",
  ];
  const shop = new Ledger();
  const { handle } = shop;
  shop.handle = (request, usual) => {
    if (request.line === "POST /login") return [200, { token: secrets[1] }];
    const [status = 0, rows] =
      handle(
        { ...request, line: request.line.split("?")[0] ?? "", body: request.body.slice(0, 10) },
        usual,
      ) ?? [];
    const reply = {
      apiKey: secrets[3],
      token: Number(secrets[4]),
      tokens: [secrets[5]],
      markup,
      echo: secrets.slice(0, 3),
      rows,
      padding: "x".repeat(100_000),
    };
    return [
      status,
      `'pwd': '${secrets[6]}' <input name="csrf_token" value="${secrets[7]}"> ${markup} ${JSON.stringify(reply)}`,
    ];
  };
  const query = "?a={{setup.response.body.$.token}}&b={{%$processEnv PASSWORD}}&c=<script>";
  const body = `{"password": "${secrets[2]}", "note": "<img src=x onerror=alert(1)>"}`;
  const file =
    LOGIN +
    ledgerFile({ read: BY_ID.read + query, "read-<b>": BY_ID["read-ledger"] + query }).replace(
      "-{{$guid}}",
      ` ${body}`,
    );
  const { stories, history } = await storiesAfter([["orders"], [201]], shop, file);
  t.match(JSON.stringify(stories), "onerror", "the markup has arrived");
  const reports = reportsOf(stories);
  const record = JSON.stringify([history.lines, stories]);
  t.ok(record.length < 30_000, `the record has ${record.length} characters`);
  for (const [name, text] of Object.entries({ ...reports, record })) {
    for (const secret of [...secrets, encodeURIComponent(PASSWORD)])
      t.notOk(text.includes(secret), `${name}: ${secret}`);
    t.notOk(
      text.includes("\u001b") || /^\s*::error::/m.test(text),
      `${name}: no control characters or commands`,
    );
  }
  for (const text of [reports.page, reports.junit])
    t.notMatch(text, /<img src=x|read-<b>|c=<script>/);
  t.same(
    reports.markdown
      .split("\n")
      .filter((line) => /<img|<b>/.test(line) && !line.startsWith("    ")),
    [],
  );
  t.same(
    reports.terminal.split("\n").filter((line) => line.length > 80 && !line.includes("faultline")),
    [],
  );
});

await t.test("a suspect is named after its failover, unless the write completes", async (t) => {
  const progressOf = async (isLate: boolean) => {
    const shop = new Ledger();
    const load = await proved(t, shop, ledgerFile(BY_ID), { skipsPauses: true });
    load.load.phase("fault");
    await load.write(1);
    shop.next.push([["orders"], null]);
    await load.write(1);
    const id = shop.rows.orders.at(-1)?.split("-")[0];
    const { promise, resolve } = deferred();
    let reads = 0;
    shop.onRead = (line) => {
      reads += Number(line === `GET /ledger/${id}`);
      if (isLate && reads === 1)
        setImmediate(() =>
          shop.rows.ledger.push(...shop.rows.orders.filter((row) => row.startsWith(`${id}`))),
        );
      if (reads === 2) resolve();
      return undefined;
    };
    await load.write(1);
    await promise;
    // The reply to the second reading is older than those of these writes.
    await load.write(20);
    return load.progress;
  };
  t.match(await progressOf(false), [/^suspect: write \d+ is in "read" but not in "read-ledger"$/]);
  t.same(await progressOf(true), []);
});

function deferred() {
  let resolve = (): void => undefined;
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}
