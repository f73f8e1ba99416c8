/** Runs of small stacks at Level 3, where no member restarts. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { allText, checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

const options = { skip, timeout: 900_000 };
t.setTimeout(4 * options.timeout);

const RUN = "run level3/kill-active --guest ./compose.yml --workload ./requests.http";
const DISCARDED = "did not start again after the native set-up";
const shell = (script: string): string[] => ["busybox", "sh", "-ec", script];

const SERVER = `const fs = require("node:fs");
require("node:http").createServer(({ method, url }, reply) => {
  if (method === "PUT") fs.writeFileSync("/data" + url, url, { flush: true });
  if (fs.existsSync("/data" + url)) reply.end(url);
  else reply.writeHead(404).end();
}).listen(80);`;

function projectOf(t: Test, others: Record<string, object>): string {
  const volumes = ["data:/data", "./server.cjs:/server.cjs:ro"];
  const web = { command: ["node", "/server.cjs"], expose: [80] };
  const common = { image: "node:24-slim", init: true, restart: "always", volumes };
  const services = Object.entries({ web, ...others }).map(
    ([name, service]) => [name, { ...common, ...service }] as const,
  );
  return t.testdir({
    "compose.yml": JSON.stringify({
      services: Object.fromEntries(services),
      volumes: { data: {} },
    }),
    "server.cjs": SERVER,
    "requests.http": "### write\nPUT http://web/{{id}}\n\n### read\nGET http://web/{{id}}\n",
  });
}

/** A key is kept on the disk or in memory, and the server logs where it made each. */
const KEYS = `const fs = require("node:fs");
const held = new Set();
require("node:http").createServer(({ method, url, headers }, reply) => {
  const [, kind, id] = url.split("/");
  if (method === "POST") {
    console.log("made " + kind + (fs.readFileSync("/proc/cmdline").includes("nr_uarts=1") ? " in the VM" : " natively"));
    const key = require("node:crypto").randomUUID();
    if (kind === "stored") fs.writeFileSync("/data/" + key, "");
    else held.add(key);
    return reply.end(JSON.stringify({ id: key }));
  }
  if (!held.has(headers.key) && !fs.existsSync("/data/" + headers.key)) return reply.writeHead(404).end();
  if (method === "PUT") fs.writeFileSync("/data/" + id, id, { flush: true });
  reply.writeHead(fs.existsSync("/data/" + id) ? 200 : 404).end(fs.existsSync("/data/" + id) ? id : "");
}).listen(80);`;

for (const [kind, expected] of Object.entries({
  stored: ["made stored natively"],
  held: ["made held in the VM"],
})) {
  await t.test(`a setup whose result is ${kind} counts once`, options, async (t) => {
    const cwd = projectOf(t, {});
    const withKey = "http://web/notes/{{id}}\nKey: {{setup.response.body.$.id}}\n";
    const requests = `### setup\nPOST http://web/${kind}\n\n### write\nPUT ${withKey}\n### read\nGET ${withKey}`;
    writeFileSync(join(cwd, "server.cjs"), KEYS);
    writeFileSync(join(cwd, "requests.http"), requests);
    const { status, out, err } = await inProject(cwd, RUN);
    t.equal(status, 0, "exit status", { out, err });
    const made = allText(join(cwd, ".faultline")).match(/made \w+ (natively|in the VM)/g);
    t.same(new Set(made), new Set(expected));
    t.match(err, "testing the requests natively");
    t.equal(err.includes("starting again"), kind === "held");
  });
}

const WORK = ": >/data/lock; : >/run/working; exec sleep inf";
const WORKERS = {
  exits: { command: shell(`[ ! -e /data/lock ] || exit 1; ${WORK}`), tmpfs: ["/run"] },
  waits: {
    command: shell(`[ ! -e /data/lock ] || sleep inf; ${WORK}`),
    tmpfs: ["/run"],
    healthcheck: { test: "test -e /run/working", interval: "1s", retries: 30 },
  },
};

for (const [how, worker] of Object.entries(WORKERS)) {
  await t.test(`a worker that ${how} on its own lock file is set up again`, options, async (t) => {
    const cwd = projectOf(t, { worker });
    const { status, out, err } = await inProject(cwd, RUN);
    t.equal(status, 0, "exit status", { out, err });
    t.match(checksOf(latestVerdict(cwd))["members"], /^pass.*all 2 members are up/);
    t.match(allText(join(cwd, ".faultline")), DISCARDED);
  });
}
