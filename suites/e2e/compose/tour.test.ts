/** The tour of docs/guides/demo-cluster.md, with the shipped Dockerfile and compose file. */

import { once } from "node:events";
import { join } from "node:path";
import t, { type Test } from "tap";
import { WebSocket } from "ws";
import type { ClusterStatus } from "../../../chaos/uses/cluster/control/control.ts";
import { PROTOCOL } from "../../../reports/console/view.ts";
import { waitFor } from "../../support/command.ts";
import {
  docker,
  newProject,
  type Project,
  resourcesOf,
  skipWithoutDocker as skip,
} from "../../support/docker.ts";
import { askGuest } from "../../support/guest.ts";
import { yamlInGuide } from "../../support/guide-yaml.ts";
import { IS_FULL_SIZE } from "../../support/size.ts";

t.setTimeout(900_000);

async function consoleView(address: string, token: string): Promise<string> {
  const socket = new WebSocket(`ws://${address}`, [PROTOCOL, token], {
    origin: `http://${address}`,
  });
  const signal = AbortSignal.timeout(30_000);
  return String(await once(socket, "message", { signal }).finally(() => socket.terminate()));
}

async function isConfined(t: Test, project: Project): Promise<void> {
  const node = (service: string, code: string) =>
    project.compose("exec", "-T", service, "node", "-e", code);
  const idOfB = await project.compose("ps", "-q", "host-b");
  const addressOfB = await docker(
    "inspect",
    "-f",
    "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}",
    idOfB,
  );
  const dial = `const end = (text) => () => { console.log(text); process.exit(); };
    net.connect(7002, "${addressOfB}", end("open")).on("error", end("shut")).setTimeout(1000, end("shut"));`;
  t.equal(await node("controller", dial), "open");
  t.equal(await node("host-a", dial), "shut", "host a cannot bypass Toxiproxy");
  t.equal(
    await docker("inspect", "-f", "{{.Config.User}} {{.HostConfig.ReadonlyRootfs}}", idOfB),
    "node true",
  );
  const image = await docker("inspect", "-f", "{{.Image}}", idOfB);
  t.match(await docker("run", "--rm", "--network=none", image, "--help"), "Usage: faultline");
}

/** No console is open. The VM ends on host a again. */
async function recordsKill(t: Test, project: Project): Promise<void> {
  const faultline = (...words: string[]) =>
    project.compose("exec", "-T", "controller", "faultline", ...words);
  const status = async () => JSON.parse(await faultline("status", "--json")) as ClusterStatus;
  await project.compose("kill", "host-a");
  await askGuest(await project.clientAddress("s2"), "SET", "large", "x".repeat(30_000));
  const audit = await faultline("audit");
  await project.compose("start", "host-a");
  const kill = await waitFor(async () =>
    (await status()).incidents?.find(
      ({ causes, state }) => state === "over" && causes.includes("exit of a"),
    ),
  );
  t.ok(Number(kill.downtimeMs) > 500, "host b waited for the lease to end", { kill });
  t.ok(Number(kill.redundantMs) > Number(kill.downtimeMs));
  t.match(audit, ` ${kill.peakBlocks} blocks awaiting resync`, "the audit confirms the peak");
  t.comment(await faultline("status"));
  t.match(await faultline("report"), "report.html");
  await faultline("migrate", "vm1");
  await waitFor(async () =>
    (await status()).vms?.some(({ active, redundant }) => active === "a" && redundant),
  );
}

/** The guide's application uses the VM, and a container on its network can scrape the metrics. */
async function servesApplication(t: Test, project: Project): Promise<void> {
  const folder = t.testdir({ "app.yml": yamlInGuide("demo-cluster.md", "services:") });
  const override = ["-f", join(folder, "app.yml")];
  await project.compose(...override, "up", "-d", "app");
  const address = await project.clientAddress("s1");
  t.ok(await waitFor(() => askGuest(address, "GET", "visits")), "the application writes");
  await docker("rm", "-fv", await project.compose(...override, "ps", "-aq", "app"));
  const scrape =
    'fetch("http://controller:6390/metrics").then((it) => it.text()).then(console.log)';
  t.match(
    await project.compose("exec", "-T", "switch-a", "node", "-e", scrape),
    "faultline_vm_serving",
  );
}

/** Host a runs the VM at first. It is reconnected by the command that `status` suggests. */
async function showsUnreachable(t: Test, project: Project): Promise<void> {
  const cable = [`${project.name}_site-a`, `${project.name}-host-a-1`];
  await docker("network", "disconnect", ...cable);
  const shown = await waitFor(async () => {
    const text = await project.compose("exec", "-T", "controller", "faultline", "status");
    return /host a +unreachable.*\n.*host b +standalone, runs/.test(text) ? text : null;
  });
  t.match(shown, /host a +unreachable, last report \d+ s ago\n/);
  t.match(shown, /component +host b\n/, "host a's components are not shown");
  t.match(shown, `docker network connect ${cable.join(" ")}`);
  await docker("network", "connect", ...cable);
}

async function startsAgain(t: Test, project: Project): Promise<void> {
  const compose = (line: string) => project.compose(...line.split(" "));
  const redis = async (...words: string[]) => askGuest(await project.clientAddress("s1"), ...words);
  await compose("down");
  await compose("up -d --wait");
  t.equal(await redis("GET", "hello"), "world", "data survives down and up");
  await compose("down -v");
  if (IS_FULL_SIZE) {
    const settings = join(t.testdir({ env: "FAULTLINE_GUEST=sqlite\n" }), "env");
    await project.compose("--env-file", settings, "up", "-d", "--wait");
    t.match(await redis("SQL", "SELECT * FROM absent"), "no such table", "the guest is SQLite");
    await compose("down -v");
  }
  t.equal(await resourcesOf(project.name), "");
}

function waiterFor(t: Test, project: Project) {
  const compose = (line: string) => project.compose(...line.split(" "));
  return async (what: string, holds: (status: ClusterStatus) => boolean) => {
    let last = "";
    for (const end = Date.now() + 90_000; Date.now() < end; ) {
      last = await compose("exec -T controller faultline status --json").catch(String);
      if (last.startsWith("{") && holds(JSON.parse(last) as ClusterStatus)) return t.pass(what);
    }
    throw new Error(`not ${what}: ${last}\n${await compose("logs --tail 15")}`);
  };
}

await t.test("the compose cluster", { skip, timeout: 900_000 }, async (t) => {
  const project = await newProject({ FAULTLINE_DISTANCE: "150mi" });
  t.teardown(() => project.remove());
  const compose = (line: string) => project.compose(...line.split(" "));
  const faultline = (line: string) => compose(`exec -T controller faultline ${line}`);
  const redis = async (...words: string[]) => askGuest(await project.clientAddress("s1"), ...words);
  const until = waiterFor(t, project);
  const redundant = (after: string) =>
    until(`redundant after ${after}`, ({ hosts }) => hosts.every((it) => it.derived === "duplex"));
  const runsOn = (name: string) =>
    until(`the VM runs on ${name}`, ({ hosts }) => hosts.some((it) => it.host === name && it.runs));

  await project.build();
  await compose("up -d --wait");
  t.equal(await redis("SET", "hello", "world"), "OK");
  t.match(await compose("logs host-a"), /"level":30.*"msg":"started"/);

  await isConfined(t, project);
  await servesApplication(t, project);

  const [, token = ""] = (await faultline("console")).split("#token=");
  await recordsKill(t, project);
  // Every push has had one crash by now.
  if (!IS_FULL_SIZE) return startsAgain(t, project);

  await compose("kill host-a");
  await runsOn("b");
  await compose("restart controller");
  const restarted = await faultline("status");
  const { incidents = [] } = JSON.parse(await faultline("status --json")) as ClusterStatus;
  const ended = incidents.flatMap(({ state, causes }) => (state === "over" ? causes : []));
  t.ok(ended.includes("exit of a"), "incidents outlast the controller", { incidents });
  t.match(restarted, "`docker compose start host-a`", "status waits, and names the next step");
  await runsOn("b");
  t.match(await consoleView(await compose("port controller 6390"), token), "on host b");
  t.equal(await redis("SET", "while", "away"), "OK");
  await compose("start host-a");
  await redundant("start");
  await compose("pause host-b");
  await runsOn("a");
  await until("shown as paused", ({ paused }) => paused?.includes("b") === true);
  t.equal(await redis("GET", "while"), "away");
  await compose("unpause host-b");
  await redundant("unpause");
  t.notMatch(await faultline("status --json"), /no fault was injected|newer boot/);

  await faultline("fault blackhole-link --on b --channels mgmt");
  for (const service of ["host-b", "toxiproxy", "controller"]) {
    await compose(`restart ${service}`);
    t.equal(await redis("SET", "restarted", service), "OK");
    await redundant(`restart ${service}`);
  }
  const cut = await faultline("fault cut-site-power --on site-a");
  t.match(cut, "until: docker compose exec controller faultline heal");
  await runsOn("b");
  await faultline("heal");
  await redundant("heal");
  await faultline("migrate vm1");
  await runsOn("a");
  t.match(await faultline("audit"), /^PASS/);

  await redundant("migrate");
  await showsUnreachable(t, project);
  await redundant("network connect");
  await compose("restart");
  await redundant("restart");

  await startsAgain(t, project);
});
