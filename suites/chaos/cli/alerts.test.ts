/**
 * A live cluster (`faultline up`) names the cause of each alert, and suggests a command that works
 * in the user's environment. Its default timeouts and its log rotation are tested here too.
 */
import { existsSync, openSync, readFileSync, statSync, writeSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { alertLines } from "../../../chaos/cli/cluster/alert-text.ts";
import { errorAt, placeOf } from "../../../chaos/cli/cluster/place.ts";
import { startCluster } from "../../../chaos/index.ts";
import { selectSystem } from "../../../chaos/plan/system.ts";
import { parseClusterSpec } from "../../../chaos/plan/topology.ts";
import { healthAlerts } from "../../../chaos/uses/cluster/alerts/alerts.ts";
import { MachineLog } from "../../../chaos/uses/cluster/alerts/machine-log.ts";
import { AlertNews } from "../../../chaos/uses/cluster/alerts/news.ts";
import { recentAlerts } from "../../../chaos/uses/cluster/alerts/recent.ts";
import { withCommandsAt } from "../../../chaos/uses/cluster/commands.ts";
import { rotateLogs } from "../../../chaos/uses/cluster/logs.ts";
import { patienceFor } from "../../../chaos/uses/cluster/patience.ts";
import { healthOf } from "../../../chaos/uses/cluster/status.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { startSim } from "../../../harness/systems/pair/sim/start-sim.ts";

const out = t.testdir();
const SECOND = 1e6;
const SCREEN = { width: 80, isTty: false, colour: false };
const BUSY = { noiseBefore: () => ["0.0 of 4 cores idle"] };

async function idlePair() {
  const spec = parseClusterSpec({ volumeBlocks: 4_096 }, { seed: 1, level: 2 });
  const rig = await startSim(spec, { runDir: null, scenario: "test/idle", probePeriodMs: 10 });
  const wait = (seconds: number) => rig.until(rig.now() + seconds * SECOND);
  await wait(6);
  return { rig, wait };
}

await t.test("a stall that nobody caused is reported for a while", async (t) => {
  const { rig, wait } = await idlePair();
  t.same(recentAlerts(rig, BUSY), []);
  const stall = async () => {
    await rig.pause("a");
    await wait(1.5);
    await rig.resume("a");
    await wait(1);
  };
  const busy = () => recentAlerts(rig, BUSY).find(({ code }) => code === "machine-busy");
  await stall();
  t.match(busy(), {
    details: [/^host b: its peer was silent/, /^host a: this host was stalled/],
    hint: /too busy.*--failure-timeout/,
  });
  await wait(30);
  t.equal(busy(), undefined, "it expires");
  rig.report("fault", { fault: "pause-host", target: "a", atInjectUs: 0, state: "injected" });
  await wait(6);
  await stall();
  t.equal(busy(), undefined, "a fault explains the same stall");
});

await t.test("a stall is blamed on the machine only if the sampler found it busy", async (t) => {
  const quiet = {
    cores: 4,
    idleCores: 3,
    waitShare: 0,
    stealShare: 0,
    stallShare: 0,
    latesMs: [1],
  };
  const stall = {
    at: 2.5 * SECOND,
    source: "host a",
    what: "alert",
    code: "watcher-starved",
    detail: "stalled",
  } as const;
  /** Each reading covers one second. */
  const alertsAfter = (readings: readonly object[], bed: "local" | "ssh" = "local"): string => {
    let seconds = 0;
    const rig = { bed, now: () => seconds * SECOND, events: () => [stall] };
    const log = new MachineLog(rig, () => ({
      stop: () => ({ ...quiet, ...readings[seconds - 1] }),
    }));
    for (seconds = 1; seconds <= readings.length; seconds += 1) log.endPeriod();
    log.close();
    return recentAlerts(rig, log)
      .map(({ code, details }) => `${code}: ${details.join()}`)
      .join();
  };
  const full = { idleCores: 0 };
  t.equal(alertsAfter([{}, {}, full]), "machine-busy: host a: stalled (0.0 of 4 cores idle)");
  t.match(alertsAfter([{}, { latesMs: [900] }, {}]), /^machine-busy.*timers 900 ms late/);
  t.equal(
    alertsAfter([full, {}, {}, full]),
    "host-stalled: host a: stalled",
    "busy at other times",
  );
  t.equal(alertsAfter([{}, {}]), "", "the reading is not known yet");
  t.match(alertsAfter([full, full, full], "ssh"), /^host-stalled/, "the hosts run elsewhere");
});

await t.test("a host that the user froze raises no alert about the machine", async (t) => {
  const { rig, wait } = await idlePair();
  await rig.pause("a");
  await wait(1.2);
  rig.report("frozen", { process: "a" });
  await wait(6);
  t.same(recentAlerts(rig, BUSY), []);
  await rig.resume("a");
  await wait(0.2);
  rig.report("thawed", { process: "a" });
  await wait(1);
  t.same(recentAlerts(rig, BUSY), []);
});

await t.test("slow mirror links are not blamed on the management link", async (t) => {
  const { rig, wait } = await idlePair();
  await rig.kill("b");
  const links = rig.topology.links.map(({ id }) => id).filter((id) => id.includes("alink"));
  await rig.delay(links, { latencyMs: 0, jitterMs: 0, rateKBps: 1 }, "both");
  await rig.start("b");
  await wait(5);
  const reported = JSON.stringify(rig.events());
  t.match(reported, /alink\w* is silent/);
  t.notOk(reported.includes("mgmt is silent"));
  const other = await idlePair();
  await other.rig.pause("a");
  await other.wait(3);
  t.match(JSON.stringify(healthOf(other.rig)), /mgmt is (silent|down)/, "real silence is reported");
});

await t.test("a restarted host does not show the health of its last incarnation", async (t) => {
  const { rig, wait } = await idlePair();
  const reporting = () => healthOf(rig).map(({ host }) => host);
  t.same(reporting(), ["a", "b"]);
  await rig.kill("a");
  await wait(1);
  await rig.start("a");
  t.same(reporting(), ["b"]);
  await wait(6);
  t.same(reporting(), ["a", "b"]);
});

await t.test("an unelected host reports why it cannot serve, and what to run", async (t) => {
  const { rig, wait } = await idlePair();
  await rig.kill("q1");
  await wait(3);
  await rig.kill("a");
  await rig.start("q1");
  await wait(3);
  t.match(rig.hosts()[1], { derived: "blocked", right: "ceded" });
  const vm = {
    vm: "vm1",
    level: 2,
    active: null,
    serving: false,
    redundant: false,
    resyncPercent: null,
  };
  const vms = [{ ...vm, clients: [], hosts: rig.hosts(), health: healthOf(rig) }];
  const alerts = healthAlerts({ vms }, "Run `faultline heal`.");
  const lines = alerts.flatMap((alert) => alertLines(alert, SCREEN, { isInCompose: true }));
  t.match(lines.join(" "), /host a was elected to continue alone/);
  t.match(lines.join("\n"), "`docker compose exec controller faultline force-boot b`");
  t.ok(lines.every((line) => line.length <= SCREEN.width));
});

await t.test("full disks ask for space, and failed disks for no forced boot", async (t) => {
  const hintsAfter = async (code: "ENOSPC" | "EIO", cure: string | null = null) => {
    const { rig, wait } = await idlePair();
    for (const host of ["a", "b"])
      await rig.brokenDisks.set(host, { kind: "error", on: ["write"], code });
    await wait(5);
    const vm = {
      vm: "vm1",
      level: 2,
      active: null,
      serving: false,
      redundant: false,
      resyncPercent: null,
    };
    const vms = [{ ...vm, clients: [], hosts: rig.hosts(), health: healthOf(rig, "/srv/disks") }];
    return healthAlerts({ vms }, cure).map(({ hint }) => hint);
  };
  const full = await hintsAfter("ENOSPC");
  t.match(full, [/^Free space in \/srv\/disks\./, /^Free space in \/srv\/disks\./]);
  t.notMatch(full.join(" "), /replace|force-boot/);
  const [besideOtherFaults] = await hintsAfter("ENOSPC", "Run `faultline heal`.");
  t.match(besideOtherFaults, /^Run `faultline heal`\. Free space in /);
  const failed = await hintsAfter("EIO");
  t.match(failed[0], /^Repair or replace the disk/);
  t.notMatch(failed.join(" "), /Free space|force-boot/);
});

await t.test("an alert about a corrupt block ends when the block is repaired", async (t) => {
  const cluster = await startCluster({ bed: "sim", seed: 1, out });
  t.teardown(() => cluster.close());
  await cluster.load("bulky");
  await cluster.run(600);
  const log = { events: () => cluster.events(), now: () => cluster.events().at(-1)?.at ?? 0 };
  const damageAlerts = () => recentAlerts(log, BUSY).filter(({ code }) => code.includes("block"));
  const outage = { first: "a", forMs: 50, secondAfterMs: 2_000 };
  await cluster.inject({ fault: "damage-disk", on: "a", place: 500, ...outage });
  await cluster.run(1_000);
  t.match(damageAlerts(), [{ details: [/^host a: wrong checksum in 1 block, .*force-boot/] }]);
  await cluster.run(5_000);
  t.same(
    damageAlerts().map(({ code, details }) => [code, ...details]),
    [["blocks-repaired", "host a: 1 corrupt block repaired; none is left"]],
  );
});

await t.test("hints name commands that work in the user's environment", async (t) => {
  const hint = "`faultline heal`, `faultline logs a`, `faultline up`";
  t.equal(
    withCommandsAt(hint, placeOf({ out: "my runs", cluster: "x" }, { env: {} })),
    [
      "`npx --no-install faultline heal --cluster x --out 'my runs'`",
      "`npx --no-install faultline logs a --cluster x --out 'my runs'`",
      "`npx --no-install faultline up --out 'my runs'`",
    ].join(", "),
  );
  const compose = placeOf({}, { env: { FAULTLINE_IN_COMPOSE: "1" } });
  t.equal(
    withCommandsAt(hint, compose),
    "`docker compose exec controller faultline heal`, `docker compose logs host-a`, `docker compose up -d --wait`",
  );
  const lost = new HarnessError("CLUSTER_LOST", "no reply", { hint: "Look at the terminal." });
  t.match(errorAt(lost, compose), { code: "CLUSTER_LOST", hint: /docker compose logs controller/ });
});

await t.test("a live cluster gets longer timeouts, unless the user set them", async (t) => {
  const added = (given: object, level: 1 | 2 = 2) =>
    patienceFor(parseClusterSpec(given, selectSystem({ seed: 1, level })), given);
  t.strictSame(added({}), { failureTimeout: 1_000, policy: { slowDiskMs: 1_000 } });
  t.strictSame(added({}, 1), { failureTimeout: 1_000 });
  const own = { failureTimeout: "200ms", policy: { slowDiskMs: "50" } };
  t.strictSame(added(own), { policy: own.policy });
  t.equal(added({ lease: "300ms" }).failureTimeout, undefined);
  t.equal(added({ rtt: "500ms" }).failureTimeout, undefined, "a longer timeout stays");
});

await t.test("logs stay bounded while their processes append to them", async (t) => {
  const folder = t.testdir({ "b.log": "small\n", "a.disk": "x".repeat(2_000_000) });
  const path = join(folder, "a.log");
  const file = openSync(path, "a");
  for (const letter of "xyz") {
    writeSync(file, letter.repeat(1_500_000));
    rotateLogs(folder);
  }
  writeSync(file, "newest\n");
  t.equal(readFileSync(path, "utf8"), "newest\n");
  t.ok(readFileSync(`${path}.1`, "utf8") === "z".repeat(1_500_000));
  t.equal(statSync(join(folder, "a.disk")).size, 2_000_000);
  t.notOk(existsSync(join(folder, "b.log.1")));
});

await t.test("a further stall does not hide the alert while its reading is awaited", async (t) => {
  const stall = { source: "host a", what: "alert", code: "watcher-starved", detail: "" } as const;
  const events = [1, 5].map((seconds) => ({ ...stall, at: seconds * SECOND }));
  const machine = { noiseBefore: (at: number) => (at < 5 * SECOND ? ["busy"] : null) };
  t.match(recentAlerts({ now: () => 5 * SECOND, events: () => events }, machine), [
    { code: "machine-busy" },
  ]);
});

await t.test("an alert that comes and goes is logged once", async (t) => {
  const news = new AlertNews();
  const logged = (seconds: number, code: string, detail: string): number => {
    news.take([], seconds * SECOND);
    const alert = { code, details: [detail], hint: "" };
    return news.take(
      [code === "machine-busy" ? { ...alert, isPast: true } : alert],
      seconds * SECOND,
    ).length;
  };
  t.same(
    [0, 7, 200, 400, 800].map((at) => logged(at, "machine-busy", `${at} ms`)),
    [1, 0, 0, 0, 1],
  );
  t.same(
    ["alink0", "alink0", "alink1"].map((link) => logged(900, "link-down", link)),
    [1, 0, 1],
  );
});
