/**
 * Damage to one host's disk never destroys the good copy on the other. Each case stops both hosts,
 * damages one disk, starts them again and reads every key. The seed chooses everything but the part
 * and the kind of damage.
 */
import t from "tap";
import { DAMAGES } from "../../../chaos/faults/damage-disk.ts";
import { type Cluster, startCluster } from "../../../chaos/index.ts";
import { planRun } from "../../../chaos/plan/plan.ts";
import { parseScenario } from "../../../chaos/plan/scenario.ts";
import { planDraws } from "../../../harness/workload/random/plan-draws.ts";
import { HUNG_AFTER_MS } from "../../support/hung.ts";
import { sized } from "../../support/size.ts";
import { verdictOf } from "../passes.ts";

const out = t.testdir();
const ROUNDS = Number(process.env["FAULTLINE_DAMAGE_ROUNDS"] ?? 1);
t.setTimeout(ROUNDS * HUNG_AFTER_MS);
/** A host with a bad superblock exits, and `bitmaps` covers the intent log and the dirty map. */
const PARTS = ["headers", "bitmaps", "checksums", "data"] as const;
const CASES = PARTS.flatMap((part) => DAMAGES.map((how) => ({ part, how })));
const DAMAGE_ALERTS = ["torn-block", "bad-block", "quarantine", "silent-divergence"];

function alertsOf(cluster: Cluster): readonly unknown[] {
  return cluster.events().flatMap((event) => (event.what === "alert" ? [event["code"]] : []));
}

/**
 * Runs `force-boot` if an alert advises it. Without a quorum service, only the host that was
 * elected in advance may serve alone. If its disk is quarantined (`right` is `none`), the other
 * host (`ceded`) cannot take over by itself.
 */
async function forceIfTold(cluster: Cluster): Promise<void> {
  await cluster.run(500);
  const hosts = cluster.hosts();
  const ceded = hosts.find(({ right }) => right === "ceded");
  const isStopped = ceded?.derived === "blocked" && hosts.some(({ right }) => right === "none");
  const advice = /run force-boot/;
  if (isStopped && cluster.events().some((event) => advice.test(String(event["detail"]))))
    await cluster.operate({ operator: "force-boot", on: ceded.host });
}

async function loaded(options: {
  seed: number;
  level: 2 | 3;
  quorum: "one" | "none";
}): Promise<Cluster> {
  const cluster = await startCluster({ bed: "sim", out, ...options });
  await cluster.load("bulky");
  await cluster.run(600);
  return cluster;
}

for (let seed = 1; seed <= ROUNDS * CASES.length; seed += sized({ small: 3, full: 1 })) {
  const draws = planDraws(seed, "damage test");
  const damage = {
    ...CASES[seed % CASES.length],
    on: draws.pick(["active", "standby"]),
    place: draws.between(0, 999),
    first: draws.pick(["a", "b"]),
    secondAfterMs: draws.pick([0, 800]),
  };
  const pair = {
    seed,
    level: draws.pick([2, 3] as const),
    quorum: draws.pick(["one", "one", "none"] as const),
  };
  // Without input for 100 ms no write is in flight. After 1.5 s the intent bits are clear too.
  const idleMs = draws.pick([0, 0, 100, 1_500]);
  await t.test(JSON.stringify({ ...damage, ...pair, idleMs }), async (t) => {
    const cluster = await loaded(pair);
    t.teardown(() => cluster.close());
    const idle = await cluster.inject({ fault: "jam-link", on: "all", channels: ["lan"] });
    await cluster.run(idleMs);
    const fault = await cluster.inject({ fault: "damage-disk", ...damage, forMs: 50 });
    await idle.heal();
    await cluster.run(100 + damage.secondAfterMs);
    await forceIfTold(cluster);
    await cluster.waitFor("redundant", "30s");
    await cluster.waitFor("served");
    const { hasBitten, why } = fault.proof();
    // The fault may have no effect: the bitmaps of an idle pair may be empty, and the disk is
    // spared if the peer's copy is torn.
    t.ok(hasBitten || /spared|bitmaps/.test(why), why);
    // Metadata pages, the applied record and bitmaps are redundant, so their damage needs no alert.
    if (hasBitten && (damage.part === "data" || damage.part === "checksums"))
      t.ok(
        alertsOf(cluster).some((code) => DAMAGE_ALERTS.includes(String(code))),
        "an alert",
      );
    const { checks, lost } = await cluster.finish();
    t.same(
      checks.filter(({ verdict }) => verdict === "fail"),
      [],
    );
    t.match(lost, { acknowledged: 0 });
    t.match(
      checks.find(({ name }) => name === "durability"),
      { verdict: "pass" },
    );
  });
}

await t.test("a damaged host waits for its peer, says so, and boots when forced", async (t) => {
  const cluster = await loaded({ seed: 1, level: 2, quorum: "one" });
  t.teardown(() => cluster.close());
  const stop = { first: "a", forMs: 50, secondAfterMs: 60_000 };
  await cluster.inject({ fault: "damage-disk", on: "a", place: 500, ...stop });
  const boots = (): number =>
    cluster.events().filter((event) => event.what === "vm" && event["state"] === "booting").length;
  const before = boots();
  await cluster.run(5_000);
  t.equal(boots(), before, "it does not boot");
  const alert = cluster.events().find((event) => event["code"] === "torn-block");
  t.match(alert?.["detail"], /only if host b has intact copies; start it .* or run force-boot/);
  await cluster.operate({ operator: "force-boot", on: "a" });
  await cluster.run(1_000);
  t.equal(boots(), before + 1);
});

await t.test("a block that no copy can supply is reported when it is accepted", async (t) => {
  const cluster = await loaded({ seed: 1, level: 2, quorum: "one" });
  t.teardown(() => cluster.close());
  await cluster.inject({ fault: "kill-host", on: "b" });
  await cluster.run(1_000);
  const stop = { first: "a", forMs: 50, secondAfterMs: 60_000 };
  await cluster.inject({ fault: "damage-disk", on: "a", place: 999, ...stop });
  await cluster.run(5_000);
  const alerts = cluster.events().filter((event) => event["code"] === "torn-block");
  t.match(
    alerts.map((alert) => alert["detail"]),
    [/the only current one/, /had no intact copy.*acknowledged writes may be lost/],
  );
});

await t.test("`other` is the peer of the damaged host, whatever was hit before", async (t) => {
  const when = { after: "recovered", plusMs: 300 };
  const steps = [
    { atMs: 0, fault: "restart-host", on: "a", forMs: 50 },
    { when, fault: "damage-disk", on: "b", part: "headers", how: "garble", forMs: 50 },
    { when, fault: "blank-disk", on: "other", forMs: 50 },
  ];
  const text = JSON.stringify({ steps, workload: "short", converge: "duplex" });
  const plan = planRun(parseScenario(text, "other.json"), { seed: 1, bed: "sim" });
  const { verdict, recovery } = await verdictOf(plan);
  t.equal(verdict, "pass");
  t.equal(recovery.find(({ fault }) => fault === "blank-disk")?.target, "a");
});
