/** A `setup.http` stands at the top of every other request file in its folder. */
import { join } from "node:path";
import t from "tap";
import { requestFileAt } from "../../../../harness/workload/requests/syntax/file.ts";
import { Inputs } from "../../../../harness/workload/requests/syntax/inputs.ts";
import { render } from "../../../../harness/workload/requests/syntax/variables.ts";

const SETUP = "@host = http://shop\n\n### setup-login\nPOST {{host}}/login\n";
const ORDER = `### write
POST {{host}}/orders
Authorization: {{setup-login.response.body.$.token}}

{{id}}
### read
GET {{host}}/orders/{{id}}
`;

await t.test("a file gets its variables and requests, each with its own line", async (t) => {
  const folder = t.testdir({ "setup.http": SETUP, "order.http": ORDER });
  const { setup, write, notes, inputs } = requestFileAt(join(folder, "order.http"));
  t.same([...setup.map(({ at }) => at), write.at], ["setup.http:4", "order.http:2"]);
  t.equal(render(write.url, 1, new Map()), "http://shop/orders");
  t.same(notes, []);
  t.equal(new Inputs({}, inputs).text(join(folder, "setup.http")), SETUP, "a container gets it");
});

await t.test("ignored requests are named with their file", async (t) => {
  const other = "### other\nGET http://shop/\n";
  const folder = t.testdir({ "setup.http": SETUP + other, "order.http": ORDER + other });
  t.match(requestFileAt(join(folder, "order.http")).ignored, /^setup\.http:6: .*; order\.http:9: /);
});

await t.test("named alone, it is a request file like any other", async (t) => {
  const folder = t.testdir({ "setup.http": SETUP + ORDER });
  t.equal(requestFileAt(join(folder, "setup.http")).write.at, "setup.http:6");
});

const MISTAKES = [
  ["### setup\nPOST http://shop/{{user}}", "POST http://shop/", /^setup\.http:2: \{\{user\}\}/],
  [SETUP, "POST {{host}}/{{user}}", /^order\.http:1: \{\{user\}\}/],
  [SETUP + ORDER, "POST http://shop/", /^setup\.http:6: .* cannot have the write/],
  ["### write-a\nPOST http://shop/", ORDER, /^setup\.http:2: .* cannot have the write/],
  [SETUP, "# POST http://shop/", /^setup\.http:4: .* cannot have the write/],
  [SETUP, "@host = http://b\nPOST {{host}}/", /^order\.http:1: .* from setup\.http:1$/],
  ["# @environment a", "# @environment b\nPOST http://shop/", /^order\.http:1: setup\.http:1 /],
] as const;

for (const [index, [setup, order, message]] of MISTAKES.entries()) {
  await t.test(`mistake ${index + 1} names its file and line`, async (t) => {
    const folder = t.testdir({ "setup.http": setup, "order.http": order });
    t.throws(() => requestFileAt(join(folder, "order.http")), { message });
  });
}
