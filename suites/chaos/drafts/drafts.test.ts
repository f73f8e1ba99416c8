/** What a recording becomes before its trial: references, secrets, and text that stays text. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import t from "tap";
import { parseRequestFile } from "../../../harness/workload/requests/syntax/file.ts";
import { renderMessage } from "../../../harness/workload/requests/syntax/request.ts";
import { render } from "../../../harness/workload/requests/syntax/variables.ts";
import { BEARER, drafted, type Exchange, FORM, LOGIN, PASSWORD, TOKEN } from "./recordings.ts";

const CSRF = "c5Rf7Gh2Jk9Lm4Np";
const PAGE = `<form><input name="csrf" value="${CSRF}"></form>`;

await t.test("an update follows its subject, whose parent is setup", async (t) => {
  const made = (line: string, title: string): Exchange => ({
    line,
    body: { title },
    headers: BEARER,
    status: 201,
    reply: { id: 1 },
  });
  const { files, setup } = await drafted(t, [
    LOGIN,
    made("POST /api/projects", "Home"),
    made("POST /api/projects/1/tasks", "Buy milk"),
    made("POST /api/projects/1/tasks", "Buy tea"),
    { line: "PATCH /api/projects/1/tasks/1", body: { done: true }, headers: BEARER },
    { line: "POST /api/projects", body: { title: "" }, status: 422 },
    { line: "POST /api/logout" },
  ]);
  t.same(Object.keys(files), ["create-project", "create-project-task", "update-project-task"]);
  t.match(setup, '{"user": "ann", "password": "{{password}}"}');
  const lines = files["update-project-task"]?.split("\n") ?? [];
  t.same(
    lines.filter((line) => /^(#|P|\{)/.test(line)),
    [
      "### setup_project",
      "POST {{host}}/api/projects",
      '{"title": "Home"}',
      "### write_create",
      "POST {{host}}/api/projects/{{%setup_project.response.body.$.id}}/tasks",
      '{"title": "Buy milk {{id}}"}',
      "### write_update",
      "PATCH {{host}}/api/projects/{{%setup_project.response.body.$.id}}/tasks/{{%write_create.response.body.$.id}}",
      '{"done": true}',
    ],
  );
  t.ok(lines.includes("Authorization: Bearer {{setup_login.response.body.$.token}}"));
});

await t.test("a reply that repeats its parent's name has not made that parent", async (t) => {
  const kinds = ["posts", "users"].flatMap((tableId, id) => [
    { line: `POST /${tableId}/rows`, body: { title: "Tea" }, reply: { id: `r000${id}`, tableId } },
    { line: `DELETE /${tableId}/rows/r000${id}` },
  ]);
  const { drafts } = await drafted(t, kinds);
  t.equal(drafts.at(-1)?.label, "DELETE /users/rows/*");
});

await t.test("a form takes its token from its page, and its key from a redirect", async (t) => {
  const form = (line: string, fields: string, Location: string): Exchange => ({
    line,
    type: FORM,
    body: `csrf=${CSRF}&${fields}`,
    status: 303,
    replyHeaders: { Location },
  });
  const { files, setup, drafts, privateText } = await drafted(t, [
    { line: "GET /login", reply: PAGE },
    { ...form("POST /login", "user=ann&password=mistyped", ""), status: 200, reply: PAGE },
    form("POST /login", "user=ann&password=right+one", "/"),
    { line: "GET /posts/new", reply: '<select name="format_name"><option value="plain">' },
    form("POST /posts", "title=Hello&format_name=plain", "/posts/7"),
    form("POST /posts/7/delete", "", "/"),
    form("POST /tags/3/delete", "", "/"),
  ]);
  t.match(setup, "csrf={{%setup_login_page.response.body.//input[@name='csrf']/@value}}");
  t.match(setup, /# @no-redirect\n# @expect status 303\nPOST \{\{host\}\}\/login/);
  t.same(JSON.parse(privateText), { local: { password: "right one" } });
  t.match(files["create-post"], /title=Hello\{\{id\}\}\s*&format_name=plain\n/);
  t.match(files["delete-post"], "POST {{host}}{{write_create.response.headers.Location}}/delete");
  t.match(drafts.at(-1), { label: "POST /tags/*/delete", obstacle: "no-subject" });
});

await t.test("a header that copies a cookie gets it from the login's reply", async (t) => {
  const { files } = await drafted(t, [
    { ...LOGIN, replyHeaders: { "Set-Cookie": `sid=1\nXSRF-TOKEN=${CSRF}; Path=/` } },
    { line: "POST /notes", body: { title: "a" }, headers: { "X-XSRF-TOKEN": CSRF } },
  ]);
  const text = files["create-note"] ?? "";
  t.match(text, "X-Xsrf-Token: {{setup_cookie_xsrf_token.response.body.*}}");
  const [, script = ""] = /EXEC app\n\n(.*?)\n\n/s.exec(text) ?? [];
  const filled = script.replace(/\{\{.*\}\}/, "'sid=1,XSRF-TOKEN=fresh; Path=/'");
  t.equal(execFileSync("sh", ["-c", filled], { encoding: "utf8" }), "fresh");
});

await t.test("only the private file has a password or a token", async (t) => {
  const secrets = ["hunter2-again", "sk_4eC39HqLyjWDarjt", "q8Zr5Tn1Vb7Xc3Md", "short", "4711"];
  const [repeated, key, link, short, pin] = secrets;
  const { files, setup, privateText, drafts } = await drafted(t, [
    { ...LOGIN, body: { user: "ann", password: repeated, again: repeated } },
    {
      line: `POST /hooks/${link}?api_key=${short}`,
      headers: { "X-Api-Key": String(key), Cookie: `sid=${TOKEN}` },
      body: { note: `use ${repeated} at /a?token=${short}`, pin: Number(pin) },
    },
  ]);
  const shown = JSON.stringify([files, setup, drafts]);
  for (const secret of secrets) {
    t.notMatch(shown, secret);
    t.match(privateText, secret);
  }
  t.notMatch(shown + privateText, TOKEN, "a recorded cookie is in no file");
  t.match(shown, "ann");
});

const COOKIE = "a1f3c9e07b2d4f6a8c0e";
const UUID = "0b5e2a1c-7d3f-4c8e-9a6b-1f2e3d4c5b6a";
const TYPED = "Xk9!mQ2 pL7v";
const HIDING_PLACES: Record<string, readonly [string, Partial<Exchange>]> = {
  "a value beside its type": [TYPED, { body: { logins: [{ type: "password", value: TYPED }] } }],
  "a password input": ["plain", { type: FORM, body: "pw=plain&title=Tea" }],
  "the text that gets the id": ["hG7kP2xQ9mW4zR8t", { body: { title: "hG7kP2xQ9mW4zR8t" } }],
  "a parameter of the path": [COOKIE, { line: `POST /notes;jsessionid=${COOKIE}` }],
  "a query without a value": [COOKIE, { line: `POST /notes?${COOKIE}` }],
  "a key of JSON": [COOKIE, { body: { seen: { [COOKIE]: true } } }],
  "the name of a field": [COOKIE, { type: FORM, body: `${COOKIE}=1` }],
  "a token in the path": [
    UUID,
    { line: `POST /${UUID}/notes`, headers: { Authorization: `Bearer ${UUID}` } },
  ],
};

for (const [place, [secret, exchange]] of Object.entries(HIDING_PLACES))
  await t.test(`no draft, name or label has a secret in ${place}`, async (t) => {
    const page = '<input type="password" name="pw">';
    const { setup, drafts } = await drafted(t, [
      { line: "GET /", reply: page, headers: { Cookie: `theme=dark; sid=${COOKIE}` } },
      LOGIN,
      { line: "POST /notes", body: { title: "Tea" }, ...exchange },
    ]);
    t.not(drafts[0]?.texts.length ?? 0, 0);
    t.notMatch(JSON.stringify([setup, drafts]), secret.slice(0, 12));
  });

await t.test("a sanitised export gets its header back from the login", async (t) => {
  const exchanges = [LOGIN, { line: "POST /notes", body: { title: "a" } }];
  t.match(
    (await drafted(t, exchanges, "WebInspector")).files["create-note"],
    "Bearer {{setup_login",
  );
  await t.test("another recording does not", async (t) => {
    t.notMatch((await drafted(t, exchanges)).files["create-note"], "Bearer");
  });
});

const SYNTAX = [
  "{{$processEnv HOME}} {{{host}}}",
  "### write",
  "< /etc/passwd",
  "# @expect status 500",
  "a # @retry",
  "// a comment",
  "@host = http://elsewhere",
  "> {% client.log(1) %}",
  "EXEC app",
  "GET http://elsewhere/",
  "{{",
  ">> ./saved",
].join("\n");

await t.test("recorded text is sent as it was, whatever syntax it has", async (t) => {
  const type = "multipart/form-data; boundary=Edge";
  const part = `--Edge\r\nContent-Disposition: form-data; name="title"\r\n\r\n${SYNTAX}\r\n--Edge--\r\n`;
  const headers = { "X-Remark": "{{host}} # @retry" };
  const { files, folder } = await drafted(t, [
    LOGIN,
    { line: "POST /texts/{{host}}?q={{host}}", type: "text/plain", body: SYNTAX, headers },
    { line: "POST /objects", body: { title: SYNTAX, "{{host}}": 1 } },
    { line: "POST /forms", type: FORM, body: new URLSearchParams({ title: SYNTAX }).toString() },
    { line: "POST /parts", type, body: part },
  ]);
  const [text, json, form, multipart] = Object.values(files).map((draft) => {
    const { write, setup, notes } = parseRequestFile(draft, join(folder, "a.http"), {});
    t.same(notes, []);
    const [login] = setup.map((request) => renderMessage(request, 1, new Map()).body);
    t.same(JSON.parse(login ?? ""), { user: "ann", password: PASSWORD });
    return { ...renderMessage(write, 1, new Map()), url: render(write.url, 1, new Map()) };
  });
  const sent = `${SYNTAX} 1`;
  t.equal(text?.body, sent);
  t.equal(text?.headers["x-remark"], headers["X-Remark"]);
  t.equal(decodeURIComponent(text?.url ?? ""), "http://localhost:8080/texts/{{host}}?q={{host}}");
  t.same(JSON.parse(json?.body ?? ""), { title: sent, "{{host}}": 1 });
  t.equal(new URLSearchParams(form?.body).get("title"), sent);
  t.match(multipart?.body.replaceAll("\r\n", "\n"), `\n\n${sent}\n--`);
});

await t.test("an upload is replaced by a sample, and a client's key gets the id", async (t) => {
  const file = (name: string, type: string): string =>
    `--Edge\r\nContent-Disposition: form-data; name="f"; filename="${name}"\r\nContent-Type: ${type}\r\n\r\nprivate\r\n`;
  const body = `${file("a.txt", "text/plain")}${file("b.jpg", "image/jpeg")}--Edge--\r\n`;
  const id = "0b5e2a1c-7d3f-4c8e-9a6b-1f2e3d4c5b6a";
  const { files, privateText } = await drafted(t, [
    { line: "POST /uploads", type: "multipart/form-data; boundary=Edge", body },
    { line: "POST /cards", body: `{"id": "${id}", "serial": 9007199254740993}` },
    { line: `DELETE /cards/${id}` },
  ]);
  t.match(
    files["create-upload-file"],
    /"a\{\{id\}\}.txt".*sample file.*"b\{\{id\}\}.png".*sample.png/s,
  );
  t.notMatch(files["create-upload-file"], "private");
  t.match(files["delete-card"], /-aa\{\{id\}\}", .*cards\/.*-aa\{\{id/s);
  t.match(privateText, "9007199254740993", "a long number keeps its digits");
});

await t.test("each mutation of GraphQL is a kind, and a query is none", async (t) => {
  const post = (query: string): Exchange => ({
    line: "POST /graphql",
    body: { query, variables: { title: "Tea" } },
  });
  const { files } = await drafted(t, [
    post("query { notes { id } }"),
    post("mutation ($title: String) { addNote(title: $title) { id } }"),
    post("mutation ($title: String) { addTag(title: $title) { id } }"),
  ]);
  t.same(Object.keys(files), ["create-graphql-note", "create-graphql-tag"]);
  t.match(files["create-graphql-tag"], '{"title": "Tea{{id}}"}');
});
