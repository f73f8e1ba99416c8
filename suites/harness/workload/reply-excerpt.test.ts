/** When an HTTP request fails, the history keeps an excerpt of the reply, with secrets hidden. */
import t from "tap";
import { addSecret } from "../../../harness/support/secrets.ts";
import { excerptOf } from "../../../harness/workload/history/reply-excerpt.ts";

await t.test("an error page is reduced to its text, and JSON stays as it is", async (t) => {
  const styles = `<style>${"p { margin: 0 }\n".repeat(300)}</style>`;
  const page = `<!DOCTYPE html><title>Error</title>${styles}<h1>No database</h1>\n<p>Try later`;
  t.equal(excerptOf(page), "No database Try later");
  t.equal(excerptOf('{"error":"<nil> is no user"}\n'), '{"error":"<nil> is no user"}');
});

await t.test("secrets are hidden, and a long body does not end inside one", async (t) => {
  addSecret("excerpt-token-1234");
  t.equal(excerptOf("bad token excerpt-token-1234"), "bad token [secret]");
  t.match(excerptOf(`${"word ".repeat(118)}the-stack's-own-password`), /word …$/);
});
