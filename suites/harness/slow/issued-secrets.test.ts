/** Of the replies to a request file's setup, the credentials are hidden, and nothing else. */
import t from "tap";
import { hideSecrets } from "../../../harness/support/secrets.ts";
import type { HttpSender } from "../../../harness/workload/clients/http.ts";
import { Application } from "../../../harness/workload/requests/sending/application.ts";
import { parseRequestFile } from "../../../harness/workload/requests/syntax/file.ts";

const FILE = `### setup
POST http://app/login
Content-Type: application/json

{"username": "boxoffice", "password": "boxoffice"}

### write
PUT http://app/shops/{{setup.response.body.shop.id}}/{{id}}?since={{setup.response.body.createdAt}}
X-Session: {{setup.response.body.id}}
Referer: {{setup.response.body.site}}
`;
const SHOWN = {
  createdAt: "2027-01-05T15:58:24.123Z",
  token_expires: "2027-02-05T15:58:24Z",
  site: "http://shop.example:8000/",
  token_url: "http://shop.example/oauth/token",
  self: "/shops/c1f9a7e2b4d6",
  objectId: "xK3pQ9zR2m",
  email: "someone@example.com",
  message: "Welcome back, 4f9c2e1a7b",
  state: "unconfirmed",
};
const HIDDEN = {
  id: "0b9d6c1e-52f7-4a38-9c41-7e2d8f3a6b50",
  key: "9944b09199c62bcf9418ad846dd0e4bb",
  refresh_token: "made-up-words",
  sid: "Rk4Lw8Tn2Vc6",
  codes: ["a8Fj3kD9s1"],
  access: "/9jX4kQ2mZ7vB1nC5xL8pR3w==",
};

await t.test("credentials are hidden, and dates, URLs, ids and names are not", async (t) => {
  const more = {
    shop: { id: "5e8a1c7f3b9d" },
    next: "http://shop.example/in?code=h6Gt1Yb5Mz&page=2",
  };
  const body = JSON.stringify({ ...SHOWN, ...HIDDEN, ...more });
  const headers = { "set-cookie": ["lang=en-GB", "sessionid=plain-words", "x=p0Wq7Ze4Ru"] };
  const via = { send: async () => ({ status: 200, headers, body }) } as unknown as HttpSender;
  t.equal(await new Application(parseRequestFile(FILE, "/requests.http", {})).setUp(via), null);
  for (const value of [...Object.values(SHOWN), more.shop.id, "en-GB"])
    t.equal(hideSecrets(value), value);
  for (const value of [...Object.values(HIDDEN).flat(), "plain-words", "p0Wq7Ze4Ru"])
    t.equal(hideSecrets(value), "[secret]", value);
  t.equal(hideSecrets(more.next), "http://shop.example/in?code=[secret]&page=2");
  t.equal(
    hideSecrets('/opt/boxoffice/ {"username":"boxoffice","password":"boxoffice"}'),
    '/opt/boxoffice/ {"username":"boxoffice","password":"[secret]"}',
  );
});
