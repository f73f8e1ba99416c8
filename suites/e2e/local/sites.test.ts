/**
 * Two sites of real processes serve their clients like one LAN: after a takeover, and over the
 * trunk (the link between the sites' switches) if a site loses its link to the active host. One run
 * with load at both sites goes through the real proxy and the checkers.
 */
import t from "tap";
import { checkDurability } from "../../../harness/check/durability/durability.ts";
import { judgeLinearizability } from "../../../harness/check/linearizability/linearizability.ts";
import { checkOneRunner } from "../../../harness/check/pair/one-runner.ts";
import { operationsOf } from "../../../harness/check/shared/operations.ts";
import { readHistory } from "../../../harness/record/reader.ts";
import type { Micros } from "../../../harness/record/types.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { startLocal } from "../../../harness/systems/pair/real/start-real.ts";

const MS = 1_000;
const { NODE_OPTIONS: _hooks, ...env } = process.env;

async function until(rig: Rig, holds: () => boolean, what: string): Promise<void> {
  if (await rig.waitFor(holds, rig.now() + 10_000 * MS)) return;
  throw new Error(
    `not within 10 s: ${what}; last events ${JSON.stringify(rig.events().slice(-5))}`,
  );
}

const runs = (rig: Rig, host: string): boolean =>
  rig.hosts().some((view) => view.host === host && view.runs);

function hasTurned(rig: Rig, name: string, via: string, since: Micros): boolean {
  return rig
    .events()
    .some(
      (it) =>
        it.at >= since && it.source === `switch ${name}` && it.what === "way" && it["via"] === via,
    );
}

await t.test(
  "clients at both sites survive a cut LAN link, a cut trunk and a takeover",
  async (t) => {
    const runDir = t.testdir();
    const spec = {
      seed: 1,
      quorum: "two",
      switches: "two",
      confirmAfterRestart: true,
      preferred: "a",
      memoryPages: 64,
      volumeBlocks: 16_384,
      peerLoss: "preferred",
      release: "received",
      mismatch: "keep-active",
      level: 2,
      bootDelayMs: 0,
      linkDelayMs: 0,
      stallMs: 0,
    } as const;
    const rig = await startLocal(spec, { runDir, scenario: "sites", env });
    t.teardown(() => rig.teardown());
    const isDuplex = (): boolean => rig.hosts().every(({ derived }) => derived === "duplex");
    await until(rig, () => isDuplex() && runs(rig, "a"), "duplex, host a runs the VM");
    const load = {
      kind: "reference",
      clients: 4,
      thinkMs: 5,
      warmUpMs: 0,
      calmMs: 0,
      seed: 1,
    } as const;
    const workload = await rig.startWorkload({ ...load, sites: ["a", "b"] });
    await workload.phase("fault");
    const untilServed = async (what: string): Promise<void> => {
      const since = rig.now();
      const acks = (site: string): number =>
        operationsOf(readHistory(`${runDir}/history.ndjson`).lines).filter(
          (it) => it.site === site && it.end.kind === "ok" && it.end.at >= since,
        ).length;
      const isServed = (): boolean => acks("s1") > 20 && acks("s2") > 20;
      await until(rig, isServed, `clients at both sites are served ${what}`);
    };
    const cutAt = await rig.cut(["a>s1/lan"], "blackhole", "both");
    await until(rig, () => hasTurned(rig, "s1", "trunk", cutAt), "site a is served over the trunk");
    await untilServed("over the trunk");
    const mendedAt = rig.now();
    await rig.mend(["a>s1/lan"]);
    await until(rig, () => hasTurned(rig, "s1", "lan", mendedAt), "site a is back on its own link");
    await rig.cut(["s1>s2/trunk"], "jam", "both");
    await untilServed("beside a jammed trunk");
    await rig.kill("a");
    await until(rig, () => runs(rig, "b"), "host b took over");
    await untilServed("after the takeover");
    await rig.mend(["s1>s2/trunk"]);
    await workload.finish(rig.now() + 10_000 * MS);
    await rig.quiesce();
    t.same(await rig.teardown(), [], "nothing is left");
    const { lines } = readHistory(`${runDir}/history.ndjson`);
    const operations = operationsOf(lines);
    for (const { name, verdict, why } of [
      judgeLinearizability(operationsOf(lines)).check,
      checkDurability(operations, rig.events()).check,
      checkOneRunner(rig.events()).check,
    ]) {
      t.equal(verdict, "pass", `${name}: ${why}`);
    }
  },
);
