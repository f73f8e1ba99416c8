/** After a reboot, Docker starts an `on-failure` service that was killed before those that it needs. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

const options = { skip, timeout: 300_000 };

await t.test("in a reboot, a service that has not started has no name", options, async (t) => {
  const dir = t.testdir({
    // redis-cli starts quickly enough to use its head start on a busy machine.
    "app.sh": `for name in app database; do redis-cli -h $name ping; done
exec redis-server --protected-mode no --loglevel warning`,
    "compose.yml": `services:
  app:
    image: redis:7.2-alpine
    command: sh /app.sh
    volumes: [./app.sh:/app.sh]
    healthcheck: { test: redis-cli -h database ping, interval: 1s, retries: 60 }
    depends_on: [db]
    restart: on-failure
    stop_signal: SIGKILL
  db:
    image: redis:7.2-alpine
    command: redis-server --protected-mode no
    tmpfs: /data
    networks: { default: { aliases: [database] } }
    restart: always`,
  });
  const flags = "--workload short --option client=redis://app --option stableMs=500";
  const ran = await inProject(dir, `run reboot/all --system compose.yml ${flags}`);
  const log = readFileSync(join(dir, ".faultline/runs/latest/app.log"), "utf8");
  t.match(log, /app:6379: Connection refused\n.*database:6379: Name or service not known/);
  const verdict = latestVerdict(dir);
  t.match(checksOf(verdict), { convergence: /^pass/ }, "the name returns", ran);
  t.match(verdict.system?.warnings?.join(), "no volume holds the data of db:");
});
