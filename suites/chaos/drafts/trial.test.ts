/** From a recording to the folder, with a mock application in place of the stack. */
import { execFileSync } from "node:child_process";
import { appendFileSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import t, { type Test } from "tap";
import { renderDrafts } from "../../../chaos/cli/start/init/recording.ts";
import { PRIVATE_FILE } from "../../../chaos/drafts/folder.ts";
import { draftFolder } from "../../../chaos/drafts/from-recording.ts";
import type { Services } from "../../../harness/rig/services.ts";
import { type Reply, Shop, shopWith } from "../../harness/workload/requests/shop.ts";
import { BEARER, type Exchange, entryOf, harOf, LOGIN, NODES, recordingOf } from "./recordings.ts";

const SCREEN = { width: 80, colour: false, isTty: false };
const CREATE: Exchange = {
  line: "POST /api/notes",
  body: { title: "Buy milk" },
  headers: BEARER,
  reply: { id: 41 },
};
const REGISTER: Exchange = { ...LOGIN, line: "POST /api/register", reply: {} };
const SESSION = [
  REGISTER,
  LOGIN,
  CREATE,
  { line: "PUT /api/notes/41", body: { title: "Buy tea" }, headers: BEARER },
  { line: "DELETE /api/notes/41", headers: BEARER },
  { line: "POST /api/search", body: { text: "tea" }, headers: BEARER },
];

/** Keeps each note as a file, and starts without a user. */
function notesApplication() {
  const notes = new Map<string, string>();
  let user: string | undefined;
  let lastKey = 0;
  const shop = shopWith(({ line, body, headers }): Reply => {
    if (line === "POST /api/register" && user !== undefined) return [409];
    if (line === "POST /api/register") user = body;
    const isRight = body === user && isDeepStrictEqual(JSON.parse(body), LOGIN.body);
    if (/register|login/.test(line))
      return isRight
        ? [200, { token: "n3wT0k3nXyZ12345" }]
        : [401, `bad login ${(JSON.parse(body) as { password: string }).password}`];
    if (headers.authorization !== "Bearer n3wT0k3nXyZ12345") return [401];
    if (line === "POST /api/search" || line.endsWith("/preview")) return [200, []];
    lastKey += Number(line === "POST /api/notes");
    const key = line.split("/")[3] ?? String(lastKey);
    if (!line.startsWith("POST") && !notes.has(key)) return [404];
    if (line.startsWith("DELETE")) notes.delete(key);
    else notes.set(key, body);
    return [200, { id: Number(key) }];
  });
  const services: Services = {
    run: async () => ({ error: "has no shell" }),
    async inspect({ path }) {
      const folder = path === "/data" ? "notes/" : "";
      const files = [...notes].map(([key, text]) => `${folder}${key}\0${text.length}\0${text}\0`);
      return { kind: "folder", bytes: Buffer.from(files.join("")) };
    },
  };
  return { shop, services };
}

async function init(t: Test, root: string, entries: readonly object[], creator?: string) {
  const { shop, services } = notesApplication();
  const port = await shop.listen(t);
  const folder = join(root, "requests");
  const recording = await recordingOf(root, harOf(entries, creator));
  const drafted = await draftFolder(recording, {
    folder,
    nodes: NODES,
    withStack: (use) => use({ tunnel: () => connect(port, "127.0.0.1"), services }),
    env: {},
    signal: new AbortController().signal,
    redact: String,
    patienceMs: 20,
    onProgress: () => undefined,
  });
  const report = { ...drafted, isSanitised: recording.isSanitised, folder: "requests" };
  const out = renderDrafts(report, SCREEN, true);
  t.ok(out.split("\n").every(({ length }) => length <= 80));
  return {
    states: Object.fromEntries(drafted.results.map(({ name, state }) => [name, state])),
    out: out.replace(/\s+/g, " "),
    textOf: (name: string) => readFileSync(join(folder, name), "utf8"),
    seen: shop.seen,
  };
}

const entriesOf = (all: readonly Exchange[]) => all.map((exchange) => entryOf(exchange));

await t.test("drafts that change a store are kept, and Git gets no secret", async (t) => {
  const root = t.testdir();
  const git = (...words: string[]) => execFileSync("git", words, { cwd: root, encoding: "utf8" });
  git("init", "--quiet");
  const { states, out, textOf } = await init(t, root, entriesOf(SESSION));
  t.same(states, {
    "create-note": "proven",
    "update-note": "proven",
    "delete-note": "proven",
    "create-search": "proof",
  });
  t.match(textOf("create-note.http"), /COUNT app \/data\/notes\n$/);
  t.match(out, /has 3 of 4 kinds.*Left out: POST \/api\/search .*create-search.http.unproven/);
  t.equal(statSync(join(root, "requests", PRIVATE_FILE)).mode & 0o077, 0);
  git("add", "requests");
  t.match(git("diff", "--cached"), "{{password}}");
  t.notMatch(git("diff", "--cached") + out, /sesame|tK9xq|n3wT0k/);
  git("add", "--force", "requests");
  await t.rejects(init(t, root, entriesOf(SESSION)), /Git tracks .*private/);
});

await t.test("nothing goes to a recorded host, and other origins are dropped", async (t) => {
  const recorded = new Shop();
  const origin = `http://127.0.0.1:${await recorded.listen(t)}`;
  const own = [{ line: "GET /", reply: "<p>" }, REGISTER, LOGIN, CREATE];
  const back = { ...CREATE, body: { title: "Buy milk", next: `${origin}/notes` } };
  const entries = [
    ...own.with(3, back).map((exchange) => entryOf(exchange, origin)),
    ...Array.from({ length: 9 }, () => entryOf({ line: "POST http://tracker.invalid/events" })),
  ];
  const { states, out, textOf, seen } = await init(t, t.testdir({ ".git": {} }), entries);
  t.same(states, { "create-note": "proven" });
  t.same(recorded.seen, []);
  t.notMatch(textOf("setup.http") + textOf("create-note.http") + JSON.stringify(seen), origin);
  t.match(out, "Dropped 9 writes to other origins");
});

await t.test("a missing user or a removed header gets its next step", async (t) => {
  const root = t.testdir({ ".git": {}, other: {} });
  const refused = await init(t, root, entriesOf(SESSION.slice(1, 4)));
  t.same(Object.values(refused.states), ["login", "login"]);
  t.match(refused.out, /setup.http:\d+: .*401.*The empty stack may lack the user/);
  t.notMatch(refused.out, /sesame|sensitive/);
  const bare = entriesOf([{ ...CREATE, headers: {} }]);
  const sanitised = await init(t, join(root, "other"), bare, "WebInspector");
  t.match(sanitised.out, /no login.*"Allow to generate HAR with sensitive data"/);
});

await t.test("a second init replaces only what the user has not edited", async (t) => {
  const root = t.testdir({ ".git": {}, requests: { ".gitignore": "mine" } });
  const pathOf = (name: string): string => join(root, "requests", name);
  const first = [REGISTER, LOGIN, CREATE, ...SESSION.slice(4, 5)];
  await init(t, root, entriesOf(first));
  const edited = ["create-note.http", "setup.http"];
  for (const name of edited) appendFileSync(pathOf(name), "\n# Mine.\n");
  const kept = [...edited, PRIVATE_FILE, ".gitignore"];
  const before = kept.map((name) => readFileSync(pathOf(name), "utf8"));
  const second = first
    .with(1, { ...LOGIN, body: { password: "another" } })
    .with(2, { ...CREATE, body: { title: "Sell milk" } });
  const { states, textOf } = await init(t, root, entriesOf(second.slice(1)));
  t.same(states, { "create-note": "edited", "delete-note": "proven" });
  t.same(kept.map(textOf), before);
  t.match(textOf(".gitignore"), /^mine\nhttp-client/);
  t.match(textOf("delete-note.http"), "Sell milk");
});

await t.test("the creation of its subject does not prove a write", async (t) => {
  const preview = { line: "POST /api/notes/41/preview", headers: BEARER };
  const entries = entriesOf([REGISTER, LOGIN, CREATE, preview]);
  const { states, out } = await init(t, t.testdir({ ".git": {} }), entries);
  t.same(states, { "create-note": "proven", "update-note-preview": "proof" });
  t.match(out, "this request changes no store");
});

await t.test("another recording leaves the proven files working", async (t) => {
  const root = t.testdir({ ".git": {} });
  const keyed = (line: string, key: string): Exchange => ({
    ...CREATE,
    line,
    body: { title: "Tea", key },
  });
  const first = await init(
    t,
    root,
    entriesOf([REGISTER, LOGIN, keyed(CREATE.line, "sk_4eC39HqLyjWDarjt")]),
  );
  const kept = ["setup.http", "create-note.http"];
  const before = kept.map(first.textOf);
  const login = { ...LOGIN, body: { user: "bob", password: "another" } };
  const other = keyed("POST /v2/notes", "sk_9Zr5Tn1Vb7Xc3MdQ");
  const { states, textOf } = await init(t, root, entriesOf([login, other]));
  t.same(Object.keys(states), ["create-note-2"]);
  t.same(kept.map(textOf), before);
  t.match(textOf(PRIVATE_FILE), /4eC39.*9Zr5T/s);
});

await t.test("a folder of the user's own files, or no write, is refused", async (t) => {
  const root = t.testdir({ ".git": {}, requests: {} });
  writeFileSync(join(root, "requests/mine.http"), "");
  await t.rejects(init(t, root, entriesOf(SESSION)), /which a new setup.http would change/);
  await t.rejects(init(t, root, entriesOf([LOGIN])), /has no write to the application/);
  t.same(readdirSync(join(root, "requests")), ["mine.http"]);
});
