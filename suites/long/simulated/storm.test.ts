/**
 * A storm is a seeded simulation of a few link cuts of any kind and direction, heals and kills. No
 * storm may violate an invariant or lose an acknowledged write. The invariants run after every
 * step, and the history checkers at the end. Surviving hosts must reconnect afterwards. Service is
 * not required, since a storm may leave no host that is permitted to run the VM.
 *
 * A `rig` is the handle that controls a simulated cluster. Its `marks` are coverage points: rare
 * branches of the protocol that the run reached.
 */

import t from "tap";
import { type Draws, forkDraws } from "../../../harness/bed/sim/draws.ts";
import { auditDisks } from "../../../harness/check/disk/divergence.ts";
import { checkDurability } from "../../../harness/check/durability/durability.ts";
import { checkInvariants } from "../../../harness/check/invariants.ts";
import { judgeLinearizability } from "../../../harness/check/linearizability/linearizability.ts";
import { checkOneRunner } from "../../../harness/check/pair/one-runner.ts";
import { operationsOf } from "../../../harness/check/shared/operations.ts";
import type { CheckResult } from "../../../harness/record/types.ts";
import type { SimPairRig } from "../../../harness/systems/pair/sim/sim-rig.ts";
import { startSim } from "../../../harness/systems/pair/sim/start-sim.ts";
import { BASE_SPEC } from "../../support/spec.ts";

/** A few seeds, plus the regressions 737 and 971, in which every handshake reply arrived late. */
const SEEDS = [...Array.from({ length: 16 }, (_, index) => index + 1), 737, 971];
/** Only a storm that ends with service shows that its writes have survived. Most must do so. */
const READ_BACK_MIN = 15;
const SECOND_US = 1_000_000;
const KINDS = ["refuse", "blackhole", "jam"] as const;
const DIRECTIONS = ["both", "forward", "backward"] as const;

async function storm(seed: number): Promise<SimPairRig> {
  const draws = forkDraws(seed, "storm");
  const rig = await startSim(
    {
      ...BASE_SPEC,
      seed,
      quorum: draws.chance(850) ? "one" : "none",
      preferred: draws.chance(500) ? "a" : "b",
      volumeBlocks: 16_384,
      linkDelayMs: draws.chance(200) ? draws.between(1, 10) : 0,
    },
    { scenario: "storm", runDir: null, isEncoded: draws.chance(200) },
  );
  const spec = { kind: "reference", clients: 4, thinkMs: 100, warmUpMs: 0, calmMs: 0 } as const;
  const workload = await rig.startWorkload({ ...spec, seed });
  await rig.until(rig.now() + draws.below(SECOND_US));
  await workload.phase("fault");
  const blows = draws.between(2, 8);
  for (let blow = 0; blow < blows; blow += 1) {
    await strike(rig, draws);
    await rig.until(rig.now() + draws.below(draws.chance(500) ? 60_000 : 800_000));
  }
  await rig.mend(rig.topology.links.map(({ id }) => id));
  await rig.until(rig.now() + 2 * SECOND_US);
  t.ok(
    await rig.waitFor(() => isTogether(rig), rig.now() + SECOND_US),
    `seed ${seed}: the hosts reconnect`,
  );
  await workload.finish(rig.now() + SECOND_US);
  await rig.quiesce();
  return rig;
}

/** Takes one random step: heals links, kills a process, or cuts links. */
async function strike(rig: SimPairRig, draws: Draws): Promise<void> {
  const { links, hosts, services } = rig.topology;
  const blow = draws.below(10);
  if (blow < 3) {
    await rig.mend(links.filter(() => draws.chance(700)).map(({ id }) => id));
    return;
  }
  const mortal = [...hosts, ...services];
  if (blow === 3 && draws.chance(500) && mortal.every((name) => rig.alive(name))) {
    await rig.kill(mortal[draws.below(mortal.length)] ?? "a");
    return;
  }
  const share = draws.chance(500) ? 250 : 900;
  const chosen = links.filter(({ channel }) => channel !== "lan" || draws.chance(100));
  const kind = KINDS[draws.below(KINDS.length)] ?? "jam";
  const direction = kind === "refuse" ? "both" : DIRECTIONS[draws.below(DIRECTIONS.length)];
  const ids = chosen.filter(() => draws.chance(share)).map(({ id }) => id);
  await rig.cut(ids, kind, direction ?? "both");
}

/** Two live, connected hosts have a session, unless one has withdrawn and sends nothing. */
function isTogether(rig: SimPairRig): boolean {
  const peeks = rig.topology.hosts.map((host) => rig.peek(host));
  if (peeks.some((peek) => peek === null || peek.barred !== null)) return true;
  const [low, high] = peeks.map((peek) => peek?.session?.id);
  return low !== undefined && low === high;
}

function judge(rig: SimPairRig): readonly CheckResult[] {
  const [left, right] = rig.disks();
  if (left === undefined || right === undefined) throw new Error("there are not two disks");
  const events = rig.events();
  return [
    checkInvariants(events),
    judgeLinearizability(operationsOf(rig.history)).check,
    checkDurability(operationsOf(rig.history), events).check,
    checkOneRunner(events).check,
    auditDisks(left, right, { mustBeEqual: false }).check,
  ];
}

await t.test("no storm violates an invariant or loses an acknowledged write", async (t) => {
  const marks = new Set<string>();
  let readBack = 0;
  for (const seed of SEEDS) {
    const rig = await storm(seed);
    const isServed = rig.hosts().some(({ alive, runs, suspended }) => alive && runs && !suspended);
    // Without service, no write can be read back.
    const unreadable = isServed ? "" : "durability";
    const results = judge(rig);
    const durability = results.find(({ name }) => name === "durability");
    if (durability?.verdict === "pass" && durability.isSkipped !== true) readBack += 1;
    const failed = results.filter(({ name, verdict }) =>
      name === unreadable ? verdict === "fail" : verdict !== "pass",
    );
    t.same(failed, [], `seed ${seed}`);
    for (const mark of rig.marks.keys()) marks.add(mark);
  }
  t.ok(
    readBack >= READ_BACK_MIN,
    `${readBack} of ${SEEDS.length} storms had their writes read back`,
  );
  for (const mark of ["claim-cancelled", "writes-sent-again", "claim-refused", "reconnect-D12"]) {
    t.ok(marks.has(mark), `the storms reach ${mark}`);
  }
  t.end();
});
