/** A stack passes only if all of it is back, after faults that meet a machine that has been up. */
import t, { type Test } from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(2 * options.timeout);
const RUN = "run level2/kill-active --guest ./compose.yml --workload ./requests.http";

/** Answers 503 for a second, then runs `whenLoaded`, and serves. */
const webWith = (whenLoaded: string): string => `const fs = require("node:fs");
let isLoaded = false;
setTimeout(() => { ${whenLoaded}; isLoaded = true; }, 1000);
require("node:http").createServer(({ method, url }, reply) => {
  if (!isLoaded) return reply.writeHead(503).end();
  if (method === "PUT") fs.writeFileSync("/data" + url, url, { flush: true });
  if (fs.existsSync("/data" + url)) reply.end(url);
  else reply.writeHead(404).end();
}).listen(80);`;

function projectWith(t: Test, web: string, more = ""): string {
  return t.testdir({
    "compose.yml": `services:
  web:
    image: node:24-slim
    command: [node, /web.cjs]
    restart: always
    expose: [80]
    volumes: ["notes:/data", "./web.cjs:/web.cjs:ro"]
${more}
volumes: { notes: }`,
    "web.cjs": web,
    "requests.http": "### write\nPUT http://web/{{id}}\n\n### read\nGET http://web/{{id}}\n",
  });
}

await t.test("a worker that keeps crashing fails, and is quoted", { ...options }, async (t) => {
  const serviceOf = (script: string): string =>
    `{ image: node:24-slim, restart: always, command: [sh, -c, '${script}'] }`;
  const cwd = projectWith(
    t,
    webWith(""),
    [
      `  worker: ${serviceOf("mkdir /lock || { sleep 2; exit 3; }; sleep inf")}`,
      `  tidy: ${serviceOf("mkdir /lock || { rm -r /lock; exit 1; }; sleep inf")}`,
    ].join("\n"),
  );
  const { status, out, err } = await inProject(cwd, `${RUN} --deadline 15s`);
  t.equal(status, 1, "exit status", { out, err });
  const { members = "" } = checksOf(latestVerdict(cwd));
  t.match(members, /^fail: On host ., worker kept restarting.*status 3.*File exists/);
  t.notMatch(members, "tidy", "one exit is fine");
});

await t.test(
  "what each restart writes is safe before the next fault",
  { ...options },
  async (t) => {
    // Each boot adds a file without fsync, and refuses to serve if an earlier one is empty.
    const cwd = projectWith(
      t,
      webWith(`fs.mkdirSync("/data/keys", { recursive: true });
      const keys = fs.readdirSync("/data/keys");
      if (keys.some((key) => fs.statSync("/data/keys/" + key).size === 0)) process.exit(1);
      fs.writeFileSync("/data/keys/" + keys.length, "key")`),
    );
    const { status, out, err } = await inProject(cwd, `${RUN} --failovers 2`);
    t.equal(status, 0, "exit status", { out, err });
    t.notMatch(out, "lost or emptied");
  },
);
