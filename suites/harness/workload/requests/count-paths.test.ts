/** `COUNT` with a path, and in a service that is no store. */
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import t from "tap";
import type { Services } from "../../../../harness/rig/services.ts";
import { packageRoot } from "../../../../harness/support/package-paths.ts";
import { HttpSender } from "../../../../harness/workload/clients/http.ts";
import { count } from "../../../../harness/workload/requests/commands/count.ts";
import { Application } from "../../../../harness/workload/requests/sending/application.ts";
import { NO_WRITE } from "../../../../harness/workload/requests/sending/inquiry.ts";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { counterOf, oddCounts, rowsOf } from "../../../support/counted-stores.ts";
import { LocalServices } from "../../../support/local-services.ts";
import { endpointOf } from "../bench.ts";

/** Files by their suffix. sqlite-states.py describes them. */
type State = Readonly<Record<string, string>>;
const STATES = JSON.parse(
  gunzipSync(
    readFileSync(`${packageRoot()}/suites/harness/workload/requests/sqlite-states.json.gz`),
  ).toString(),
) as Record<"wal" | "grown" | "restarted" | "hot", State>;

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
  t.match(await ask(), { reply: null, failure: { error: /need the services of a compose file/ } });
});
