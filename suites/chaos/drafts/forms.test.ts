/** Drafts for an application with HTML forms, whose replies are redirects and have no keys. */
import t from "tap";
import { drafted, type Exchange, FORM } from "./recordings.ts";

const form = (path: string, body: string, Location: string): Exchange => ({
  line: `POST ${path}`,
  type: FORM,
  body,
  status: 303,
  replyHeaders: { Location },
  reply: "",
});
const page = (path: string, reply: string): Exchange => ({ line: `GET ${path}`, reply });
const row = (text: string, link: string): string => `<li>${text} <a href="${link}">Edit</a></li>`;
/** Without headers and directives. */
const outlineOf = (text = ""): readonly string[] =>
  text.split("\n").filter((line) => /^(###|GET|POST|[a-z_]+=)/.test(line));

await t.test("a key comes from the link beside the text of its form", async (t) => {
  const { files } = await drafted(t, [
    form("/tags/save", "title=Tea", "/tags"),
    page("/tags", `<ul>${row("All", "/tags/1/edit")}${row("Tea", "/tags/2/edit")}</ul>`),
    form("/notes/save", "title=Milk&tag_id=2", "/notes"),
    page("/notes", `<a href="/users/2/edit">Me</a>${row("Milk", "/edit?note_id=2")}`),
    form("/tags/2/remove", "", "/tags"),
    form("/notes/2/remove", "", "/notes"),
    form("/users/2/remove", "", "/"),
  ]);
  t.same(outlineOf(files["delete-tag"]), [
    "### write_create",
    "POST {{host}}/tags/save",
    "title=Tea{{id}}",
    "### write_page",
    "GET {{host}}/tags",
    "### write_delete",
    "POST {{host}}/tags/{{%write_page.response.body./tags/*/edit}}/remove",
  ]);
  t.same(outlineOf(files["create-note"]), [
    "### setup_tag",
    "POST {{host}}/tags/save",
    "title=Tea{{id}}",
    "### setup_page",
    "GET {{host}}/tags",
    "### write",
    "POST {{host}}/notes/save",
    "title=Milk{{id}}&tag_id={{%setup_page.response.body./tags/*/edit}}",
  ]);
  t.match(files["delete-note"], "/notes/{{%write_page.response.body./edit?note_id=*}}/remove");
  t.equal(files["delete-user"], "");
});

await t.test("a key comes from a redirect to another page of its object", async (t) => {
  const { files } = await drafted(t, [
    form("/subscribe", "title=News", "http://localhost:8080/site/4/feed/1/entries#top"),
    form("/feed/1/remove", "", "/"),
    form("/feeds", "id=1&action=rename&title=Old+news", "/"),
  ]);
  const key = "{{%write_create.response.headers.Location./feed/*/entries}}";
  t.match(files["delete-feed"], `/feed/${key}/remove`);
  t.match(files["update-feed-rename"], `id=${key}`);
});

await t.test("a name in the URL gets the id, also after a change of that name", async (t) => {
  const { files } = await drafted(t, [
    page("/", '<a href="/Settings">'),
    page("/Settings", "<title>Settings</title>"),
    form("/Settings", "title=Ours", "/Settings"),
    page("/wiki/ReleaseNotes", "<title>ReleaseNotes</title>"),
    form("/wiki/ReleaseNotes", "action=edit&text=None", "/wiki/ReleaseNotes"),
    form("/wiki/ReleaseNotes", "action=rename&new_name=Log", "/wiki/Log"),
    form("/wiki/Log", "action=delete", "/wiki"),
  ]);
  t.same(Object.keys(files), [
    "update-setting",
    "create-wiki",
    "update-wiki-rename",
    "delete-wiki",
  ]);
  t.same(files["delete-wiki"]?.match(/(?<=POST \{\{host\}\}).*/g), [
    "/wiki/ReleaseNotes{{id}}",
    "/wiki/ReleaseNotes{{id}}",
    "/wiki/Log{{id}}",
  ]);
});

await t.test("each button of a form is a kind", async (t) => {
  const { files } = await drafted(t, [
    form("/versions", "name=Autumn&add=Add", "/versions"),
    form("/versions", "sel=Autumn&remove=Remove+selected", "/versions"),
  ]);
  t.same(Object.keys(files), ["create-version", "delete-version"]);
  t.match(files["delete-version"], "sel=Autumn{{id}}");
});

await t.test("a page that takes the browser's password for a session is the login", async (t) => {
  const headers = { Authorization: "Basic YW5uOm9wZW4tc2VzYW1l" };
  const { setup } = await drafted(t, [
    { line: "GET /login", status: 401 },
    { line: "GET /login", status: 302, headers, replyHeaders: { "Set-Cookie": "auth=1" } },
    form("/notes", "title=Tea", "/"),
  ]);
  t.match(setup, /### setup_login\n.*GET \{\{host\}\}\/login\nAuthorization: Basic \{\{auth/s);
});

await t.test("an edit takes a numbered name and the last change from its own object", async (t) => {
  const changed = "2026-03-04.10:20:30";
  const { files } = await drafted(t, [
    form("/v1/issue", "title=Paper+jam", "/v1/issue7?message=created"),
    page("/v1/issue7", `<input type="hidden" name="changed" value="${changed}">`),
    form("/v1/issue7", `action=edit&changed=${changed}&due=2026-05-06`, "/v1/issue7"),
  ]);
  const edit = Object.values(files)[1];
  t.match(edit, "POST {{host}}/v1/{{%write_create.response.headers.Location./v1/*}}");
  t.match(edit, "changed={{%write_page.response.body.//input[@name='changed']/@value}}");
  t.match(edit, "due=2026-05-06", "a date that the user typed stays");
});
