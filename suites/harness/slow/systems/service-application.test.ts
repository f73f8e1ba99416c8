/**
 * What is refused before a protected service's application starts. It needs Compose, but a script
 * stands in for the engine. A command that is not refused ends at that script, with status 3.
 */
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker as skip } from "../../../support/docker.ts";
import { useFakeEngine } from "../../../support/fake-engine.ts";
import { linesAdvisedBy } from "../../../support/hints.ts";
import { edit, GUESTBOOK } from "../../../support/protected-stack.ts";
import { inProject } from "../../../support/stacks.ts";

const options = { skip, timeout: 300_000 };
t.setTimeout(2 * options.timeout);
const REFUSED = 4;
const cwd = t.testdir({ bin: {} });

if (skip === false) {
  await useFakeEngine(join(cwd, "bin"));
  cpSync(GUESTBOOK, cwd, { recursive: true });
  cpSync(join(cwd, "compose.yml"), join(cwd, "more.yml"));
  const more = `services:
  worker: { image: node:24-slim, depends_on: [db] }
  debug: { image: node:24-slim, profiles: [debug], privileged: true }
  proxy: { image: traefik, privileged: true }`;
  edit(cwd, "more.yml", "services:", more);
  edit(cwd, "more.yml", "    init: true\n", "    init: true\n    expose: [8080]\n");
  writeFileSync(join(cwd, "elsewhere.http"), "GET http://example.test/\n");
  writeFileSync(join(cwd, "unpublished.http"), "GET http://localhost:81/\n");
  const write = "### write\nPOST http://app:8080/\n";
  writeFileSync(join(cwd, "count.http"), `${write}### read\nCOUNT db\n`);
  writeFileSync(join(cwd, "typo.http"), `${write}### read\nCOUNT bd\n`);
  writeFileSync(join(cwd, "exec.http"), `${write}### setup\nEXEC app\ntrue\n`);
  const load =
    "export default { name: 'own', generator: () => ({ next: () => ({ f: 'read', key: 'k' }) }) };";
  writeFileSync(join(cwd, "load.mjs"), load);
}

async function refusalOf(line: string): Promise<string | null> {
  const { status, err } = await inProject(cwd, line);
  return status === REFUSED ? err.replaceAll(/\s+/g, " ") : null;
}

const APP = "--guest ./compose.yml#db --workload ./requests.http";
const MORE = "--guest ./more.yml#db --workload ./requests.http";
const RUN = "run level2/kill-active";

const CASES: readonly (readonly [line: string, refusal: RegExp | null])[] = [
  [`${RUN} ${APP}`, null],
  [`run any/isolate-primary ${APP}`, null],
  [`${RUN} --guest ./compose.yml#db --workload http://app:8080/`, null],
  [`${RUN} --guest ./compose.yml#db --workload ./elsewhere.http`, /http:1: there is no service/],
  [`${RUN} --guest ./compose.yml#db --workload http://example.test/`, /there is no service/],
  [`${RUN} --guest ./compose.yml#db --workload ./unpublished.http`, /no service publishes/],
  [`${RUN} --guest ./compose.yml#db --workload ./count.http`, null],
  [`${RUN} --guest ./compose.yml --workload ./typo.http`, /http:4: there is no service "bd"/],
  ["init --guest ./compose.yml#db --workload ./exec.http", /http:4: a live cluster cannot run/],
  [`${RUN} --guest ./compose.yml#db --site b=app`, /starts no application/],
  [`${RUN} --guest ./compose.yml#db --option client=tcp://vm:5432`, /--workload \.\/requests/],
  [`${RUN} ${APP} --site b=db`, /db is protected/],
  [`${RUN} ${APP} --site b=ap`, /there is no service "ap".*Use --site b=app/],
  [`${RUN} ${APP} --site third=app`, /takes a or b/],
  [`${RUN} ${APP} --env-file ci.env`, /COMPOSE_ENV_FILES/],
  [`${RUN} ${MORE}`, /proxy: privileged(?!.*debug)/],
  [`${RUN} ${MORE} --without proxy,db`, /db is the protected service/],
  [`${RUN} ${MORE} --without proxy --site b=app`, /worker would stay at site a/],
  [`run splitsite/site-loss ${APP}`, /takes that site away.*--site b=all/],
  [`run splitsite/site-loss ${APP} --site b=app`, null],
  [`run splitsite/site-loss ${APP.replace("#db", "")}`, null],
  [`${RUN} ${MORE.replace("#db", "")}`, /proxy has privileged.*--without proxy /],
  [
    "run splitsite/150-miles-level2 --guest ./more.yml#app --workload ./requests.http --without proxy",
    /app calls db, and nothing would delay that/,
  ],
];

await t.test("a mistake is named before anything starts", options, async (t) => {
  for (const [line, expected] of CASES) {
    const refusal = await refusalOf(line);
    if (expected === null) t.equal(refusal, null, line);
    else t.match(refusal ?? "accepted", expected, line);
  }
});

await t.test("a second guest is refused, with the list that was meant", options, async (t) => {
  for (const command of [RUN, "limits --rtt 4ms", "init"]) {
    const refusal = await refusalOf(`${command} ${APP} --guest ./compose.yml#app`);
    t.match(refusal, "Use --guest ./compose.yml#db,app.", command);
  }
});

await t.test("the plan of an application at site b replays as printed", options, async (t) => {
  const line = `run splitsite/site-loss ${APP}`;
  await inProject(cwd, `${line} --site b=all`);
  t.equal(await refusalOf(`${line} --plan .faultline/runs/latest/plan.json`), null);
});

await t.test("a hint names no flag that is refused in turn", options, async (t) => {
  const commands = [RUN, "run swarm/everything", "limits --rtt 4ms"];
  const choices = ["", " --bed local", " --bed sim", " --workload ./load.mjs", " --workload list"];
  const table = commands.flatMap((command) =>
    [APP, "--guest ./compose.yml#db"].flatMap((subject) =>
      choices
        .filter((choice) => !(subject === APP && choice.includes("workload")))
        .map((choice) => `${command} ${subject}${choice}`),
    ),
  );
  let followed = 0;
  for (const line of [...table, ...CASES.map(([line]) => line)]) {
    for (const advised of linesAdvisedBy(line, (await refusalOf(line)) ?? "")) {
      followed += 1;
      t.equal(await refusalOf(advised), null, `${line}, then ${advised}`);
    }
  }
  t.ok(followed > 15, `${followed} hints were followed`);
});
