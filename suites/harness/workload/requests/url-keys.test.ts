/** A reference to the key in a redirect, or in a link of a page. */
import t from "tap";
import { referenceReader } from "../../../../harness/workload/requests/syntax/fields.ts";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { credentialsOf } from "../../../../harness/workload/requests/syntax/login.ts";

const USE = { at: "", text: "" };
const ID = 1234567890;

await t.test("a header gives the key in its URL", (t) => {
  const read = referenceReader({ section: "headers", path: "Location./notes/*/view" }, USE);
  const keyOf = (location: string) => read({ headers: { location }, body: "" }, ID);
  const urls = ["/notes/7/view", "http://app/v2/notes/a%20b/view?new#top", "/notes/7/views", "/"];
  t.strictSame(urls.map(keyOf), ["7", "a b", undefined, undefined]);
  t.end();
});

await t.test("a page gives the key beside the write's id, or none", (t) => {
  const read = referenceReader({ section: "body", path: "/edit?note=*" }, USE);
  const keyOf = (...rows: string[]) => read({ headers: {}, body: `<ul>${rows.join("")}</ul>` }, ID);
  const row = (text: string | number, key: number): string =>
    `<li><b>Note ${text}</b><button data-url="/edit?note=${key}&amp;back=1">Edit</button>`;
  const notice = `<p>Note ${ID} was added.</p>`;
  t.equal(keyOf(notice, row("a", 1), row(ID, 2), row("b", 3)), "2");
  t.equal(keyOf(row("a", 1)), undefined);
  t.equal(keyOf(notice, row("a", 1), row("b", 3)), undefined);
  t.end();
});

await t.test("a new login does not repeat the setup that has given a key", (t) => {
  const path = `${t.testdir({ ".git": {} })}/a.http`;
  const isCredential = (place: string): boolean => {
    const text = `### setup_ticket
POST http://app/tickets

### write
POST http://app/{{setup_ticket.response.${place}}}/notes/{{id}}
`;
    const { setup, writes } = parseRequestFile(text, path, {});
    return credentialsOf(setup, writes).size > 0;
  };
  const places = ["headers.Location./sessions/*", "body.$.id", "body.$.data.ticket"];
  t.same(places.map(isCredential), [false, false, true]);
  t.end();
});
