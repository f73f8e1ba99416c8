/**
 * `faultline up` on a user's compose file: its flags, a one-off set-up container, and `logs` while
 * the services run.
 */
import t from "tap";
import { faultline, waitFor } from "../../support/command.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { allText, inProject } from "../../support/stacks.ts";

const FILE = `services:
  web:
    image: node:24-slim
    command: [node, -e, "console.log('up with', process.argv[1]); require('http').createServer().listen(80)", "\${API_TOKEN}"]
    ulimits: { core: 0 }
    depends_on: [shipper]
  setup:
    image: node:24-slim
    network_mode: none
    command: [node, -e, "setTimeout(() => console.log('done'), 3000)"]
  shipper: { image: example/shipper, volumes: ["./engine.sock:/engine.sock"] }
`;

await t.test("logs follow a service through a restart", { skip, timeout: 600_000 }, async (t) => {
  const dir = t.testdir({ "compose.yml": FILE, "ci.env": "API_TOKEN=swordfish\n" });
  const up = faultline("up --system ./compose.yml --env-file ci.env --without shipper", dir);
  t.teardown(() => up.stop());
  await up.prints(/is up/);
  const { hosts } = JSON.parse((await inProject(dir, "status --json")).out) as { hosts: unknown[] };
  t.match(hosts, [{ host: "web" }]);
  t.equal(hosts.length, 1, "setup completed first, and is no target");

  const log = async (): Promise<string> => (await inProject(dir, "logs web")).out;
  const line = "up with [secret]\n";
  await waitFor(async () => (await log()) === line);
  t.match(await inProject(dir, "fault restart-host --on web --for 100ms"), { status: 0 });
  await waitFor(async () => (await log()).length > line.length);
  t.equal(await log(), line + line);
  await inProject(dir, "down");
  await up.ended;
  t.notMatch(allText(dir).replace("API_TOKEN=swordfish", ""), "swordfish");
});
