/**
 * A request file is a `.http` file that writes to a user's application and reads the writes back.
 * The credentials in it are hidden wherever the application repeats them.
 */
import t from "tap";
import { hideSecrets } from "../../../../harness/support/secrets.ts";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";

const FILE = `@password = by-variable-1
# @name setup
POST http://app:8080/login?api_key=in-query-1&page=first-page
Authorization: Basic someone:in-basic-1
Content-Type: application/x-www-form-urlencoded

log=someone&pwd=in%2Fform+1&user[password]={{password}}

###
# @name write
POST http://app:8080/orders
Authorization: Bearer in-bearer-1
X-Api-Key: in-header-1
X-Auth-Token: per-request-{{id}}
Cookie: sid=in-cookie-1
Content-Type: application/json

{"key": "plain-key", "author": "plain-author", "clientSecret": "in-json-1", "item": "{{id}}"}
`;

await t.test("passwords and tokens are hidden, and other values are not", async (t) => {
  parseRequestFile(FILE, "/requests.http", {});
  const places = ["query", "basic", "bearer", "header", "cookie", "json"];
  for (const secret of [...places.map((place) => `in-${place}-1`), "in/form 1", "by-variable-1"])
    t.equal(hideSecrets(`rejected ${secret}.`), "rejected [secret].", secret);
  const plain = "someone first-page plain-key plain-author application/json per-request-7";
  t.equal(hideSecrets(plain), plain);
});
