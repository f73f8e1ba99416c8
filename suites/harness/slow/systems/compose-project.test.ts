/** `init --guest` takes a project as Compose does. It needs Compose, but a script stands in for the engine. */
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import t from "tap";
import { findComposeProgram, readConfig } from "../../../../harness/docker/file/config.ts";
import { builderOf } from "../../../../harness/docker/file/image-names.ts";
import { readModel } from "../../../../harness/docker/file/model.ts";
import { skipWithoutDocker as skip } from "../../../support/docker.ts";
import { useFakeEngine } from "../../../support/fake-engine.ts";
import { inProject } from "../../../support/stacks.ts";

const options = { skip, timeout: 300_000 };
t.setTimeout(2 * options.timeout);
const root = t.testdir();
if (skip === false) await useFakeEngine(join(root, "bin"));

const DB = "db: { image: postgres:18, environment: { POSTGRES_PASSWORD: Zq-main-7 } }";
const APP = "image: shop, ports: [8080:8080]";
/** Git must accept it, or it would apply this project's .gitignore to the files. */
const REPOSITORY = {
  ".git/HEAD": "ref: refs/heads/main\n",
  ".git/objects/.keep": "",
  ".git/refs/.keep": "",
};
let count = 0;

function project(files: Readonly<Record<string, string>>): string {
  count += 1;
  const folder = join(root, `project-${count}`);
  for (const [path, text] of Object.entries({ ...REPOSITORY, ...files })) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  return folder;
}

function modelOf(cwd: string, file = "compose.yml", env = {}) {
  return readModel({ files: [join(cwd, file)], envFile: [], cwd }, { ...process.env, ...env });
}

/** Runs `init`, and reads the files of its `export` as `docker compose up` would. */
async function init(cwd: string, flags = "--guest ./compose.yml", variables = {}) {
  const { out, err } = await inProject(cwd, `init ${flags}`);
  const [list] = /(?<=COMPOSE_FILE=)\S+/.exec(out) ?? [];
  if (list === undefined) throw new Error(err);
  const files = list.split(":").map((file) => join(cwd, file));
  const compose = await findComposeProgram(process.env);
  const env = { ...process.env, ...variables };
  const { services } = await readConfig(compose, files, { env, redact: String });
  const generated = readFileSync(join(cwd, "faultline.yml"), "utf8");
  const workflow = readFileSync(join(cwd, ".github/workflows/faultline-failover.yml"), "utf8");
  const lines = out.trimEnd().split("\n").length;
  return { out: out.replaceAll(/\s+/g, " "), lines, services, generated, workflow };
}

await t.test("COMPOSE_FILE chooses the files, if it has the named one", options, async (t) => {
  const cwd = project({
    ".env": "export COMPOSE_PATH_SEPARATOR=;\r\nCOMPOSE_FILE='compose.yml;db.yml;faultline.yml'",
    "compose.yml": `services: { app: { ${APP} } }`,
    "compose.override.yml": "services: { ignored: { image: x } }",
    "db.yml": `services: { ${DB} }`,
    "other.yml": "services: { other: { image: x } }",
  });
  const servicesOf = async (file: string, env = {}): Promise<string> =>
    Object.keys((await modelOf(cwd, file, env)).config.services).join();
  t.equal(await servicesOf("compose.yml"), "app,db");
  t.equal(await servicesOf("other.yml"), "other");
  t.equal(await servicesOf("compose.yml", { COMPOSE_FILE: "compose.yml;other.yml" }), "app,other");
  writeFileSync(join(cwd, ".env"), "COMPOSE_FILE=compose.yml:db.yml");
  for (const guest of ["./compose.yml", "./compose.yml,./db.yml"]) {
    const { out, workflow } = await init(cwd, `--guest ${guest}`);
    t.match(out, /app, db will run.*COMPOSE_FILE=compose.yml:db.yml:faultline.yml/, guest);
    t.match(workflow, "--guest ./compose.yml,./db.yml --workload ./requests.http");
  }
});

await t.test("what the workflow would lack is named", options, async (t) => {
  const cwd = project({
    ".env":
      "COMPOSE_FILE=own/compose.yml:own/compose.yml.local:own/faultline.yml:times.yml\nCOMPOSE_PROFILES=a",
    "own/compose.yml": `services: { ${DB} }`,
    "own/compose.yml.local": "services: { cache: { image: x, profiles: [a] } }",
    "times.yml": "services: { controller: { environment: { A: a } } }",
  });
  for (const guest of ["./own/compose.yml", "./own/compose.yml,./own/compose.yml.local"]) {
    const { out } = await inProject(cwd, `init --guest ${guest} --verbose`);
    t.match(
      out.replaceAll(/\s+/g, " "),
      /cache, db will run.*follow faultline.yml: times.yml.*another stack.*there db from.*faultline.yml:times.yml/,
    );
  }
});

await t.test("only active services count, and an optional one may be off", options, async (t) => {
  const cwd = project({
    ".env": "COMPOSE_PROFILES=web",
    "compose.yml": `services:
  ${DB}
  app: { ${APP}, profiles: [web], depends_on: { seed: { condition: service_started, required: false } } }
  seed: { image: shop, profiles: [demo], env_file: absent.env, depends_on: [db] }`,
  });
  const { out, services } = await init(cwd, "--guest ./compose.yml --without seed --verbose");
  t.match(out, /app, db will run.*profiles are off: seed.*localhost:8080/);
  t.notOk(services["host-a"]?.depends_on["seed"]);
  writeFileSync(join(cwd, ".env"), "");
  t.match((await init(cwd, "--guest ./compose.yml#db,app")).out, "db, app will run");
});

await t.test(
  "a member gets what all files give it, and no secret is copied",
  options,
  async (t) => {
    const cwd = project({
      ".env": "STORES=stores\nWORD=Zq-dot-7",
      "compose.yml": `include: ["\${STORES}/compose.yml"]
services:
  db: { shm_size: 256mb }
  app: { ${APP}, environment: { A: a, B: b }, entrypoint: "/app/start --password '$WORD'" }
  worker: { image: shop, environment: { A: a }, command: work, ports: [81] }`,
      "stores/compose.yml": `services: { db: { extends: base }, base: { image: postgres:18, env_file: base.env } }
---
services: { late: { image: x } }`,
      "stores/base.env": "POSTGRES_PASSWORD=Zq-main-7",
      "more/local.yml": `services:
  db: { environment: { API_TOKEN: Zq-local-7 }, env_file: db.env }
  app: { environment: { A: !reset null } }
  worker: { environment: !override { C: c }, healthcheck: { test: [CMD, ping, -a, Zq-plain] } }`,
      "db.env": "KEY=Zq-file-7",
    });
    const { services, generated } = await init(cwd, "--guest ./compose.yml,./more/local.yml");
    const handed = (name: string) => services[`faultline-member-${name}`];
    const all = { POSTGRES_PASSWORD: "Zq-main-7", API_TOKEN: "Zq-local-7", KEY: "Zq-file-7" };
    t.strictSame(handed("db")?.environment, all);
    t.strictSame(handed("app")?.environment, { B: "b" });
    t.strictSame(
      [handed("worker")?.environment, handed("worker")?.command],
      [{ C: "c" }, ["work"]],
    );
    t.notMatch(generated, "Zq-");
  },
);

await t.test("a variable that only an included file sees is named", options, async (t) => {
  const cwd = project({
    "compose.yml": "include: [db/compose.yml]",
    "db/compose.yml": "services: { db: { image: postgres:18, environment: { KEY: $OWN } } }",
    "db/.env": "OWN=Zq-inner-7",
  });
  await t.rejects(init(cwd), /db would get another KEY/);
  appendFileSync(join(cwd, ".env"), "OWN=Zq-inner-7");
  await t.resolves(init(cwd));
  writeFileSync(join(cwd, "db/compose.yml"), "services: { db: { image: postgres:18$TAG } }");
  appendFileSync(join(cwd, "db/.env"), "\nTAG=.1");
  await t.rejects(init(cwd), /db would get another image/);
});

await t.test("a short password is hidden, except in a path of the file", options, async (t) => {
  const cwd = project({
    "compose.yml": `services:
  db: { image: postgres:18, environment: { POSTGRES_PASSWORD: app } }
  shop: { image: shop, entrypoint: /app/start.sh, build: ./app/missing }`,
  });
  const { redact } = await modelOf(cwd);
  for (const path of ["run /app/start.sh", `no ${cwd}/app/missing`]) t.equal(redact(path), path);
  t.equal(redact("-p app me/app@db /hook/app"), "-p [secret] me/[secret]@db /hook/[secret]");
});

await t.test("shared memory is a tmpfs, and UDP beside TCP is dropped", options, async (t) => {
  const cwd = project({
    "compose.yml": `services:
  db: { image: postgres:18, volumes: [/dev/shm:/dev/shm, /dev/shm/both:/both] }
  web: { image: shop, ports: [443:443, 443:443/udp], volumes: [/dev/shm:/dev/shm, /dev/shm/both:/in] }`,
  });
  const { out, services, generated } = await init(cwd, "--guest ./compose.yml --verbose");
  t.match(out, "will not apply: port 443/udp");
  t.notMatch(out, "will refuse");
  t.notMatch(services["switch-a"]?.ports.map(({ protocol }) => protocol).join(), "udp");
  t.match(generated, '{"target":"/dev/shm","isReadOnly":false,"kind":"memory","options":[]}');
  t.equal(generated.match(/"shared":"dev-shm-both"/g)?.length, 6, "two members on three hosts");
  appendFileSync(join(cwd, "compose.yml"), "\n  dns: { image: dns, ports: [53/udp] }");
  await t.rejects(init(cwd), /dns publishes 53\/udp/);
});

const onLinux = { ...options, ...(process.platform !== "linux" && { skip: "needs /dev/shm" }) };

await t.test("a folder in /dev/shm keeps its files, or is refused", onLinux, async (t) => {
  const folder = mkdtempSync("/dev/shm/faultline-test-");
  t.teardown(() => rmSync(folder, { recursive: true }));
  const mountOf = async (mode: string) => {
    const text = `services: { db: { image: postgres:18, volumes: ["${folder}:/keys:${mode}"] } }`;
    const { config } = await modelOf(project({ "compose.yml": text }));
    return config.services["db"]?.volumes[0];
  };
  t.match(await mountOf("rw"), { type: "tmpfs" }, "an empty one is only memory");
  writeFileSync(join(folder, "key"), "1");
  t.match(await mountOf("ro"), { type: "bind", source: folder, read_only: true });
  await t.rejects(mountOf("rw"), /is memory with files in it, and is writable/);
});

await t.test(
  "images are matched as Docker names them, for Compose's platform",
  options,
  async (t) => {
    const cwd = project({
      ".env": "DOCKER_DEFAULT_PLATFORM=linux/arm64",
      "compose.yml": `name: shop
services:
  web: { build: . }
  mailer: { image: docker.io/library/shop-web:latest }
  other: { image: shop-web:1, platform: linux/amd64 }`,
    });
    const { config } = await modelOf(cwd);
    t.same([builderOf("mailer", config), builderOf("other", config)], ["web", undefined]);
    const platforms = Object.values(config.services).map(({ platform }) => platform);
    t.same(platforms, ["linux/arm64", "linux/amd64", "linux/arm64"]);
  },
);

await t.test("a web server with HTTP and HTTPS needs no option", options, async (t) => {
  const cwd = project({ "compose.yml": "services: { web: { image: shop, ports: [443, 80] } }" });
  t.match((await init(cwd, "--guest ./compose.yml --verbose")).out, "Client: tcp://vm:80.");
});

await t.test("the workflow leaves out what a run refuses", options, async (t) => {
  const files = {
    "compose.yml": `services:
  ${DB}
  app: { ${APP}, depends_on: [db, updater] }
  updater: { image: updater, volumes: [/var/run/docker.sock:/var/run/docker.sock] }`,
  };
  const whole = await init(project(files), "--guest ./compose.yml --without updater");
  t.match(whole.workflow, "--workload ./requests.http --without updater");
  t.equal(whole.services["updater"]?.scale, 0);
  t.notOk(whole.services["host-a"]?.depends_on["updater"]);
  const some = await init(project(files), "--guest ./compose.yml#db");
  t.match(some.workflow, "--without updater");
  t.match(some.out, "A run cannot isolate updater");
  t.equal(some.services["updater"]?.scale, undefined, "the live cluster keeps it");
});

await t.test("the cluster has the engine's platform, and KVM on request", options, async (t) => {
  const cwd = project({ "compose.yml": `services: { ${DB} }` });
  const flags = "--guest ./compose.yml --level 3";
  const usual = (await init(cwd, flags, { FAULTLINE_ACCELERATOR: undefined })).services;
  t.same(usual["host-a"]?.["device_cgroup_rules"], ["b 7:* rwm", "c 10:232 m"]);
  t.notOk(usual["controller"]?.platform, "the file suits any engine");
  const variables = { FAULTLINE_ACCELERATOR: "auto", DOCKER_DEFAULT_PLATFORM: "linux/arm64" };
  const { services } = await init(cwd, flags, variables);
  t.same(services["host-a"]?.["device_cgroup_rules"], ["b 7:* rwm", "c 10:232 rwm"]);
  const others = Object.entries(services).filter(([, { platform }]) => platform !== "linux/amd64");
  t.same(
    others.map(([name]) => name),
    ["db", "faultline-member-db"],
  );
});

await t.test("an unset variable is named, and --env-file sets it", options, async (t) => {
  const cwd = project({
    "compose.yml": `services:
  db: { image: postgres:18, environment: { POSTGRES_PASSWORD: $DB_PASSWORD, A: "\${A:-a}" } }
  app: { ${APP} }`,
    "ci/settings.env": "DB_PASSWORD=Zq-main-7",
  });
  const given = await init(cwd, "--guest ./compose.yml --env-file ci/settings.env");
  t.notMatch(given.out, /Not set|workflow lacks/);
  t.match(given.out, "export COMPOSE_ENV_FILES=ci/settings.env");
  t.match(given.workflow, 'env: { COMPOSE_ENV_FILES: "ci/settings.env" }');
  t.match(
    given.generated,
    "again: faultline init --guest ./compose.yml --env-file ./ci/settings.env",
  );
  t.match((await init(cwd)).out, "Not set, and so empty: DB_PASSWORD. ");
  t.match((await inProject(cwd, "init --system ./compose.yml")).out, "empty: DB_PASSWORD.");
  process.env["COMPOSE_ENV_FILES"] = join(cwd, "ci/settings.env");
  t.teardown(() => void delete process.env["COMPOSE_ENV_FILES"]);
  t.match((await init(cwd)).out, "would get other values of DB_PASSWORD.");
});

await t.test("no part of a password is named as an unset variable", options, async (t) => {
  const files = {
    "compose.yml": `services:
  db: { image: postgres:18, environment: { POSTGRES_PASSWORD: $DB_PASSWORD, A: $MAIL } }`,
  };
  for (const flag of ["--guest", "--system"]) {
    const outputWith = async (password: string) => {
      const cwd = project({ ...files, ".env": `DB_PASSWORD=${password}` });
      return (await inProject(cwd, `init ${flag} ./compose.yml`)).out;
    };
    const bare = await outputWith("pa$Zqtail9");
    t.notMatch(bare, "Zqtail9");
    t.match(bare, /empty: MAIL\..*has a dollar sign/s);
    t.notMatch(await outputWith("'pa$Zqtail9'"), /Zqtail9|dollar sign/);
  }
});

await t.test("many unset variables hide no warning about data", options, async (t) => {
  const names = Array.from({ length: 30 }, (_, index) => `$PROVIDER_SETTING_${index + 10}`);
  const cwd = project({
    "compose.yml": `services:
  db: { image: postgres:18, volumes: [./data:/var/lib/postgresql] }
  app: { ${APP}, environment: { ALL: ${names.join(" ")} } }`,
    "data/PG_VERSION": "18",
  });
  const brief = await init(cwd);
  t.ok(brief.lines <= 20, `${brief.lines} lines`);
  t.match(brief.out, /empty: PROVIDER_SETTING_10, .* and \d+ more\..*bind mounts/);
  const { out } = await init(cwd, "--guest ./compose.yml --verbose");
  t.match(out, /PROVIDER_SETTING_39\. .*bind mounts.*seems to be at/);
});

await t.test("a second init does not say that the copy starts empty", options, async (t) => {
  const cwd = project({ "compose.yml": `services: { ${DB}, app: { ${APP} } }` });
  t.match((await init(cwd)).out, "A new protected copy starts empty.");
  const { out } = await init(cwd);
  t.match(out, /The protected copy keeps its data\..*replace each \{\{FILL_IN/);
  t.notMatch(out, "starts empty");
});

await t.test("the output has 20 lines at most, and --verbose the rest", options, async (t) => {
  const workers = Array.from("abcdefgh").map((name) => `${name}: { image: x, mem_limit: 1g }`);
  const cwd = project({
    "compose.yml": `services: { ${DB}, app: { ${APP} }, ${workers.join(", ")} }`,
  });
  const brief = await init(cwd);
  t.ok(brief.lines <= 20, `${brief.lines} lines`);
  t.match(
    brief.out,
    /amount to root.*FILL_IN.*For \d+ more warnings and \d+ details, add --verbose/,
  );
  const { out } = await init(cwd, "--guest ./compose.yml --verbose");
  t.match(out, /settings of h will not apply.*SYS_ADMIN.*kill host-a/);
});

await t.test("no hint and no workflow leaves the application out", options, async (t) => {
  const stack = (app: string) => ({
    "compose.yml": `networks: { default: { ipam: { config: [{ subnet: 172.29.0.0/16 }] } } }
services: { ${DB}, app: { ${APP}, depends_on: [db], ${app} } }`,
  });
  const fixed = project(stack("networks: { default: { ipv4_address: 172.29.0.42 } }"));
  const { err } = await inProject(fixed, "init --guest ./compose.yml");
  t.match(err, "--guest './compose.yml#db'");
  t.notMatch(err, "--without");
  const privileged = project(stack("privileged: true"));
  t.notMatch((await inProject(privileged, "init --system ./compose.yml")).err, "--without");
  const { out, workflow } = await init(privileged, "--guest ./compose.yml#db");
  t.notMatch(workflow, "--without");
  t.match(out, "a run and the workflow will refuse this stack");
});

await t.test("placeholders do not wait for each other's health checks", options, async (t) => {
  const files = {
    "compose.yml": `services:
  db: { image: postgres:18, healthcheck: { test: pg_isready } }
  app: { ${APP}, depends_on: { db: { condition: service_healthy } } }`,
  };
  const conditionWith = async (guest: string) => {
    const { services } = await init(project(files), `--guest ${guest}`);
    return services["app"]?.depends_on["db"]?.condition;
  };
  t.equal(await conditionWith("./compose.yml"), "service_started");
  t.equal(await conditionWith("./compose.yml#db"), "service_healthy", "a real service still does");
});
