/**
 * The downtime of a site's loss agrees with the application's own log. At this rate a reply is
 * under way when the power fails, and would end the outage early if it arrived after the heal.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { inProject, latestVerdict } from "../../support/stacks.ts";

const START_MS = 5_000;
const AGREEMENT_MS = 100;
const options = { skip, timeout: 600_000 };
t.setTimeout(options.timeout);

const FILES = {
  "store.mjs": `import * as fs from "node:fs";
import { createServer } from "node:http";
const journal = await fs.promises.open("/data/journal", "a+");
fs.fsyncSync(fs.openSync("/data", "r"));
const keys = new Set(fs.readFileSync("/data/journal", "utf8").split("\\n"));
await new Promise((resolve) => setTimeout(resolve, ${START_MS}));
createServer(async ({ method, url }, response) => {
  if (method === "PUT") {
    await journal.write(url + "\\n");
    await journal.datasync();
    keys.add(url);
  }
  if (!keys.has(url)) return response.writeHead(404).end();
  response.end(url);
  console.log("served " + Date.now());
}).listen(8080);`,
  "compose.yml": `services:
  store:
    image: node:24-slim
    command: [node, /store.mjs]
    expose: [8080]
    volumes: [./store.mjs:/store.mjs:ro, "data:/data"]
volumes: { data: }`,
  "requests.http": `# @name write
PUT http://store:8080/{{id}}

###
# @name read
GET http://store:8080/{{id}}
`,
};

await t.test("an outage is no shorter than the application's start", options, async (t) => {
  const cwd = t.testdir(FILES);
  const line = "run splitsite/site-loss --guest ./compose.yml --workload ./requests.http";
  const { status, out, err } = await inProject(cwd, `${line} --rate 200`);
  t.equal(status, 0, "exit status", { out, err });
  const servedAt = (host: string): readonly number[] => {
    const log = readFileSync(join(cwd, `.faultline/runs/latest/${host}.guest.log`), "utf8");
    return (log.match(/(?<=served )\d+/g) ?? []).map(Number);
  };
  const loggedMs = Number(servedAt("b")[0]) - Number(servedAt("a").at(-1));
  const [recovery] = latestVerdict(cwd).recovery;
  const downtimeMs = Number(recovery?.measuredMs);
  t.ok(downtimeMs > START_MS, `a downtime of ${downtimeMs} ms`);
  // On a busy machine the clients are late, and the result states by how much.
  t.ok(Math.abs(downtimeMs - loggedMs) <= AGREEMENT_MS, `the log shows ${loggedMs} ms`);
});
