/** HAR files as each recorder writes them, and files that are none. */
import { truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import t from "tap";
import { RECORDING_MIB_MAX, REQUESTS_MAX, readRecording } from "../../../chaos/drafts/har.ts";
import { MIB } from "../../../harness/support/input/text-file.ts";
import { commandHere } from "../cli/here.ts";
import { entryOf, FORM, harOf, LOGIN, recordingOf } from "./recordings.ts";

const { request, response } = entryOf(LOGIN);
const posting = (postData: object) => ({ request: { ...request, postData }, response });

await t.test("each recorder's form of a body gives the same request", async (t) => {
  const params = [{ name: "title", value: "a b&c" }];
  const base64 = { mimeType: "application/json", encoding: "base64", text: btoa('{"id":1}') };
  const text =
    '--x\r\nContent-Disposition: form-data; name="title"\r\n\r\na b&c\r\n--x\r\nContent-Disposition: form-data; name="f"; filename="a.txt"\r\n\r\nprivate\r\n--x--\r\n';
  const multipart = "multipart/form-data; boundary=x";
  const { entries } = await recordingOf(
    t.testdir(),
    harOf([
      posting({ mimeType: FORM, params }),
      { request, response: { status: 200, content: base64 } },
      posting({ mimeType: multipart, text }),
      posting({ mimeType: multipart, params }),
      posting({ mimeType: multipart }),
      { request: { method: "GET", url: "data:text/plain,hello" } },
    ]),
  );
  t.equal(entries[0]?.body, "title=a+b%26c");
  t.equal(entries[1]?.reply, '{"id":1}');
  t.match(entries[2]?.parts, [...params, { name: "f", value: /^$/, fileName: "a.txt" }]);
  t.match(entries[3]?.parts, params);
  t.equal(entries[4]?.body, undefined, "a body that was not recorded is no empty one");
  t.equal(entries.length, 5);
});

await t.test("requests are in the order of their start, in any encoding", async (t) => {
  const folder = t.testdir();
  const sentAt = (second: number) => ({
    ...entryOf({ line: `GET /${second}` }),
    startedDateTime: `2026-01-01T00:00:0${second}+01:00`,
  });
  const text = harOf([sentAt(2), sentAt(1)]);
  const zipped = join(folder, "a.har.gz");
  writeFileSync(zipped, gzipSync(text));
  const recordings = [
    await readRecording(zipped),
    await recordingOf(folder, `\ufeff${text}\r\n`),
    await recordingOf(folder, Buffer.from(`\ufeff${text}`, "utf16le")),
  ];
  for (const { entries } of recordings)
    t.same(
      entries.map(({ url }) => url.pathname),
      ["/1", "/2"],
    );
});

await t.test("a file that is no recording is refused without a quote from it", async (t) => {
  const folder = t.testdir();
  const refusals = [
    ['{"password": hunter2}', /session.har is not valid JSON, or is cut off$/],
    [harOf([entryOf(LOGIN)]).slice(0, -3), /is cut off$/],
    ['{"openapi": "3.1.0"}', /has no requests in log.entries$/],
    [harOf([{ request: { method: "GET\nhunter2", url: "" } }]), /1 of .* no valid request.method$/],
  ] as const;
  for (const [text, message] of refusals)
    await t.rejects(recordingOf(folder, text), { name: "UsageError", message });
});

await t.test("a recording past a limit is refused", async (t) => {
  const folder = t.testdir();
  const many = (length: number): string =>
    harOf(Array.from({ length }, () => ({ request: { method: "GET", url: "data:," } })));
  await t.resolves(recordingOf(folder, many(REQUESTS_MAX)));
  await t.rejects(recordingOf(folder, many(REQUESTS_MAX + 1)), /more than 20000 requests/);
  truncateSync(join(folder, "session.har"), RECORDING_MIB_MAX * MIB + 1);
  await t.rejects(readRecording(join(folder, "session.har")), /larger than the limit of 256 MiB/);
});

await t.test("the input of another tool gets the way to a request file", async (t) => {
  const cwd = t.testdir({
    "api.yaml": "openapi: 3.1.0\n",
    "load.js": 'import http from "k6/http";\n',
    "own.mjs": '// Ported from "k6".\nexport default {};\n',
  });
  const errorOf = async (command: string, workload: string): Promise<string> => {
    const { status, err } = await commandHere(cwd, ...command.split(" "), "--workload", workload);
    return `${status} ${err.replace(/\s+/g, " ")}`;
  };
  t.match(await errorOf("init --guest ./c.yml", "./api.yaml"), /^4 .*an OpenAPI file.*session.har/);
  t.match(await errorOf("run smoke", "./load.js"), /^4 .*a k6 script.*session.har/);
  t.match(await errorOf("run smoke", "./a.har"), /^4 .*a recording.*faultline init .*a\.har/);
  t.match(await errorOf("run smoke", "./own.mjs"), /^4 .*name is missing/);
});
