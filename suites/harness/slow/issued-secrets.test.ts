/** Of the replies to a request file's setup, the credentials are hidden, and nothing else. */
import t from "tap";
import { hideSecrets } from "../../../harness/support/secrets.ts";
import type { HttpSender } from "../../../harness/workload/clients/http.ts";
import { Application } from "../../../harness/workload/requests/sending/application.ts";
import { parseRequestFile } from "../../../harness/workload/requests/syntax/file.ts";

interface Issue {
  json?: object;
  text?: string;
  headers?: object;
  rest?: string;
  logged?: string;
}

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

await t.test("a token is hidden however it is issued and sent", async (t) => {
  const used = (path: string) => `?t={{setup.response.body.${path}}}`;
  const cases: Record<string, (token: string) => Issue> = {
    "an id as a parameter": (id) => ({ json: { id }, rest: used("id") }),
    "a session's uuid": (uuid) => ({ json: { session: { uuid } } }),
    "behind a scheme": (token) => ({ json: { token: `Bearer ${token}` } }),
    "in a header": (token) => ({ headers: { "x-auth-token": token } }),
    "in a form": (token) => ({ text: `access_token=${token}&x=1` }),
    "in an encoded cookie": (token) => ({
      headers: { "set-cookie": [`x=s%3A${token}`] },
      logged: `s:${token}`,
    }),
    "as a user": (token) => ({ rest: `\nAuthorization: Basic ${token}:` }),
    "as a key": (token) => ({ rest: `?key=${token}` }),
  };
  for (const [index, [name, issue]] of Object.entries(cases).entries()) {
    const token = `q7Z${index}e1f0a9c3b5d2`;
    const { json = {}, text, headers = {}, rest = "", logged = token } = issue(token);
    const file = `### setup\nPOST http://app/in\n\n### write\nPUT http://app/{{id}}${rest}`;
    const reply = { status: 200, headers, body: text ?? JSON.stringify(json) };
    const via = { send: async () => reply } as unknown as HttpSender;
    await new Application(parseRequestFile(file, "/requests.http", {})).setUp(via);
    t.equal(hideSecrets(logged), "[secret]", name);
  }
});

await t.test("the token that each write gets is hidden behind its name", async (t) => {
  const file = `### write_in\nPOST http://app/in\n\n### write_item\nPUT http://app/{{id}}?t={{write_in.response.body.token}}`;
  const reply = { status: 200, headers: {}, body: '{"token": "w3Xp9Lk2Qv7Rb"}' };
  const via = { send: async () => reply } as unknown as HttpSender;
  await new Application(parseRequestFile(file, "/requests.http", {})).write(via, 1);
  t.equal(
    hideSecrets('PUT /1?t=a1Bc2De3Fg4Hi {"token":"w3Xp9Lk2Qv7Rb"} at: w3Xp9Lk2Qv7Rc'),
    'PUT /1?t=[secret] {"token":"[secret]"} at: w3Xp9Lk2Qv7Rc',
  );
});
