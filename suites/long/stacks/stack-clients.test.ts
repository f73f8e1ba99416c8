/**
 * The workloads `mysql://` and `nats://` run against real servers in compose files, and their
 * checks pass across a restart of the primary.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

t.setTimeout(900_000);

const options = { skip, timeout: 600_000 };
const RESTART = "steps: [{ atMs: 0, fault: restart-host, on: active, forMs: 1s }]\ndeadlineMs: 60s";

const MARIADB = `services:
  db: { image: "mariadb:10.11", environment: { MARIADB_ROOT_PASSWORD: swordfish } }`;

const server = (name: string): string => `
  ${name}:
    image: nats:2
    command: --js --sd /data --name ${name} --user app --pass swordfish --cluster_name shop
      --cluster nats://0.0.0.0:6222 --routes nats://n1:6222,nats://n2:6222`;

const CASES = [
  ["mysql://db", MARIADB, { durability: /^pass/ }],
  ["list-append --option client=mysql://db", MARIADB, { isolation: /^pass/ }],
  [
    "nats://n1,n2,n3",
    `services:${["n1", "n2", "n3"].map(server).join("")}`,
    { durability: /^pass/, linearizability: /^pass/, divergence: /^pass/ },
  ],
] as const;

for (const [workload, file, checks] of CASES) {
  await t.test(`--workload ${workload} survives a restart`, options, async (t) => {
    const dir = t.testdir({});
    writeFileSync(join(dir, "compose.yml"), file);
    writeFileSync(join(dir, "restart.yaml"), RESTART);
    const ran = await inProject(
      dir,
      `run restart.yaml --system ./compose.yml --workload ${workload}`,
    );
    t.match(ran, { status: 0, out: /^PASS/ });
    t.match(checksOf(latestVerdict(dir)), checks);
  });
}
