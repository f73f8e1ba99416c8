/**
 * The service table runs each fault on each service of a compose file, and one such run is a cell.
 * These tests run a few cells on a real Docker engine. suites/long/tables/service-table.test.ts runs a
 * whole table.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { fullSizeTest } from "../../support/size.ts";
import { checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
const RUN = "--system compose.yml --workload http://web:8080/ --rate 20";

const PROGRAM = `const [role, restartMs] = process.argv.slice(2);
const fs = require("fs");
const isRestart = fs.existsSync("/ran");
fs.writeFileSync("/ran", "");
process.on("SIGTERM", () => process.exit(0));
const ask = (command) => new Promise((resolve) => {
  const socket = require("net").connect(6379, "queue").setTimeout(1500, () => socket.destroy());
  socket.on("error", () => {}).on("close", () => resolve(false)).write(command + "\\r\\n");
  socket.on("data", () => resolve(Boolean(socket.destroy())));
});
const serve = (work) => require("http").createServer(async (_, reply) => {
  reply.writeHead((await work()) ? 200 : 503).end();
}).listen(8080);
const work = () => ask("BRPOP jobs 1").then((isOk) => setTimeout(work, isOk ? 0 : 100));
if (role === "web") serve(() => ask("LPUSH jobs 1"));
if (role === "worker") work();
if (role === "monitor") setInterval(() => ask("PING"), 500);
if (role === "slow") setTimeout(() => serve(() => true), isRestart ? restartMs : 0);
if (role === "quit") serve(() => true), isRestart && setTimeout(() => process.exit(0), restartMs);
if (role === "loop") serve(() => true), isRestart && setTimeout(() => {
  throw new Error("cannot log in as " + process.env.DB_PASSWORD);
}, restartMs);`;

const service = (words: string, more = ""): string =>
  `{ image: "node:24-slim", command: node /p.cjs ${words}, volumes: ["./p.cjs:/p.cjs"]${more} }`;
const project = (services: string) => ({ "p.cjs": PROGRAM, "compose.yml": `services:${services}` });

await t.test("cells share a stack, and only an idle service is left out", options, async (t) => {
  const dir = t.testdir(
    project(`
  web: ${service("web")}
  worker: ${service("worker")}
  monitor: ${service("monitor")}
  queue: { image: "redis:7.2-alpine", command: redis-server --protected-mode no, restart: always }`),
  );
  const cells = "restart/monitor crash/queue crash/worker";
  const ran = await inProject(dir, `run ${cells} ${RUN} --option stableMs=1s --jobs 1`);
  t.match(ran, { status: 0, out: /Not exercised.*monitor[\s\S]*No restart policy.*worker/ });
  const { runs } = JSON.parse(
    readFileSync(join(dir, ".faultline/summary.json"), "utf8"),
  ) as RunSummary;
  const [queue, worker, monitor] = runs.map(({ verdict }) => verdict);
  t.match(queue, { verdict: "pass", system: { failures: [{ status: "503" }] } });
  t.notMatch(queue?.system?.warnings?.join(), /no real crash/, "Docker has restarted it");
  t.match(worker, {
    verdict: "pass",
    replay: / run crash\/worker --system compose.yml --workload /,
  });
  t.match(monitor && checksOf(monitor), {
    exercised: /^unknown: not exercised/,
    faults: /stopped on SIGTERM with status 0/,
  });
  const log = readFileSync(join(runs[1]?.record ?? "", "queue.log"), "utf8");
  t.notMatch(log, "Ready to accept", "the last cell has not started the stack again");
  t.match(await inProject(dir, "check .faultline/runs/latest"), { status: 0 });
});

await fullSizeTest("two copies of a named container run side by side", options, async (t) => {
  const dir = t.testdir(project(`\n  web: ${service("slow 0", ", container_name: web")}`));
  const ran = await inProject(
    dir,
    `run restart/web crash/web freeze/web ${RUN} --option stableMs=3s --jobs 2`,
  );
  t.match(ran, { status: 0, err: /2 stacks side by side/, out: /PASS {2}3 passed/ });
});

await t.test("--jobs is refused for a file with a fixed address", options, async (t) => {
  const web = service("slow 0", ", networks: { own: { ipv4_address: 172.29.77.5 } }");
  const networks = "networks: { own: { ipam: { config: [{ subnet: 172.29.77.0/24 }] } } }";
  const dir = t.testdir(project(`\n  web: ${web}\n${networks}`));
  t.match(await inProject(dir, `run ${RUN} --jobs 2`), {
    status: 4,
    err: /web has\s+a\s+fixed\s+ipv4_address/,
  });
});

await t.test(
  "a service that crashes seconds after each start fails, and is quoted",
  options,
  async (t) => {
    const more = ", restart: always, environment: [DB_PASSWORD=swordfish]";
    const dir = t.testdir(project(`\n  web: ${service("loop 3000", more)}`));
    t.match(await inProject(dir, `run restart/web ${RUN} --option stableMs=5s`), {
      status: 1,
      out: /log of web:\n(.*\n)* {2}\| Error: cannot log in as \[secret\]\n/,
    });
    t.match(checksOf(latestVerdict(dir)), { stability: /^fail: web keeps crashing/ });
  },
);

await fullSizeTest("an exit with 0 is no crash that on-failure restarts", options, async (t) => {
  const dir = t.testdir(project(`\n  web: ${service("quit 100", ", restart: on-failure")}`));
  const ran = await inProject(dir, `run restart/web ${RUN} --deadline 1s`);
  t.equal(ran.status, 1);
  t.notMatch(ran.out, /restarted by Docker/);
  t.match(checksOf(latestVerdict(dir)), { processes: /^fail: .*web ended with status 0/ });
});

await fullSizeTest("a late recovery is reported with its time and the flag", options, async (t) => {
  const dir = t.testdir(project(`\n  web: ${service("slow 6000")}`));
  const ran = await inProject(dir, `run crash/web ${RUN} --deadline 1s --option stableMs=1s`);
  t.equal(ran.status, 1);
  t.match(checksOf(latestVerdict(dir)), {
    convergence: /^fail: recovered [\d.]+ s after .* deadline is 1 s; .* --deadline \d+s$/,
  });
});
