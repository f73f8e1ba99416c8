/**
 * Swarm testing: a profile, such as `network` or `disk`, generates a random fault plan from a seed.
 * The same profile and seed always give the same plan, which can be stored, loaded and run. The
 * random choices for one step do not affect another. Plans of many seeds are compared as data, and
 * the first few must pass in the simulator.
 */

import t from "tap";
import { damagesData } from "../../../../chaos/faults/registry.ts";
import { parsePlan } from "../../../../chaos/plan/plan.ts";
import { isFaultStep, nameOfStep, type PlanStep } from "../../../../chaos/plan/steps.ts";
import { planSwarm, profileNamed } from "../../../../chaos/random/draw-plan.ts";
import { PROFILES, type ProfileName } from "../../../../harness/rig/profiles.ts";
import { fullSizeTest } from "../../../support/size.ts";
import { passes } from "../../passes.ts";

const SEEDS = Array.from({ length: 300 }, (_, index) => index + 1);

const plan = (profile: ProfileName, seed: number) => planSwarm(profile, { seed, bed: "sim" });

const kindOf = (step: ReturnType<typeof plan>["steps"][number]): string =>
  isFaultStep(step) ? step.fault : step.operator;

const isOutside = (step: PlanStep): boolean => isFaultStep(step) && step.budget === "outside";

await t.test("some plans damage the last good copy, and require only safety", async (t) => {
  const plans = SEEDS.map((seed) => plan("everything", seed));
  const lastCopy = plans.filter(({ steps }) => steps.some(isOutside));
  t.same(new Set(lastCopy.map(({ converge }) => converge)), new Set(["safety-only"]));
  for (const fault of ["damage-disk", "rot-disk"]) {
    const drawn = lastCopy.find(({ steps }) => steps.some((step) => kindOf(step) === fault));
    t.ok(drawn, fault);
    if (drawn !== undefined) await passes(t, drawn, `seed ${drawn.seed}`);
  }
});

await t.test("a random plan is plain data, the same every time", (t) => {
  for (const profile of PROFILES) {
    for (const seed of SEEDS.slice(0, 50)) {
      const drawn = plan(profile, seed);
      t.same(plan(profile, seed), drawn);
      t.same(
        parsePlan(JSON.stringify(drawn), "plan.json"),
        drawn,
        `${profile} ${seed} is read back`,
      );
    }
  }
  t.equal(profileNamed("swarm/power"), "power");
  t.equal(profileNamed("swarm/none"), null);
  t.end();
});

await t.test("each profile uses its own fault families, and `everything` uses all", (t) => {
  const kindsOf = (profile: ProfileName): ReadonlySet<string> =>
    new Set(SEEDS.flatMap((seed) => plan(profile, seed).steps.map(kindOf)));
  t.equal(kindsOf("calm").size, 0);
  t.notOk(kindsOf("network").has("restart-host"));
  t.notOk(kindsOf("power").has("blackhole-link"));
  for (const kind of ["blank-disk", "old-disk"]) t.ok(kindsOf("disk").has(kind));
  const all = kindsOf("everything");
  for (const kind of [
    ...["restart-host", "pause-host", "cut-power", "kill-quorum", "isolate-host", "switch-over"],
    ...["refuse-link", "blackhole-link", "jam-link", "delay-link", "blank-disk", "old-disk"],
    ...["break-disk", "rot-disk", "lose-flushes", "misdirect-write", "damage-disk"],
  ]) {
    t.ok(all.has(kind), kind);
  }
  const sizes = SEEDS.map((seed) => new Set(plan("everything", seed).steps.map(kindOf)).size);
  t.ok(Math.min(...sizes) < 4 && Math.max(...sizes) > 6, "seeds differ in what exists at all");
  t.end();
});

await t.test("plans erase and garble every part of a disk, running and stopped", (t) => {
  const steps = SEEDS.flatMap((seed) => plan("disk", seed).steps);
  const drawn = new Set(
    steps.flatMap((step) => ("part" in step ? `${step.fault} ${step.how} ${step.part}` : [])),
  );
  for (const how of ["zero", "garble"]) {
    for (const part of ["checksums", "intents", "dirty-map", "headers", "data"])
      for (const fault of ["rot-disk", "damage-disk"])
        t.ok(drawn.has(`${fault} ${how} ${part}`), `${fault} ${how} ${part}`);
    t.ok(drawn.has(`rot-disk ${how} superblock`), `${how} superblock`);
  }
  t.end();
});

await t.test("plans vary the load, the timeout and the link quality", (t) => {
  const plans = SEEDS.map((seed) => plan("everything", seed));
  const loads = plans.map(({ workload }) => workload.spec);
  const steps = plans.flatMap((drawn) => drawn.steps);
  const drawn = {
    "one client": loads.some(({ clients }) => clients === 1),
    "many clients": loads.some(({ clients }) => clients > 48),
    "a burst": loads.some(({ clients, thinkMs }) => clients >= 8 && thinkMs < 10),
    "small values": loads.some(({ valueBytes }) => valueBytes < 40),
    "values larger than a block": loads.some(({ valueBytes }) => valueBytes > 4_096),
    "idle connections": loads.some(({ idleClients = 0 }) => idleClients > 0),
    "a long timeout": plans.some(({ topology }) => (topology.failureTimeout ?? 0) >= 1_000),
    "loss with jitter": steps.some(
      (step) => "jitterMs" in step && step.jitterMs > 0 && (step.lossPercent ?? 0) > 0,
    ),
    "a migration on a slow disk": steps.some((step, index) => {
      const next = steps[index + 1];
      return (
        "how" in step && step.how === "slow" && next !== undefined && kindOf(next) === "migrate"
      );
    }),
  };
  for (const [what, isDrawn] of Object.entries(drawn)) t.ok(isDrawn, what);
  t.end();
});

await t.test("a pair without a quorum service need not survive a data-damaging fault", (t) => {
  // Such a pair is never redundant enough to lose a copy. A step that damages data would wait for
  // that in vain, while the load overwrites the keys that the run must read back.
  const plans = SEEDS.map((seed) => plan("disk", seed));
  const bare = plans.filter(({ topology }) => topology.quorum === "none");
  t.ok(bare.length > 30, `${bare.length} plans have none`);
  for (const { seed, steps } of bare)
    t.notOk(
      steps.some((step) => damagesData(nameOfStep(step)) && !isOutside(step)),
      `seed ${seed}`,
    );
  t.ok(plans.some(({ steps }) => steps.some((step) => damagesData(nameOfStep(step)))));
  t.end();
});

await t.test("a seed's verdict does not depend on the speed of this machine", async (t) => {
  // With a wall-clock budget for the checker, suspending a campaign would make a seed `unknown`.
  const drawn = planSwarm("everything", { seed: 6_695, bed: "sim" });
  // Deleting the stub uncovers the real `now` on the prototype.
  t.teardown(() => Reflect.deleteProperty(performance, "now"));
  let hours = 0;
  performance.now = () => {
    hours += 1;
    return hours * 3_600_000;
  };
  await passes(t, drawn, "an hour passes whenever somebody asks");
  t.ok(hours > 0, "somebody asked");
});

await t.test("a guest that the load has filled still counts as serving", async (t) => {
  // Busy clients fill this plan's small volume, and the guest then refuses about a third of the writes.
  const drawn = plan("everything", 300);
  t.match(drawn.topology, { volumeBlocks: 48 });
  await passes(t, drawn, "refusals for lack of memory");
});

for (const [level, seeds] of [
  [2, 16],
  [3, 8],
] as const) {
  await fullSizeTest(`the first ${seeds} seeds of everything at Level ${level}`, async (t) => {
    for (const seed of SEEDS.slice(0, seeds)) {
      await passes(t, planSwarm("everything", { seed, bed: "sim", level }), `seed ${seed}`);
    }
  });
}

await t.test("a standby that is ahead with repeated contents passes in `writes`", async (t) => {
  const drawn = planSwarm("writes", { seed: 2, bed: "sim", level: 3 });
  t.match(drawn.workload.spec, { workload: "overwrite", thinkMs: 0, valueBytes: 32_768 });
  await passes(t, drawn, "its checksum alone would make it look stale");
});
