/**
 * Reading a user's compose file, before any container exists: which services and options are
 * refused, which services are linked, and which values are redacted as secrets.
 */

import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import t from "tap";
import { runProgram } from "../../../../chaos/cli/program.ts";
import { readStack } from "../../../../harness/docker/file/stack.ts";
import { parseClientUrl } from "../../../../harness/servers/protocols/client-url.ts";
import { topologyOf } from "../../../../harness/systems/stack/setup/topology.ts";
import { inShell } from "../../../chaos/cli/here.ts";
import { skipWithoutDocker as skip } from "../../../support/docker.ts";
import { inProject } from "../../../support/stacks.ts";

const PAIR = `services:
  app: { image: app, depends_on: [db], networks: [front, back], deploy: { replicas: 2 } }
  db: { image: db, networks: [back] }
  web: { image: web, networks: [front] }
  seed: { image: db, networks: [back], labels: { faultline.job: true } }
networks: { front: {}, back: {} }
`;
const RUN = "run any/kill-primary --system ./compose.yml";
const oneLine = (text: string): string => text.replace(/\s+/g, " ");

await t.test("services that could reach the machine are refused by name", { skip }, async (t) => {
  const dir = t.testdir({
    data: {},
    "compose.yml": `services:
  net: { image: x, network_mode: host }
  root: { image: x, privileged: true }
  disk: { image: x, devices: [/dev/null] }
  admin: { image: x, cap_add: [NET_ADMIN] }
  pids: { image: x, pid: host }
  proxy: { image: x, volumes: ["./engine.sock:/engine.sock:ro"] }
  hidden: { image: x, volumes: ["./s:/s"] }
  metrics: { image: x, volumes: ["/proc:/host:ro"] }
  typo: { image: x, labels: { faultline.outside: "yes" } }
  early: { image: x, pre_start: [{ command: id, privileged: true }] }
  late: { image: x, post_start: [{ command: id, privileged: "true" }] }
  last: { image: x, pre_stop: [{ command: id, privileged: true }] }
  built: { build: { context: ., privileged: true, entitlements: [security.insecure] } }
  paths: { image: x, security_opt: [systempaths=unconfined] }
  harmless-hook: { image: x, pre_start: [{ command: 'echo {"privileged":true}', privileged: false }] }
  harmless: { image: x, cap_add: [IPC_LOCK], volumes: ["./data:/data"], secrets: [key] }
secrets: { key: { file: ./s } }
`,
  });
  // The path of a socket has a low limit on its length.
  const cwd = process.cwd();
  process.chdir(dir);
  const server = createServer().listen("s");
  await once(server, "listening");
  process.chdir(cwd);
  t.teardown(() => void server.close());
  const { status, err } = await inProject(dir, RUN);
  t.equal(status, 4);
  for (const reason of [
    /net: network_mode: host puts it outside/,
    /root: privileged gives it access/,
    /disk: devices gives it/,
    /admin: cap_add: NET_ADMIN lets it undo the faults/,
    /pids: pid: host/,
    /early: a privileged pre_start hook gives it access/,
    /late: a privileged post_start hook/,
    /last: a privileged pre_stop hook/,
    /built: a privileged build/,
    /built: build\.entitlements/,
    /paths: security_opt: systempaths=unconfined/,
    /proxy: the mount of .*engine\.sock is a socket/,
    /hidden: the mount of .* is a socket/,
    /metrics: the mount of \/proc is part of this machine's system/,
    /key: its file .* is a socket/,
    /typo: write faultline\.primary, /,
  ])
    t.match(oneLine(err), reason);
  t.notMatch(err, "harmless");
});

await t.test("each mistake gets one clear message", { skip }, async (t) => {
  const dir = t.testdir({
    "compose.yml": PAIR,
    "invalid.yml": "services:\n  app: { image: x, port: 80 }\n",
    "bad-env.yml": "services:\n  app: { image: x, env_file: bad.env }\n",
    "bad.env": 'TOKEN="hunter2-unterminated\n',
    "disk.yaml": "steps: [{ atMs: 0, fault: break-disk, on: db, how: stall, forMs: 1s }]\n",
    "step.yaml": "name: step\nsteps: [{ atMs: 0, fault: kill-host, on: bd }]\n",
  });
  const http = "--workload http://web/";
  const cases: readonly (readonly [string, RegExp])[] = [
    ["run any/kill-primary --system ./none.yml", /none\.yml: there is no such file/],
    [
      "run any/kill-primary --system ./invalid.yml",
      /not a valid compose file.*'?port'? not allowed/,
    ],
    ["run any/kill-primary --system ./bad-env.yml", /not a valid compose file.*bad\.env/],
    [`${RUN} ${http} --option primary=bd`, /no service "bd": use app-1, app-2, db, web/],
    [`${RUN} ${http} --option primary=app`, /app has several containers/],
    [`${RUN} ${http}`, /no service is known to be the primary/],
    [`${RUN} ${http} --option primary=seed`, /seed is a job: use app-1/],
    [`${RUN} --workload http://localhost:8080/`, /no service publishes localhost:8080/],
    [`${RUN} --workload redis://bd`, /no service "bd"/],
    [`${RUN} --workload postgres://me:hunter2@db`, /client: must hold no password/],
    [`${RUN} --option primary=db`, /needs a client/],
    [`run step.yaml --system ./compose.yml ${http}`, /no process "bd": use app-1, app-2, db, web/],
    [`run disk.yaml --system ./compose.yml ${http}`, /break-disk, which needs a disk in each/],
    [`run --system ./compose.yml ${http} --columns quik`, /no column "quik".*Use quick/],
    [`run step.yaml --system ./compose.yml ${http} --columns cut`, /--columns is for the table/],
    [`run crash/db --system ./compose.yml ${http} --columns cut`, /no cell is left/],
    [`limits --system ./compose.yml ${http}`, /needs a service at site b/],
    [`limits --system ./compose.yml ${http} --site a=db --site b=db`, /db cannot be at two sites/],
    ["limits --system etcd --site b=a", /--site is for a compose file/],
  ];
  for (const [line, message] of cases) {
    const { status, err } = await inProject(dir, line);
    t.match({ status, err: oneLine(err) }, { status: 4, err: message }, line);
    t.notMatch(err, "hunter2");
  }
});

await t.test("without an engine the message says what to do", { skip }, async (t) => {
  const dir = t.testdir({ "compose.yml": PAIR });
  // The test's own folder is too long for the path of a socket.
  const env = { ...process.env, DOCKER_HOST: "unix:///nonexistent/none.sock" };
  const args = `${RUN} --workload redis://db`.split(" ");
  const ended = await inShell(dir, (shell) => runProgram(args, "0", { ...shell, env }));
  t.match(ended, {
    status: 3,
    out: /no Docker engine answers: [\s\S]*none\.sock[\s\S]*Start\s+Docker/,
  });
});

await t.test("nodes are linked where they share a network", { skip }, async (t) => {
  const stack = await readStack("compose.yml", t.testdir({ "compose.yml": PAIR }), process.env);
  const { hosts, links, sites } = topologyOf(stack, { options: { siteB: "app" } });
  t.same(hosts, ["db", "app-1", "app-2", "web"]);
  t.same(
    links.map(({ id }) => id.replace("/peer", "")),
    ["app-1>app-2", "app-1>db", "app-1>web", "app-2>db", "app-2>web"],
  );
  t.match(sites, { "app-1": "b", "app-2": "b", db: "a", "clients-a": "a", "clients-b": "b" });
});

await t.test("values that the compose file does not contain are secret", { skip }, async (t) => {
  const dir = t.testdir({
    "compose.yml": `services:
  app:
    image: x
    env_file: app.env
    command: [run, "--code=\${CODE}"]
    environment: { MODE: production, API_TOKEN: in-the-file }
    secrets: [key]
secrets: { key: { file: key.txt } }
`,
    "key.txt": "first-line\nsecond-line\n",
  });
  // As Windows editors write it.
  writeFileSync(
    join(dir, "app.env"),
    "\ufeffDSN=pg://me:p%40ss-word@db\r\nPRICE='a$b\"cd'\r\nDEBUG=1\r\n",
  );
  const { redact } = await readStack("compose.yml", dir, {
    ...process.env,
    CODE: "from-the-shell",
  });
  const secrets = [
    "p@ss-word",
    'a$b"cd',
    'a$b\\"cd',
    "from-the-shell",
    "in-the-file",
    "second-line",
  ];
  for (const secret of secrets) t.equal(redact(`<${secret}>`), "<[secret]>", secret);
  t.equal(redact("production 1"), "production 1");
});

await t.test("a secret is hidden whichever file Compose took it from", { skip }, async (t) => {
  const service = (name: string, word: string): string =>
    `services: { ${name}: { image: x, command: [run, "-x\${${word}}"] } }`;
  const dir = t.testdir({
    "compose.yml": `include:
  - near/compose.yml
  - { path: far.yml, env_file: far.env }
  - { path: "\${PART}.yml", env_file: "\${PART}.env" }
services:
  app: { image: x, command: [run, "\${API_TOKEN}", "\${JOINED}"], secrets: [key] }
  base: { extends: { file: base.yml, service: base } }
secrets: { key: { environment: MOUNTED } }
`,
    "one.env": `API_TOKEN=swordfish\nHALF=7f3a\nJOINED=\${HALF}-91c2\n`,
    "two.env": "MOUNTED: marlin\nPART=part\n",
    near: { "compose.yml": service("near", "NEAR_KEY"), ".env": "NEAR_KEY=herring" },
    "far.yml": service("far", "FAR_PASSWORD"),
    "far.env": "export FAR_PASSWORD='sardine'",
    "base.yml": service("base", "CODE"),
    "part.yml": `services: { part: { image: x, command: "run --code=\${CODE2}" } }`,
    "part.env": "CODE2=9d41-be07",
  });
  const { redact } = await readStack("compose.yml", dir, {
    ...process.env,
    COMPOSE_ENV_FILES: [join(dir, "one.env"), join(dir, "two.env")].join(),
    CODE: "55e1-0c9b",
  });
  for (const it of "swordfish 7f3a-91c2 marlin herring sardine 55e1-0c9b 9d41-be07".split(" "))
    t.equal(redact(`<${it}>`), "<[secret]>", it);
});

await t.test("ordinary values and parts of words stay beside secrets", { skip }, async (t) => {
  const dir = t.testdir({
    "compose.yml": `services:
  app: { image: "shop/api:\${TAG}", env_file: .env, command: "serve --port \${DB_PORT}" }
  db: { image: postgres:18, environment: { POSTGRES_PASSWORD: postgres } }
`,
    ".env": `DB_HOST=db-1.internal\nDB_PORT=5432\nDB_NAME=orders_dev\nDEBUG=false\nTAG=2.1-rc1
LOG=error\nUSE_AUTH=true\nAUTH_METHOD=trust\nTOKEN_TTL=3600\nKEYCLOAK_REALM=staff\nMAIL_PASSWORD=conn
DATABASE_URL=postgres://clerk:s3cr%2Ft@db:5432/orders_dev?sslmode=disable&sslpassword=walrus
HOOK_URL=https://hooks.example/services/T01/Zk81hQp0\nDSN=Server=db;Password=narwhal;Pooling=true`,
  });
  const { redact } = await readStack("compose.yml", dir, process.env);
  const plain = `error: app cannot connect to postgresql at db-1.internal:5432, orders_dev, tls=false
    shop/api:2.1-rc1 postgres:18 as postgres, trust true for 3600 s in staff`;
  t.equal(redact(plain), plain);
  for (const marked of [
    "postgres://clerk:<s3cr%2Ft>@db:5432/orders_dev?sslmode=disable&sslpassword=<walrus>",
    "postgres://postgres:<postgres>@db POSTGRES_PASSWORD=<postgres>",
    "POST /services/x/<Zk81hQp0> with <s3cr/t>, <narwhal> and -p<conn>",
  ])
    t.equal(redact(marked.replace(/[<>]/g, "")), marked.replace(/<.*?>/g, "[secret]"));
});

await t.test("passwords are found in DSNs and in parts of a value", { skip }, async (t) => {
  const marked = `SMTP_URI=smtp://me%x@example.org:<Ma1lPw77>@mail:25
DB_URL=app:<Hunter2x9>@tcp(db:3306)/shop
ORACLE_URL=jdbc:oracle:thin:scott/<Tiger99x>@db:1521/x
CONN_URL=Server=db;Password=<two words9>;Pooling=true
AUTH_HEADER=Bearer <eyJmadeUp.abc123>
NEO4J_AUTH=neo4j/<Gr4phPw77>
API_KEYS=<k1AbC99xx>,<k2DeF88yy>
TOKEN_LIFETIME=3600
BASE_IMAGE=redis:7.2-alpine@sha256:00`;
  const dir = t.testdir({
    "compose.yml": "services: { app: { image: x, env_file: app.env } }",
    "app.env": marked.replace(/[<>]/g, ""),
  });
  const { redact } = await readStack("compose.yml", dir, process.env);
  for (const [, secret = ""] of marked.matchAll(/<(.*?)>/g))
    t.equal(redact(`[${secret}]`), "[[secret]]", secret);
  t.equal(redact("Bearer 3600 7.2-alpine db:3306"), "Bearer 3600 7.2-alpine db:3306");
});

await t.test("a client's URL lists hosts with one default port", async (t) => {
  t.same(parseClientUrl("postgresql://me@db1,db2:6432/shop"), {
    scheme: "postgres",
    user: "me",
    hosts: [
      { host: "db1", port: 6_432 },
      { host: "db2", port: 6_432 },
    ],
    path: "shop",
  });
  for (const text of ["mongodb://db", "tcp://db", "etcd://db/x", "redis://db/x", "redis://db?x=1"])
    t.ok("problem" in parseClientUrl(text), text);
});
