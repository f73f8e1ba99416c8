/** The request file and the workflow of `init --guest`. */
import { execFileSync } from "node:child_process";
import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import t from "tap";
import * as v from "valibot";
import { parse } from "yaml";
import { writeGuestStarter } from "../../../chaos/cli/start/init/guest-starter.ts";
import { renderInit } from "../../../chaos/cli/start/init/output.ts";
import { projectAt } from "../../../chaos/cli/start/init/project.ts";
import { writeStarter } from "../../../chaos/cli/start/init/starter.ts";
import {
  guestWorkflow,
  pairWorkflow,
  stackWorkflow,
} from "../../../chaos/cli/start/init/workflows.ts";
import { configSchema } from "../../../harness/docker/file/deployment.ts";
import { isApplication, kindOf } from "../../../harness/docker/file/kinds.ts";
import { nodesOf } from "../../../harness/docker/file/stack.ts";
import { countedOf } from "../../../harness/servers/external/entrances/starters.ts";
import { parseRequestFile } from "../../../harness/workload/requests/syntax/file.ts";
import type { Screen } from "../../../reports/support/screen.ts";
import { guestOf } from "../../support/compose-guest.ts";
import { scriptsOf } from "../../support/workflow.ts";

const DATABASE = { db: { image: "postgres:18" } };
const STACK = {
  ...DATABASE,
  app: { build: { context: "." }, ports: [{ target: 8080 }], environment: { PGHOST: "db" } },
};
const WORKFLOW = ".github/workflows/faultline-failover.yml";

function init(cwd: string, services: object, file = "compose.yml", choices = {}) {
  appendFileSync(join(cwd, file), "");
  const service = guestOf({ ...services }, { listed: ["db"], folder: dirname(join(cwd, file)) });
  return writeGuestStarter({ service, ...choices }, { cwd, env: {} });
}

function runStepIn(cwd: string, name = "faultline-failover.yml") {
  return scriptsOf(cwd, name, "failover").find(({ run }) => run.startsWith("exec faultline run"));
}

await t.test("a stack gets a starter, and a workflow that compares two faults", async (t) => {
  const cwd = t.testdir({ ".git": {} });
  const { files, steps, details } = await init(cwd, STACK);
  t.same(files, [
    { path: "requests.http", state: "created" },
    { path: WORKFLOW, state: "created" },
  ]);
  t.match(readFileSync(join(cwd, "requests.http"), "utf8"), "POST http://app:8080/");
  t.match([...steps, ...details].join("\n"), /replace each \{\{FILL_IN.*again with --workload/s);
  t.match(
    runStepIn(cwd)?.run,
    /^exec faultline run level2\/kill-active any\/isolate-primary --failovers 20 --guest '?\.\/compose\.yml#db'? --workload \.\/requests\.http .*--baseline results\/base/,
  );
  t.notMatch(readFileSync(join(cwd, WORKFLOW), "utf8"), "sudo");
});

await t.test("each known store gets a COUNT, so only the write is left to fill in", async (t) => {
  const cwd = t.testdir({ ".git": {} });
  const others = {
    docs: { image: "mongo:8" },
    blog: { image: "mariadb:11" },
    cache: { image: "redis:7" },
    viewer: { image: "mongo-express" },
    seed: { image: "postgres:18", command: ["psql", "-f", "seed.sql"] },
  };
  const { steps } = await init(cwd, { ...STACK, ...others });
  t.match(steps.join(), /: a request that stores data\.$/);
  const text = readFileSync(join(cwd, "requests.http"), "utf8");
  const filled = text.replace(/\{\{FILL_IN_(WRITE_PATH|FIELD)\}\}/g, "orders");
  const { reads, notes } = parseRequestFile(filled, "/requests.http", {});
  const counts = reads.map(({ name, command }) => `${name} ${command?.kind} ${command?.service}`);
  t.same(counts.sort(), ["read-blog count blog", "read-db count db", "read-docs count docs"]);
  t.same(notes, []);
});

function countedIn(services: Record<string, object>): readonly string[] {
  return countedOf(nodesOf(v.parse(configSchema, { name: "shop", services })));
}

await t.test("images that are built on a known store get a COUNT", async (t) => {
  const images: readonly string[] = [
    ...["tensorchord/pgvecto-rs:pg16", "pgautoupgrade/pgautoupgrade", "paradedb/paradedb"],
    ...["bitnami/postgresql-repmgr", "citusdata/citus", "percona/percona-server-mongodb:8.0"],
  ];
  for (const image of images) t.same(countedIn({ main: { image } }), ["main"], image);
  const services = { meta: { image: "supabase/postgres-meta" } };
  t.same(nodesOf(v.parse(configSchema, { name: "shop", services })).map(kindOf), ["viewer"]);
});

await t.test("a set of replicas gets one COUNT, and unrelated stores one each", async (t) => {
  const postgres = { image: "postgres:18" };
  const member = (set: string) => ({ image: "mongo:8", command: ["mongod", "--replSet", set] });
  const copy = ["sh", "-c", "pg_basebackup -h main -D $PGDATA -R && exec postgres"];
  const mongo = { arbiter: member("rs0"), one: member("rs0"), two: member("rs0") };
  t.same(countedIn({ copy: { ...postgres, command: copy }, main: postgres, ...mongo }).toSorted(), [
    "main",
    "one",
  ]);
  const replica = { image: "mariadb:11", environment: { MARIADB_MASTER_HOST: "source" } };
  t.same(countedIn({ replica, source: { image: "mariadb:11" } }), ["source"]);
  t.same(countedIn({ one: member("rs0"), two: member("rs1") }), ["one", "two"]);
  t.same(countedIn({ db1: postgres, db2: postgres }), ["db1", "db2"]);
  const logical = ["postgres", "-c", "max_replication_slots=4"];
  const other = { ...postgres, command: logical, environment: { POSTGRES_USER: "postgres" } };
  t.same(countedIn({ other, postgres }), ["other", "postgres"], "a user's name is no host");
});

await t.test("init says what a kept request file lacks", async (t) => {
  const cwd = t.testdir({ ".git": {} });
  const stepsFor = async (text: string): Promise<string> => {
    writeFileSync(join(cwd, "requests.http"), text);
    return (await init(cwd, STACK)).steps.join();
  };
  const write = "# @name write\nPOST http://app:8080/orders/{{id}}\n";
  t.match(
    await stepsFor("GET http://app:8080/a\n\n###\nGET http://app:8080/b\n"),
    /would refuse the kept requests\.http: .*"# @name write".*"### read-db" .*"COUNT db"/,
  );
  t.match(await stepsFor(write), /has no read.*"COUNT db"/);
  t.match(await stepsFor(write.replace("orders", "{{path}}")), /http:2: .*path.* is not defined/);
  t.match(await stepsFor(write.replace("orders", "{{FILL_IN_PATH}}")), /replace each/);
  t.equal(await stepsFor(`${write}\n### read-db\nCOUNT db\n`), "");
});

await t.test("a step is shown, however many notes precede it", async (t) => {
  const notes = Array.from({ length: 30 }, (_, index) => `note ${index}`);
  const output = { files: [], notes, steps: ["fill it in"], commands: [] };
  const shown: string = renderInit(output, { width: 80 } as Screen, false);
  t.match(shown, /- fill it in\n- For \d+ more warnings/);
  t.ok(shown.trimEnd().split("\n").length <= 20);
});

await t.test("a given request file is named from the compose file's folder", async (t) => {
  const cwd = t.testdir({ ".git": {}, deploy: {}, "my api.http": "" });
  const choices = { workload: "./my api.http", flags: ["--site", "b=app"] };
  const { files, commands } = await init(cwd, STACK, "deploy/compose.yml", choices);
  t.same(files, [{ path: ".github/workflows/faultline-failover-deploy.yml", state: "created" }]);
  t.match(commands, [/deploy\/compose\.yml#db'? --workload '\.\/my api\.http' --site b=app$/]);
  t.match(runStepIn(cwd, "faultline-failover-deploy.yml"), {
    "working-directory": "deploy",
    run: "--workload '../my api.http' --site b=app --out ../results/failover",
  });
});

await t.test("the user's files are kept, and a workflow with other flags is named", async (t) => {
  const cwd = t.testdir({ ".git": {}, "requests.http": "mine" });
  await init(cwd, STACK);
  const before = readFileSync(join(cwd, WORKFLOW), "utf8");
  const again = await init(cwd, STACK);
  t.match(again.files, [{ state: "kept" }, { state: "kept" }]);
  t.notMatch([...again.notes, ...again.advice].join(), /FILL_IN|delete/i);
  const other = await init(cwd, STACK, "compose.yml", { workload: "http://app:8080/" });
  t.match(other.notes.join(), /may not run with .* http:\/\/app:8080\/.*delete it/);
  t.equal(readFileSync(join(cwd, "requests.http"), "utf8"), "mine");
  t.equal(readFileSync(join(cwd, WORKFLOW), "utf8"), before);
});

await t.test("a kept workflow whose run misses the runner's signal is named", async (t) => {
  const cwd = t.testdir({ ".git": {} });
  await init(cwd, STACK);
  t.notMatch((await init(cwd, STACK)).notes.join(), "after a timeout");
  const path = join(cwd, WORKFLOW);
  writeFileSync(path, readFileSync(path, "utf8").replace("exec faultline", "faultline"));
  t.match((await init(cwd, STACK)).notes.join(), "uploads its report after a timeout");
});

await t.test("a note that does not fit hides no later one", async (t) => {
  const output = { files: [], notes: ["first", "long ".repeat(400), "last"], commands: [] };
  const screen = { width: 80 } as Screen;
  t.match(renderInit(output, screen, false), "- first\n- last\n- For 1 more warning,");
  t.match(renderInit(output, screen, true), /first.*long.*last\s*$/s);
});

await t.test("a prebuilt image is the application if it has data, or is alone", async (t) => {
  const counts = (services: Record<string, object>) =>
    isApplication("shop", nodesOf(v.parse(configSchema, { name: "shop", services })));
  const shop = { image: "shop" };
  const other = { image: "other" };
  const volume = { type: "volume", source: "data", target: "/data" };
  t.ok(counts({ ...DATABASE, shop, migrate: other }));
  t.ok(counts({ shop: { ...shop, volumes: [volume] }, other }));
  t.notOk(counts({ shop: { ...shop, volumes: [{ ...volume, read_only: true }] }, other }));
  t.notOk(counts({ ...DATABASE, shop, other }));
});

await t.test("a database without an application runs under its own client", async (t) => {
  const cwd = t.testdir({ ".git": {} });
  const { files, notes } = await init(cwd, DATABASE);
  t.same(files, [{ path: WORKFLOW, state: "created" }]);
  t.match(notes.join(), "the workflow sends no requests");
  t.notMatch(runStepIn(cwd)?.run, "--workload");
});

await t.test("a project that no workflow can describe gets a note", async (t) => {
  const cwd = t.testdir({ ".git": {}, "package.json": "{" });
  t.match((await init(cwd, STACK)).notes.join(), /No workflow was written: .*not valid JSON/);
  t.notOk(existsSync(join(cwd, ".github")));
});

const INSTALLED = {
  "package.json": '{ "dependencies": { "faultline": "file:faultline-1.tgz" } }',
  "package-lock.json": "{}",
  "faultline-1.tgz": "",
};

for (const [folder, files] of [
  [".ci/faultline", { "package.json": "{}", "yarn.lock": "", ".ci": { faultline: INSTALLED } }],
  [".", INSTALLED],
] as const) {
  await t.test(`the workflows install Faultline where it is: ${folder}`, async (t) => {
    const cwd = t.testdir({ ".git": {}, ...files });
    const install = {
      "working-directory": folder,
      run: 'npm ci\necho "$PWD/node_modules/.bin" >> "$GITHUB_PATH"\n',
    };
    t.notMatch((await init(cwd, STACK)).notes.join(), "needs Faultline");
    t.same(scriptsOf(cwd, "faultline-failover.yml", "failover")[0], install);
    t.equal(runStepIn(cwd)?.["working-directory"], ".");
    writeStarter(cwd);
    t.same(scriptsOf(cwd, "chaos.yml", "smoke")[0], install);
    t.ok(existsSync(join(cwd, folder, "suites/failover.test.mjs")), "a suite can import it");
  });
}

await t.test("each needed file that Git ignores is named, until it is tracked", async (t) => {
  const cwd = t.testdir({
    ".ci": { faultline: INSTALLED },
    ".gitignore": "*.tgz\n*.env\nkey\ndata\n",
    "compose.yml":
      "services: { db: { env_file: [db.env], volumes: [./data:/data] } }\nsecrets: { key: { file: key } }",
    ...{ ".env": "", "db.env": "", "unused.env": "", key: "", data: {} },
  });
  execFileSync("git", ["init", "--quiet"], { cwd });
  const notes = (await init(cwd, STACK)).notes.join();
  t.match(notes, "needs: .ci/faultline/faultline-1.tgz. Add");
  t.match(notes, "needs: .env, key, db.env. Let");
  execFileSync("git", ["add", "--force", "."], { cwd });
  t.notMatch((await init(cwd, STACK)).notes.join(), "Git ignores");
});

await t.test("so are an ignored Dockerfile, and the body of a request", async (t) => {
  const cwd = t.testdir({
    ".gitignore": "Dockerfile*\n*.json\n",
    "compose.yml":
      "services: { db: {}, app: { build: app }, job: { build: { dockerfile: Dockerfile.job } } }",
    "requests.http": "POST http://app/{{FILL_IN}}\r\n\r\n<@ ./entry.json\r\n",
    app: { Dockerfile: "" },
    ...{ Dockerfile: "", "Dockerfile.job": "", "entry.json": "", "unused.json": "" },
  });
  execFileSync("git", ["init", "--quiet"], { cwd });
  const { notes } = await init(cwd, STACK);
  t.match(notes.join(), "needs: app/Dockerfile, Dockerfile.job, entry.json. Add");
});

for (const [port, request] of [
  [{ target: 8000, published: "8001" }, /^POST http:\/\/localhost:8001\/.*\nContent-Type/m],
  [{ target: 8000 }, /^POST http:\/\/app:8000\/.*\nHost: localhost$/m],
] as const) {
  await t.test("the requests name localhost, which Django and Rails accept", async (t) => {
    const cwd = t.testdir({ ".git": {} });
    await init(cwd, { ...STACK, app: { ...STACK.app, ports: [port] } });
    t.match(readFileSync(join(cwd, "requests.http"), "utf8"), request);
  });
}

await t.test("a port that shows HTTP is guessed before one that is only open", async (t) => {
  const cwd = t.testdir({ ".git": {} });
  const needs = (name: string) => ({ depends_on: { [name]: {} } });
  const video = { image: "node", ports: [{ target: 7_935 }], ...needs("db") };
  const webserver = {
    image: "debian",
    ports: [{ target: 443 }, { target: 80 }],
    ...needs("video"),
  };
  await init(cwd, { ...DATABASE, video, webserver });
  t.match(readFileSync(join(cwd, "requests.http"), "utf8"), "POST http://webserver:80/");
});

await t.test("each run gets the runner's signal, and ends before its job", async (t) => {
  const project = projectAt(t.testdir({ ".git": {} }));
  const all = [
    pairWorkflow(project),
    guestWorkflow(project, []),
    stackWorkflow(project, [], "own"),
  ];
  type Step = { run?: string; uses?: string; if?: string; "timeout-minutes"?: number };
  type Jobs = Record<string, { "timeout-minutes": number; steps: Step[] }>;
  const jobs = all
    .flatMap((workflow) => Object.values(workflow))
    .flatMap((text) => Object.values((parse(text) as { jobs: Jobs }).jobs));
  t.equal(jobs.length, 4);
  for (const { steps, "timeout-minutes": ofJob } of jobs) {
    const runs = steps.filter(({ run = "" }) => /faultline (run|suite)/.test(run));
    for (const { run } of runs) t.match(run, /exec (faultline|sudo .* timeout .*faultline)/);
    const minutes = runs.reduce((sum, step) => sum + Number(step["timeout-minutes"]), 0);
    t.ok(minutes > 0 && minutes < ofJob, `${minutes} of ${ofJob} minutes`);
    t.match(steps.at(-1), { uses: /upload-artifact/, if: "always()" });
  }
});

await t.test("a drafted folder is run whole, with its private file from a secret", async (t) => {
  const name = "requests/http-client.private.env.json";
  const cwd = t.testdir({ ".git": {}, requests: { "http-client.private.env.json": "{}" } });
  const choices = { workload: "./session.har", drafted: join(cwd, "requests") };
  const { files, steps } = await init(cwd, STACK, "compose.yml", choices);
  t.same(files, [{ path: WORKFLOW, state: "created" }]);
  t.match(steps.join(), /Do not commit \.\/session\.har.*FAULTLINE_PRIVATE_ENV/);
  t.match(runStepIn(cwd)?.run, "--workload ./requests --out");
  t.match(readFileSync(join(cwd, WORKFLOW), "utf8"), /PRIVATE: .*secrets.FAULTLINE_PRIVATE_ENV/);
  const scripts = scriptsOf(cwd, "faultline-failover.yml", "failover");
  const { run = "" } = scripts.find((step) => step.run.includes(name)) ?? {};
  const runWith = (PRIVATE: string) =>
    execFileSync("bash", ["-ec", run], { cwd, env: { ...process.env, PRIVATE } });
  const secret = String.raw`{"local": {"password": "%s \" $(id) 'x'"}}`;
  runWith(secret);
  t.throws(() => runWith(""), "a missing secret fails the job");
  t.equal(readFileSync(join(cwd, name), "utf8"), `${secret}\n`);
});
