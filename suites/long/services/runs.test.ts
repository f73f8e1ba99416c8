/** `run` and `startCluster` with a compose service as the guest. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { startCluster } from "../../../chaos/index.ts";
import { faultline } from "../../support/command.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { GUESTBOOK } from "../../support/protected-stack.ts";
import { latestVerdict } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(2 * options.timeout);

const UNSAFE = {
  "compose.yml": `services:
  db:
    image: postgres:18
    command: postgres -c fsync=off
    environment: { POSTGRES_PASSWORD_FILE: /run/secrets/password }
    secrets: [password]
    volumes: [./tell.sh:/docker-entrypoint-initdb.d/tell.sh]
secrets: { password: { file: ./password } }`,
  password: "open-sesame\n",
  "tell.sh": 'echo "it is $POSTGRES_PASSWORD"',
};

await t.test("run fails with fsync=off, and records no secret", { ...options }, async (t) => {
  const cwd = t.testdir(UNSAFE);
  const line = "run level2/kill-active --guest ./compose.yml#db --option client=postgres://vm";
  const { exitCode, stdout, stderr } = await faultline(line, cwd, process.env["FAULTLINE_PACKAGE"])
    .ended;
  t.comment(stdout, stderr);
  t.equal(exitCode, 1);
  t.ok(latestVerdict(cwd).lost.acknowledged > 0, "writes are lost");
  const folder = join(cwd, ".faultline/runs/latest");
  const record = readdirSync(folder)
    .map((name) => readFileSync(join(folder, name), "utf8"))
    .join("");
  t.ok(record.includes("it is [secret]"));
  t.notOk(record.includes("open-sesame"));
});

await t.test("startCluster runs the service through a failover", { ...options }, async (t) => {
  const cluster = await startCluster({ guest: `${GUESTBOOK}/compose.yml#db`, out: t.testdir() });
  try {
    await cluster.load("short");
    const fault = await cluster.inject({ fault: "restart-host", on: "active" });
    await cluster.waitFor("served");
    await fault.heal();
    const { verdict, checks } = await cluster.finish();
    t.equal(verdict, "pass", "the verdict", { checks });
    t.comment(checks.map(({ name, why }) => `${name}: ${why}`).join("\n"));
  } finally {
    await cluster.close();
  }
});
