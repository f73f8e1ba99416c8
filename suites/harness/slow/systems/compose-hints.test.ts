/**
 * Follows the hints of a compose guest's refusals and alerts, from where its user stands: in the
 * parent of the project's folder, or at a cluster that Docker Compose has started.
 * service-application.test.ts follows those about a run's own flags.
 */
import { appendFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { ADVICE } from "../../../../chaos/uses/cluster/alerts/recent.ts";
import { withCommandsAt } from "../../../../chaos/uses/cluster/commands.ts";
import { findComposeProgram, readConfig } from "../../../../harness/docker/file/config.ts";
import { packageRoot } from "../../../../harness/support/package-paths.ts";
import { HINTS } from "../../../../node/core/pair/contract/health.ts";
import { hintOf } from "../../../../node/native/boot-failures.ts";
import { skipWithoutDocker as skip } from "../../../support/docker.ts";
import { useFakeEngine } from "../../../support/fake-engine.ts";
import { linesAdvisedBy } from "../../../support/hints.ts";
import { inProject } from "../../../support/stacks.ts";

const options = { skip, timeout: 300_000 };
t.setTimeout(2 * options.timeout);
const REFUSED = 4;
const cwd = t.testdir({ ".git": {}, "requests.http": "GET http://app:8080/\n" });
if (skip === false) await useFakeEngine(join(cwd, "bin"));

const BASE = `volumes: { data: {} }
services:
  db: { image: postgres:18, volumes: [data:/var/lib/postgresql] }
  app: { image: shop, ports: [8080:8080], depends_on: [db] }
`;
const INIT = "init --guest";
const RUN = "run level2/kill-active --workload ./requests.http --guest";

/** @returns the compose file, as the user names it */
function project(name: string, more = ""): string {
  mkdirSync(join(cwd, name));
  writeFileSync(join(cwd, name, "compose.yml"), `${BASE}  ${more}`);
  return `./${name}/compose.yml`;
}

async function refusalOf(line: string): Promise<string | null> {
  const { status, err } = await inProject(cwd, line);
  return status === REFUSED ? err : null;
}

const SOCKET = "updater: { image: x, volumes: [/var/run/docker.sock:/var/run/docker.sock] }";
/** Further services, what follows the file's name, and the commands that refuse it. */
const REFUSALS: readonly (readonly [string, string, readonly string[]])[] = [
  [SOCKET, "", [INIT, RUN]],
  [SOCKET, "#db,updater", [INIT, RUN]],
  [`${SOCKET}\n  mail: { image: x }`, " --without mail", [INIT]],
  [
    "vpn: { image: x, privileged: true }\n  in: { image: x, network_mode: service:vpn }",
    "",
    [INIT],
  ],
  ["backup: { image: x, volumes: [data:/data] }", "#db", [INIT, RUN]],
  [
    "job: { image: x, profiles: [a], depends_on: [up] }\n  up: { image: x, profiles: [a] }",
    "#db,job",
    [INIT],
  ],
  ["", "#app --level 3", [INIT]],
  ["queue: { image: x, ports: [7100, 7200] }", "#queue", [INIT]],
];

await t.test("a refusal's hint leads to a command that is accepted", options, async (t) => {
  for (const [index, [more, rest, commands]] of REFUSALS.entries()) {
    const file = project(`refused-${index}`, more);
    for (const line of commands.map((command) => `${command} ${file}${rest}`)) {
      const [advised = "no hint", ...others] = linesAdvisedBy(line, (await refusalOf(line)) ?? "");
      t.equal(await refusalOf(advised), null, `${line}, then ${advised}`);
      t.same(others, []);
    }
  }
});

await t.test("a setting that a refusal names removes it", options, async (t) => {
  const line = `${INIT} ${project("port", "cache: { image: x, ports: [6380:6379] }")}`;
  const [variable] = /(?<=Set )\w+(?=\s+in\s+\.env)/.exec((await refusalOf(line)) ?? "") ?? [];
  appendFileSync(join(cwd, "port/.env"), `${variable}=6400`);
  t.equal(await refusalOf(line), null);
});

/** The source files of a folder, as one text. */
function sourcesIn(folder: string): string {
  const entries = readdirSync(join(packageRoot(), folder), {
    withFileTypes: true,
    recursive: true,
  });
  const files = entries.filter(({ name }) => name.endsWith(".ts"));
  return files.map((it) => readFileSync(join(it.parentPath, it.name), "utf8")).join("\n");
}

await t.test("an alert names only what a Compose cluster can take", options, async (t) => {
  const hints = [...Object.values(ADVICE), ...Object.values(HINTS), hintOf("vm", "db")];
  const text = hints.map((hint) => withCommandsAt(hint, { isInCompose: true })).join("\n");
  t.notMatch(text, /--(?!option|wait)\w|policy|larger volume/, "no flag of `faultline up`");
  const file = project("live");
  for (const flag of new Set(text.match(/--option \w+=\w+/g)))
    t.equal(await refusalOf(`${INIT} ${file} --level 3 ${flag}`), null, flag);
  const [, name = "", value] =
    /(\w+)=(\w+)/.exec(/machine is too busy.*/.exec(text)?.[0] ?? "") ?? [];
  writeFileSync(join(cwd, "live/.env"), `${name}=${value}`);
  const files = [join(cwd, file), join(cwd, "live/faultline.yml")];
  const reading = { env: process.env, redact: String };
  const { services } = await readConfig(await findComposeProgram(process.env), files, reading);
  t.equal(services["controller"]?.environment[name], value, "the controller gets the variable");
  process.env[name] = "soon";
  t.match(await refusalOf("up --controller"), /failure-?timeout/i, "and reads it");
  delete process.env[name];
});

await t.test("each command in an alert exists, with its flags", options, async (t) => {
  const alerts = sourcesIn("chaos/uses/cluster/alerts").replaceAll(/^ *(\/\/|\/?\*).*/gm, "");
  const commands = [...alerts.matchAll(/`faultline ([^`]*?)\\?`/g)].map(([, words = ""]) =>
    words
      .replaceAll(/\$\{vmFlag\}/g, "")
      .replaceAll(/\$\{move\}/g, "failover")
      .replaceAll(/\$\{.*?\}/g, "a"),
  );
  t.ok(commands.length > 10);
  for (const command of new Set(commands))
    t.match((await inProject(cwd, command)).err, "NO_CLUSTER", command);
});

await t.test("drainMs is named with the flag that takes it", options, async (t) => {
  const messages = ["harness/workload", "harness/systems/stack"].map(sourcesIn).join();
  const flags = new Set(messages.match(/[\w-]*option drainMs/g));
  t.same([...flags], ["--workload-option drainMs"]);
  writeFileSync(
    join(cwd, "write.http"),
    "# @name write\nPUT http://app:8080/{{id}}\n###\n# @name read\nGET http://app:8080/{{id}}\n",
  );
  const line = `run level2/kill-active --workload ./write.http --guest ${project("drain")}`;
  t.equal(await refusalOf(`${line} --workload-option drainMs=5s`), null);
  t.match(await refusalOf(`${line} --option drainMs=5s`), "drainMs");
});
