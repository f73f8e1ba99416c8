/** A replay command sets the shell's variables that the run used, and shows no secret. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import t from "tap";
import { shellVariablesOf } from "../../../../harness/docker/file/shell-variables.ts";
import { FAULTLINE, storedCommand } from "../../../../harness/support/command-line.ts";
import { addSecret } from "../../../../harness/support/secrets.ts";
import { assignmentsOf } from "../../../../harness/support/shell-variables.ts";

const FILE = `# $IN_COMMENT
include: [more.yml]
services:
  app:
    command: sh -c 'echo $$IN_CONTAINER $HOME'
    environment: { TRANSACTION: "\${TRANSACTION:-on}", PASSED: null, UNSET: "\${UNSET:-1}" }
secrets: { key: { environment: MATERIAL } }
`;
const MORE = `services: { db: { environment: ["DB_PASSWORD", "URL=\${DSN}", "OWN=1"] } }`;

await t.test("it has the variables that a compose file reads, and no others", async (t) => {
  const folder = t.testdir({ "compose.yml": FILE, "more.yml": MORE, ".env": "A=$VIA_ENV_FILE" });
  const unused = { IN_COMMENT: "1", IN_CONTAINER: "1", HOME: "/root", OWN: "2", OTHER: "1" };
  const plain = { TRANSACTION: "off", PASSED: "", VIA_ENV_FILE: "3", COMPOSE_PROFILES: "a,b" };
  const secret = { DB_PASSWORD: "on", DSN: "postgres://me:hunter2@db/app", MATERIAL: "word" };
  const given = { files: [join(folder, "compose.yml")], envFile: [] };
  t.equal(
    assignmentsOf(shellVariablesOf(given, { ...unused, ...plain, ...secret })).join(" "),
    `COMPOSE_PROFILES=a,b DB_PASSWORD=\${DB_PASSWORD?} DSN=\${DSN?} MATERIAL=\${MATERIAL?} PASSED='' TRANSACTION=off VIA_ENV_FILE=3`,
  );
  t.same(shellVariablesOf(given, {}), []);
});

await t.test("a shell reads each value back, and stops without a secret", async (t) => {
  addSecret("learned-at-login");
  const values = { A: "it's $(id) `id`; two", B: "learned-at-login", C: "two\nlines", "D;id": "1" };
  const variables = Object.entries(values).map(([name, value]) => ({
    name,
    value,
    isSecret: false,
  }));
  const words = assignmentsOf(variables).join(" ");
  t.notMatch(words, /learned|lines|D;/);
  const command = `${words} /bin/sh -c 'printf "%s|%s|%s" "$A" "$B" "$C"'`;
  const run = (env: NodeJS.ProcessEnv) =>
    execFileSync("/bin/sh", ["-c", command], { env, encoding: "utf8", stdio: "pipe" });
  t.equal(run({ B: "a b", C: "c" }), `${values.A}|a b|c`);
  t.throws(() => run({ C: "c" }), /B: /);
  t.equal(storedCommand(`${words} yarn faultline run x`), `${words} ${FAULTLINE} run x`);
});
