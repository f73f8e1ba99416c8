/** `run` and `startCluster` with a protected service and the application around it. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { startCluster } from "../../../chaos/index.ts";
import { docker, skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook, edit, ProtectedStack } from "../../support/protected-stack.ts";
import { checksOf, inProject, latestVerdict, leftOf, projectIn } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(10 * options.timeout);
const RUN = "run level2/kill-active --guest ./compose.yml#db --workload ./requests.http";
const flat = (text: string): string => text.replaceAll(/\s+/g, " ");

await t.test("fsync=off loses writes, beside the user's own stack", { ...options }, async (t) => {
  const cwd = copyOfGuestbook(t, "requests.http");
  edit(cwd, "compose.yml", "    init: true\n", "    init: true\n    container_name: guestbook\n");
  edit(cwd, "compose.yml", "volumes:\n  data:", "volumes:\n  data: { name: guestbook-data }");
  writeFileSync(join(cwd, ".env"), "PORT=18080\nFSYNC=off\n");
  const own = new ProtectedStack(cwd);
  Object.assign(own.env, { COMPOSE_FILE: "compose.yml", PORT: "18080" });
  const state = async (): Promise<readonly string[]> => [
    await docker("inspect", "--format", "{{.Id}} {{.State.StartedAt}}", "guestbook"),
    await own.compose("exec -T db psql -U postgres -Atc", "TABLE entries"),
  ];
  try {
    await own.up();
    await own.compose(
      "exec -T db psql -U postgres -c",
      "INSERT INTO entries (name) VALUES ('Ada')",
    );
    const before = await state();
    const { status, out, err } = await inProject(cwd, `${RUN} --workload-option drainMs=3s`);
    t.equal(status, 1, "exit status", { out, err });
    t.ok(latestVerdict(cwd).lost.acknowledged > 0, "writes are lost", { out });
    t.match(flat(out), /volume data of db had no flush while [\d,]+ (lost )?writes were .* fsync/);
    t.same(await state(), before, "the user's stack and its data are untouched");
    t.same(await leftOf(projectIn(err)), []);
  } finally {
    await own.compose("down -v -t 0");
  }
});

await t.test("a stack that does not start gets its cause", { ...options }, async (t) => {
  const cwd = copyOfGuestbook(t);
  edit(cwd, "compose.yml", "    restart: on-failure\n", "");
  writeFileSync(join(cwd, "app.mjs"), 'throw "cannot log in with " + process.env.PGPASSWORD');
  const { status, out } = await inProject(cwd, RUN);
  t.equal(status, 3);
  t.match(flat(out), /app exited with status 1.*cannot log in with \[secret\]/);
});

const NOTES = {
  "compose.yml": `services:
  web:
    image: node:24-slim
    command: [node, /notes.cjs]
    ports: ["3000:80"]
    volumes: ["notes:/data", "./notes.cjs:/notes.cjs:ro"]
volumes: { notes: }`,
  "notes.cjs": `const fs = require("node:fs");
require("node:http").createServer(({ method, url }, reply) => {
  if (method === "PUT") fs.writeFileSync("/data" + url, url, { flush: true });
  if (fs.existsSync("/data" + url)) reply.end(url);
  else reply.writeHead(404).end();
}).listen(80);`,
  "requests.http":
    "### write\nPUT http://localhost:3000/{{id}}\n\n### read\nGET http://web/{{id}}\n",
};

await t.test("the protected service may be the web application", { ...options }, async (t) => {
  const cwd = t.testdir(NOTES);
  const { status, out, err } = await inProject(cwd, RUN.replace("#db", "#web"));
  t.equal(status, 0, "exit status", { out, err });
  t.match(checksOf(latestVerdict(cwd))["durability"], /^pass/);
});

await t.test(
  "a member that gives up after the failover fails the run",
  { ...options },
  async (t) => {
    const cwd = t.testdir(NOTES);
    const mailer = "{ image: node:24-slim, command: [sh, -c, 'mkdir /lock || exit 0; sleep inf'] }";
    const assets = "{ image: node:24-slim, command: [mkdir, /assets] }";
    edit(cwd, "compose.yml", "services:", `services:\n  mailer: ${mailer}\n  assets: ${assets}`);
    const { status, out, err } = await inProject(cwd, RUN.replace("#db", ""));
    t.equal(status, 1, "exit status", { out, err });
    t.match(
      checksOf(latestVerdict(cwd))["members"],
      /^fail: On host ., mailer exited with status 0\. No/,
    );
  },
);

await t.test("a member that does not start gets its cause", { ...options }, async (t) => {
  const cwd = copyOfGuestbook(t);
  edit(cwd, "compose.yml", "    restart: on-failure\n", "");
  writeFileSync(join(cwd, "app.mjs"), 'throw new Error("cannot use " + process.env.PGPASSWORD)');
  const { status, out } = await inProject(cwd, RUN.replace("#db", ""));
  t.equal(status, 3);
  t.match(flat(out), /Error: cannot use \[secret\].*app exited with status 1/);
});

await t.test("a service that exits in the outage is named", { ...options }, async (t) => {
  const cwd = copyOfGuestbook(t);
  edit(cwd, "compose.yml", "    restart: on-failure\n", "");
  edit(
    cwd,
    "app.mjs",
    "[503, { error: message }]",
    "process.exit(console.error('Error:', message) ?? 7)",
  );
  const cluster = await startCluster({
    guest: join(cwd, "compose.yml#db"),
    workload: join(cwd, "requests.http"),
    load: { rate: 10, options: { drainMs: 1_000 } },
    out: join(cwd, "out"),
  });
  t.teardown(() => cluster.close());
  await t.rejects(cluster.load("http://app:8080/"), /cannot be sent to containers/);
  await cluster.load();
  await cluster.inject({ fault: "kill-host", on: "active" });
  const result = await cluster.finish("served");
  t.equal(result.verdict, "fail");
  t.match(checksOf(result)["processes"], "fail: unexpected exit: app ended with status 7");
  t.match(result.system?.crashes, [{ service: "app", lines: [/Error: /] }]);
});
