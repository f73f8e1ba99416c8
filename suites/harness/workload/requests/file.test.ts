/**
 * Tests the parser of request files: `.http` files, as editors use them, that write to a user's
 * application and read the writes back. The tests cover what is sent for each construct, and the
 * line that each refusal names. A listing is a read that returns all writes at once.
 */
import { join } from "node:path";
import t from "tap";
import { hideSecrets } from "../../../../harness/support/secrets.ts";
import { idsIn, nextId } from "../../../../harness/workload/requests/ids.ts";
import { fieldReader } from "../../../../harness/workload/requests/syntax/fields.ts";
import {
  isRequestFile,
  parseRequestFile,
} from "../../../../harness/workload/requests/syntax/file.ts";
import { keysOf, parseJson, textAt } from "../../../../harness/workload/requests/syntax/json.ts";
import { render, type Template } from "../../../../harness/workload/requests/syntax/variables.ts";

const dir = t.testdir({
  ".env": "FROM_FILE='dot env value'\n",
  "http-client.env.json": JSON.stringify({
    $shared: { path: "/orders" },
    dev: { base: "http://localhost:8080" },
    ci: { base: "http://shop" },
  }),
  "http-client.private.env.json": '{"dev": {"word": "private-word"}}',
  ".vscode": {
    "settings.json":
      '{ // Editor\n"rest-client.environmentVariables": {"ci": {"word": "w", "n": 9007199254740993},}}',
  },
  remote: {
    "http-client.env.json": '{"dev": {"base": "https://dev.shop.example"}, "prod": {"base": "x"}}',
  },
  "order.json": '{"n": {{id}}}',
  "image.png": Buffer.from([0x89, 0x50, 0, 0xff]),
});
const parse = (text: string) => parseRequestFile(text, join(dir, "a.http"), { KEY: "k&y=1234" });
const textOf = (template: Template): string => render(template, 7, new Map());

/** The only request of a file. */
function sent(text: string): readonly string[] {
  const { method, url, headers, body } = parse(text).write;
  const lines = headers.map(([name, value]) => `${name}: ${textOf(value)}`);
  return [`${method} ${textOf(url)}`, ...lines, ...(body.length === 0 ? [] : [textOf(body)])];
}

const WRITE = "# @name write\nPOST http://shop/{{id}}\n";
const withRead = (read: string): string => `${WRITE}###\n# @name read\n${read}`;

await t.test("requests are read as the editors read them", (t) => {
  const FORM = "content-type: application/x-www-form-urlencoded";
  const cases: Record<string, readonly string[]> = {
    "http://shop/a": ["GET http://shop/a"],
    "post shop:80/a HTTP/1.1\r\nA: b:c\r\n\r\n\r\n{\r\n}\r\n\r\n": [
      "POST shop:80/a",
      "a: b:c",
      "{\n}",
    ],
    "GET http://shop\n  /a\n  ?b=1\n# &c=2\n  &d={{ id }} HTTP/1.1": ["GET http://shop/a?b=1&d=7"],
    "GET http://shop/?a=1&\n  b=http://c": ["GET http://shop/?a=1&b=http://c"],
    "GET /a\nHost: shop:81": ["GET shop:81/a", "host: shop:81"],
    "@a = {{b}}/x\n### A title\n// text\nGET {{a}}\n\n@b=http://shop": ["GET http://shop/x"],
    "# @old = 1\n@id = 1\nGET http://shop/{{id}}": ["GET http://shop/7"],
    "@k = {{$env.KEY}}\nGET http://shop/?{{%k}}": ["GET http://shop/?k%26y%3D1234"],
    "PUT http://shop\n\n{{$processEnv KEY}} {{$dotenv FROM_FILE}}": [
      "PUT http://shop",
      "k&y=1234 dot env value",
    ],
    'PUT http://shop\n\n{"a":{"b":{{id}}}}': ["PUT http://shop", '{"a":{"b":7}}'],
    "PUT http://shop\n\n< ./order.json": ["PUT http://shop", '{"n": 7}'],
    "PUT http://shop\n\n<a>\n</a>": ["PUT http://shop", "<a>\n</a>"],
    [`PUT http://shop\n${FORM}\n\na = 1 &\nb=2\n&c=3`]: ["PUT http://shop", FORM, "a=1&b=2&c=3"],
    "PUT http://shop\nContent-Type: multipart/x\n\n--b\n\nv\n--b--": [
      "PUT http://shop",
      "content-type: multipart/x",
      "--b\r\n\r\nv\r\n--b--\r\n",
    ],
    "GET http://shop/{{$randomInt 5 6}}/{{$random.integer(0, 1)}}": ["GET http://shop/5/0"],
  };
  for (const [text, expected] of Object.entries(cases)) t.same(sent(text), expected, text);
  t.match(
    sent("http://shop/{{$random.hexadecimal(3)}}/{{$random.email}}")[0],
    /shop\/[\da-f]{3}\/[a-z]+@example\.com$/,
  );
  t.match(sent("http://shop/{{$guid}}/{{$timestamp}}")[0], /shop\/[\da-f-]{36}\/\d{10}$/);
  t.end();
});

await t.test("a read is a listing only if it uses nothing of a write", (t) => {
  t.equal(parse(withRead("GET http://shop/")).reads[0]?.by, "listing");
  t.equal(parse(withRead("GET http://shop/{{id}}")).reads[0]?.by, "id");
  t.equal(parse(withRead("GET {{write.response.headers.Location}}")).reads[0]?.by, "reply");
  t.equal(
    parse("### Write\nPUT http://a/{{id}}\n### @name read\nhttp://a").reads[0]?.by,
    "listing",
  );
  t.match(parse("// @name = setup\nhttp://a\n###\nhttp://b"), {
    setup: { length: 1 },
    origins: { length: 2 },
  });
  t.same(["a.http", "./b.REST", "http://c.rest", "d.mjs"].map(isRequestFile), [
    true,
    true,
    false,
    false,
  ]);
  t.end();
});

await t.test("what is not supported is refused with its line", (t) => {
  const cases: Record<string, string> = {
    "# nothing": "1: the file has no request",
    "\nGET http://shop/{{FILL_IN_PATH}}": "2: {{FILL_IN_PATH}} is not defined",
    "@a = {{$processEnv NONE}}\nGET http://shop/{{a}}": "1: NONE is not set in the environment",
    "GET http://shop/{{$dotenv KEY}}": "1: KEY is not set in the file .env",
    "GET http://shop/{{$aadToken}}": "1: {{$aadToken}} is not supported",
    "GET http://shop/{{$randomInt 2 1}}": "1: {{$randomInt 2 1}} is not supported",
    "@a = {{a}}\nGET http://shop/{{a}}": "1: @a is defined by itself",
    "@a = 1\nGET http://shop/{{a}}\n###\n@a = 2": "4: @a already has another value",
    "< ./before.js\nGET http://shop/": "1: the script in ./before.js is neither read nor run",
    "GET http://shop/{{a}}\n\n> ./after.js":
      "1: {{a}} is not defined, and the script in ./after.js",
    "# @prompt code\nGET http://shop/": "1: @prompt is not supported",
    "curl http://shop/": "1: expected a request",
    "GET http://shop/ HTTP/2": "1: only HTTP/1.1",
    "GET ftp://shop/": "1: the URL must start",
    "GET /a": "1: the URL must start",
    'POST http://shop/\n{"a": 1}': "2: expected a header",
    "GET http://shop/\n\nGET http://shop/b": "3: a line with ###",
    "GET http://shop/\nAuthorization: Digest a b": "2: of the editors' logins",
    "POST http://shop/\nX-REQUEST-TYPE: GraphQL": "2: GraphQL",
    "POST http://shop/\n\n< ./none.json": "3: cannot read",
    "POST http://shop/\n\n<@ ./image.png": "3: only files of UTF-8 text",
    [`${WRITE}###\n# @name raed\nGET http://shop/`]:
      '4: no request is named read, but one is named "raed"',
    "GET http://shop/a\n###\nGET http://shop/b": "1: none of the 2 requests is named write",
    'PUT http://shop/\n\n"J\ufffdrgen"': "3: this line is not UTF-8",
    "# @expect it to work\nGET http://shop/": "1: cannot read the rule",
    [`${WRITE}###\n${WRITE}`]: "4: there is already a request named write",
    [withRead("GET http://shop/{{login.response.body.$.a}}")]:
      "5: {{login.response.body.$.a}} needs a request named login",
    [withRead("GET http://shop/{{setup.response.body.$.a}}")]:
      "5: {{setup.response.body.$.a}} needs a request named setup",
    [withRead("GET http://shop/{{write.response.body.$..a}}")]: "5: the path $..a is not supported",
    [withRead("GET http://shop/{{write.response.body.//a}}")]: "5: the path //a is not supported",
    [withRead("GET http://shop/").replace("{{id}}", "1")]: "2: the write must send {{id}}",
  };
  for (const [text, why] of Object.entries(cases))
    t.throws(() => parse(text), { code: "BAD_SCENARIO", message: `a.http:${why}` }, text);
  t.end();
});

await t.test("what is not sent may use any feature, and gets one note", (t) => {
  const others = [
    "# @prompt code\nGET {{nowhere}} HTTP/2\n\n> {% client.log(1) %}",
    "@a = 1\n@a = 2\ncurl \ufffd",
  ];
  const file = parse([withRead("GET http://shop/"), ...others].join("\n###\n"));
  t.match(file, { setup: { length: 0 }, notes: { length: 1 } });
  t.match(file.notes[0], "a.http:8: 2 requests are ignored (lines 8, 14)");
  t.same(parse(withRead("GET http://shop/").replace("write", "Write")).notes, []);
  t.end();
});

await t.test("scripts and comments are left out of a body, with a note", (t) => {
  const text = "PUT http://shop\n\n# Heading\nnote\n\n> {%\nclient.assert(true);\n%}\n>> a.json";
  t.same(sent(text), ["PUT http://shop", "note"]);
  t.match(parse(text).notes, [/^a.http:3: .* comment/, /^a.http:6: .* assertions are skipped/]);
  t.end();
});

await t.test("a script's variable is read only if it copies a value of the reply", (t) => {
  const withScript = (code: string) =>
    parse(`POST http://shop/login\n\n> {% ${code} %}\n###\n${WRITE}\n{{token}}`);
  const response = { headers: { "x-token": "h" }, body: '{"a": [{"b": "v"}]}' };
  const copies = {
    "response.body.a[0].b": "v",
    "response.body?.['a'][0].b.toString()": "v",
    'jsonPath(response.body, "$.a[0].b")': "v",
    'response.headers.valueOf("X-Token")': "h",
  };
  for (const [value, expected] of Object.entries(copies)) {
    const { write, notes } = withScript(`client.global.set("token", ${value});`);
    const [reference] = write.body.flatMap((part) => ("pick" in part ? part : []));
    t.same([reference?.pick(response, 1), notes], [expected, []], value);
  }
  for (const value of ["response.body.a.trim()", "response.body.a + 1", "sign(response.body)"])
    t.throws(() => withScript(`client.global.set("token", ${value})`), /script at a.http:3/, value);
  t.end();
});

await t.test("variables come from the editors' environment files", (t) => {
  const request = "GET {{base}}{{path}}?{{word}}";
  t.same(sent(request), ["GET http://localhost:8080/orders?private-word"]);
  t.equal(hideSecrets("private-word"), "[secret]");
  t.match(parse(request).notes, [/using the environment dev/]);
  t.same(sent(`# @environment ci\n${request}`), ["GET http://shop/orders?w"]);
  t.same(sent("# @environment ci\nGET {{base}}/{{n}}"), ["GET http://shop/9007199254740993"]);
  t.same(sent("@base = http://own\nGET {{base}}"), ["GET http://own"]);
  t.throws(() => parse(`# @environment qa\n${request}`), /a.http:1: there is no environment qa/);
  t.throws(
    () => parseRequestFile("GET {{base}}", join(dir, "remote", "a.http"), {}),
    /depends on the environment/,
    "one that names another machine is not chosen unasked",
  );
  t.end();
});

await t.test("a form's token is read from its HTML", (t) => {
  const body = `<!-- <input name=csrf value=old> --><input name=user><INPUT value='a&#x2B;b&amp;c&#61;&quot;>'\n name="csrf"><input name="z">`;
  const fieldNamed = (name: string) => {
    const path = `//input[@name='${name}']/@value`;
    return fieldReader({ section: "body", path }, { at: "", text: "" })({ headers: {}, body });
  };
  t.strictSame(["csrf", "user", "none"].map(fieldNamed), ['a+b&c=">', undefined, undefined]);
  t.end();
});

await t.test("a path gives one value, with all the digits of a 64-bit key", (t) => {
  const json = parseJson('{"a": [{"b c": 9007199254740993}, 0], "n": null, "s": "1 \\" 2"}');
  const at = (path: string) => textAt(json, keysOf(path) ?? []);
  t.same(["$.a[0]['b c']", "a.[1]", "$.s"].map(at), ["9007199254740993", "0", '1 " 2']);
  t.strictSame(["$.n", "$.length", "$.constructor"].map(at), [undefined, undefined, undefined]);
  t.end();
});

await t.test("an id is found only as a whole number", async (t) => {
  const [a, b, c] = [nextId(), nextId(), nextId()];
  t.same(idsIn(`${a}0 9${b} ${c}123`), []);
  t.same(idsIn(`a%20${a} \\u0022${b} ${b}`), [a, b, b]);
});

await t.test("two requests named setup are refused with names that work", async (t) => {
  const parse = (second: string) => {
    const setups = ["setup", second].map((name) => `# @name ${name}\nPOST http://shop/\n###\n`);
    const write = "POST http://shop/{{setup.response.body.$.a}}";
    return parseRequestFile(setups.join("") + write, "/a.http", {});
  };
  t.throws(() => parse("setup"), {
    code: "BAD_SCENARIO",
    hint: /such as setup-user and setup-login/,
  });
  t.equal(parse("setup-login").setup.length, 2);
});
