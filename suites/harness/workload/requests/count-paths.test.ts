/** `COUNT` with a path, and in a service that is no store. */
import { readFileSync, writeFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import t from "tap";
import type { Services } from "../../../../harness/rig/services.ts";
import { packageRoot } from "../../../../harness/support/package-paths.ts";
import { HttpSender } from "../../../../harness/workload/clients/http.ts";
import { count } from "../../../../harness/workload/requests/commands/count.ts";
import { lookIn } from "../../../../harness/workload/requests/commands/perform.ts";
import { nextId } from "../../../../harness/workload/requests/ids.ts";
import { Application } from "../../../../harness/workload/requests/sending/application.ts";
import { NO_WRITE } from "../../../../harness/workload/requests/sending/inquiry.ts";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { counterOf, oddCounts, rowsOf } from "../../../support/counted-stores.ts";
import { LocalServices } from "../../../support/local-services.ts";
import { sqliteFileOf } from "../../../support/sqlite-file.ts";
import { figuresIn, insertOf, tableIn, testContents } from "../../../support/store-contents.ts";
import { endpointOf } from "../bench.ts";

/** Files by their suffix. sqlite-states.py describes them. */
type State = Readonly<Record<string, string>>;
const STATES = JSON.parse(
  gunzipSync(
    readFileSync(`${packageRoot()}/suites/harness/workload/requests/sqlite-states.json.gz`),
  ).toString(),
) as Record<"wal" | "grown" | "restarted" | "hot" | "own" | "utf16", State>;

/** @param stateAt the files when the service is asked for the nth time, three times a reading */
function serviceWith(stateAt: (asked: number) => State): Services {
  let asked = 0;
  return {
    run: async () => ({ error: "no shell" }),
    async inspect({ path }) {
      const content = stateAt(asked++)[path.replace("/db", "")];
      return content ? { kind: "file", bytes: Buffer.from(content, "base64") } : { kind: "absent" };
    },
  };
}

async function counted(services: Services, path = "/db", timeoutMs = 60_000) {
  return rowsOf(await count({ kind: "count", service: "web", path }, services, timeoutMs));
}

await t.test("a SQLite file's tables include its log, and exclude a hot journal's", async (t) => {
  const only = (state: State) => counted(serviceWith(() => state));
  t.strictSame(await only(STATES.wal), { ...oddCounts(), orders: 5 });
  t.strictSame(await only({ "": STATES.wal[""] ?? "" }), { ...oddCounts(), orders: 0 });
  t.strictSame(await only(STATES.hot), { orders: 300 });
  t.notSame(await only({ "": STATES.hot[""] ?? "" }), { orders: 300 });
});

await t.test("a copy that a writer has torn is not counted", async (t) => {
  const { wal, grown, restarted, hot } = STATES;
  const torn = serviceWith((asked) => (asked === 0 ? wal : restarted));
  t.strictSame(await counted(torn), { ...oddCounts(), errors: 2, orders: 6 });
  const appending = serviceWith((asked) => (Math.floor(asked / 3) % 2 === 0 ? wal : grown));
  t.match(await counted(appending), { orders: 6 }, "a log that only grows needs no pause");
  const restless = serviceWith((asked) => (Math.floor(asked / 3) % 2 === 0 ? wal : hot));
  t.strictSame(await counted(restless, "/db", 500), {
    error: "/db changed during every attempt to copy it",
  });
});

await t.test(
  "a folder has files, a missing path nothing, and another file is refused",
  async (t) => {
    const folder = t.testdir({ up: { a: "", b: { c: "" } }, empty: "", text: "x".repeat(200) });
    const services = new LocalServices(folder);
    t.strictSame(await counted(services, "up"), { files: 2 });
    t.strictSame(await counted(services, "missing"), {});
    t.strictSame(await counted(services, "empty"), {});
    t.match(await counted(services, "text"), {
      error: /^cannot read text as a SQLite database: .*file is not a database/,
    });
    t.match(await counterOf(folder, [], {})(), { error: /^db is no store that COUNT knows/ });
  },
);

await t.test("its reply is a success, also with a table named errors", async (t) => {
  const text = "### write\nPOST http://shop/\n### read\nCOUNT web /db";
  const application = new Application(parseRequestFile(text, "/a.http", {}));
  const [read] = parseRequestFile(text, "/a.http", {}).reads;
  const ask = async (services?: Services) =>
    read &&
    application.read(new HttpSender({ ...endpointOf(1), services }, 60_000), read, NO_WRITE);
  const exchange = await ask(serviceWith(() => STATES.wal));
  t.match(exchange, { failure: null, reply: { status: 200, body: '"errors":1,"orders":5}' } });
  t.equal(exchange?.reply && lookIn(exchange.reply)?.get("orders")?.rows, 5);
  t.match(await ask(), { reply: null, failure: { error: /need the services of a compose file/ } });
});

const lookAt = (folder: string, path: string) =>
  count({ kind: "count", service: "web", path }, new LocalServices(folder), 60_000);

await t.test("a SQLite file's content is measured", async (t) => {
  const folder = t.testdir();
  const write = async (sql: string) => writeFileSync(`${folder}/db`, await sqliteFileOf(sql));
  const table = "CREATE TABLE accounts (owner text, balance real, note text, seen datetime);";
  await testContents(t, {
    look: () => lookAt(folder, "db"),
    fill: (rows) => write(table + insertOf(rows)),
  });
  const id = nextId();
  await write(`${table} CREATE TABLE kinds AS
    SELECT 9223372036854775807 big, 9e999 endless, CAST('${id}' AS blob) text, x'ff' bytes, x'' none`);
  const look = await lookAt(folder, "db");
  t.equal(figuresIn(tableIn(look, "accounts"), "filled"), "0 0 0 0", "an empty table");
  t.equal(figuresIn(tableIn(look, "kinds"), "sum"), "0 0 0 0 0");
  t.match(tableIn(look, "kinds").rowsWithIds, [
    { big: "9223372036854775807", endless: "Infinity", text: `${id}`, bytes: /^#\w+$/, none: /^$/ },
  ]);
});

await t.test("SQLite is read behind links, and without the application's code", async (t) => {
  const files = Object.entries(STATES.wal).map(
    ([end, it]) => [`db${end}`, Buffer.from(it, "base64")] as const,
  );
  const data = { ...Object.fromEntries(files), near: t.fixture("symlink", "db") };
  const folder = t.testdir({ data, link: t.fixture("symlink", "data/near") });
  t.match(await counted(new LocalServices(folder), "link"), { orders: 5 });
  t.strictSame(await counted(serviceWith(() => STATES.own)), { words: 3 });
  t.match(await counted(serviceWith(() => STATES.utf16)), { error: /its encoding, UTF-16/ });
});

await t.test("a folder is a table of names, sizes and contents", async (t) => {
  const uploadsOf = (id: number, time: string, last = 1) => ({
    [`${id}.empty`]: "",
    [`${id}.zeros`]: Buffer.alloc(600_000),
    below: { [`${id}.bin`]: Buffer.concat([Buffer.alloc(600_000), Buffer.from([last])]) },
    short: `order ${id} at ${time}`,
    long: `${"é".repeat(9_000)} order ${id} at ${time}`,
    other: "no id",
  });
  const id = nextId();
  const folder = t.testdir({
    first: uploadsOf(id, "2027-01-08 10:00:00"),
    later: uploadsOf(nextId(), "2028-02-09 11:22:33"),
    damaged: uploadsOf(id, "2027-01-08 10:00:00", 2),
  });
  const filesOf = async (path: string) => tableIn(await lookAt(folder, path), "files");
  const first = await filesOf("first");
  t.equal(figuresIn(first, "filled"), "6 6 4");
  const withId = new RegExp(`^#\\w+ ${id}$`);
  t.match(Object.fromEntries(first.rowsWithIds.map((row) => [String(row["name"]), row])), {
    [`${id}.empty`]: { size: 0, content: null },
    [`${id}.zeros`]: { size: 600_000, content: null },
    [`below/${id}.bin`]: { size: 600_001, content: /^#\w+$/ },
    short: { content: withId },
    long: { content: withId },
    other: undefined,
  });
  t.strictSame((await filesOf("later")).columns, first.columns, "ids and times are masked");
  t.notSame((await filesOf("damaged")).columns.get("content"), first.columns.get("content"));
});

await t.test("a remark is no part of the path", async (t) => {
  const pathOf = (rest: string) => {
    const text = `### write\nPOST http://shop/\n### read\nCOUNT db ${rest}`;
    const command = parseRequestFile(text, "/a.http", {}).reads[0]?.command;
    return command?.kind === "count" && command.path;
  };
  const lines = ["# all tables", "/a b#c # files", '"/a # b" # "files"', "'/a # b'"];
  t.strictSame(lines.map(pathOf), [undefined, "/a b#c", "/a # b", "/a # b"]);
});
