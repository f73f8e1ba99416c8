/**
 * Every fault breaks what it names, and reports whether it took effect (`hasBitten`). Healing is
 * idempotent, even after a partial injection. Each fault runs against an in-memory fake of the rig
 * (the harness's handle on a cluster), then in the simulator. `jam-link` holds a link's bytes until
 * the heal, and `a>b/alink0` is a replication link from host a to host b.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import type { ActiveFault, FaultContext } from "../../../chaos/faults/fault.ts";
import { resolveLinks } from "../../../chaos/faults/link-target.ts";
import { describeFaults, type FaultSpec, inject } from "../../../chaos/faults/registry.ts";
import type { PairRig } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { startSim } from "../../../harness/systems/pair/sim/start-sim.ts";
import type { Wrongs } from "../fake-parts.ts";
import { createFakeRig, type FakeRig } from "../fake-rig.ts";
import { both, CASES, HARDWARE_FAULTS, SERVER_FAULTS, TOPOLOGY_FAULTS } from "../fault-cases.ts";

const root = mkdtempSync(join(tmpdir(), "faultline-faults-"));
t.teardown(() => rmSync(root, { recursive: true, force: true }));

const NONE: FaultContext = { images: [] };

const IMAGES: FaultContext = {
  images: [
    { host: "a", at: 5 },
    { host: "b", at: 6 },
  ],
};

function fakeRig(wrongs: Wrongs = {}): FakeRig {
  return createFakeRig("a", root, wrongs);
}

/** Injects the fault, then lets 20 ms pass so that it can take effect. */
async function strike(spec: FaultSpec, rig: PairRig, context = IMAGES): Promise<ActiveFault> {
  const fault = await inject(spec, rig, context);
  await rig.until(rig.now() + 20_000);
  return fault;
}

await t.test("every registered fault has a test case", (t) => {
  t.same(
    describeFaults().map(({ fault }) => fault),
    [...Object.keys(CASES), ...TOPOLOGY_FAULTS, ...HARDWARE_FAULTS, ...SERVER_FAULTS].sort(
      (left, right) => (left < right ? -1 : 1),
    ),
  );
  t.end();
});

for (const [kind, { spec, injected, healed, target, ineffective, why }] of Object.entries(CASES)) {
  await t.test(`${kind} breaks what it names, proves it, and is undone`, async (t) => {
    const rig = fakeRig();
    const before = rig.now();
    const fault = await strike(spec, rig);
    t.same(rig.calls, injected);
    t.equal(fault.target, target);
    t.equal(fault.at, before, "the fault instant is before the first call");
    t.match(fault.proof(), { hasBitten: true, why: /./ });
    await fault.heal();
    await fault.heal();
    t.same(new Set(rig.calls.slice(injected.length)), new Set(healed), "healing twice is harmless");
    t.same([rig.cutLinks.size, rig.slowLinks.size, rig.isPaused(target)], [0, 0, false]);
  });

  await t.test(`${kind} reports when it had no effect`, async (t) => {
    const fault = await strike(spec, fakeRig(ineffective));
    t.match(fault.proof(), { hasBitten: false, why });
    await fault.heal();
  });
}

for (const spec of [
  { fault: "cut-power", first: "a", forMs: 500, secondAfterMs: 3_000 },
  { fault: "restart-host", on: "a" },
  { fault: "rot-disk", on: "a", blocks: 1, place: 0 },
] as const) {
  await t.test(
    `healing ${spec.fault} does not restart a host that was killed for good`,
    async (t) => {
      const rig = fakeRig();
      const before = await strike(spec, rig);
      await rig.start("a");
      await strike({ fault: "kill-host", on: "a" }, rig);
      await before.heal();
      t.notOk(rig.alive("a"));
    },
  );
}

await t.test("a process that is dead already is not killed again", async (t) => {
  const rig = fakeRig();
  await strike({ fault: "restart-host", on: "b" }, rig);
  const second = await strike({ fault: "kill-host", on: "b" }, rig);
  t.match(second.proof(), { hasBitten: false, why: /b was dead before its kill/ });
  await rig.start("b");
  const third = await strike({ fault: "kill-host", on: "b" }, rig);
  t.match(third.proof(), { hasBitten: true }, "its next incarnation is killed again");
});

await t.test("a pause still counts if the host is killed during it", async (t) => {
  const rig = fakeRig();
  const hang = await strike({ fault: "pause-host", on: "a" }, rig);
  await rig.kill("a");
  t.match(hang.proof(), { hasBitten: true, why: /until it was killed/ });
  const other = await strike({ fault: "pause-host", on: "b" }, rig);
  await rig.resume("b");
  t.match(other.proof(), { hasBitten: false, why: /resumed before/ });
});

await t.test("a cut that fails half-way leaves no link cut", async (t) => {
  const rig = fakeRig();
  const cut = rig.cut.bind(rig);
  rig.cut = async (links, kind, direction) => {
    await cut(links.slice(0, 2), kind, direction);
    throw new HarnessError("PROXY_FAILED", "half", { hint: "None." });
  };
  const delay = rig.delay.bind(rig);
  rig.delay = async (links, by, direction) => {
    if (rig.slowLinks.size === 1) throw new HarnessError("PROXY_FAILED", "half", { hint: "None." });
    return delay(links, by, direction);
  };
  await t.rejects(inject(CASES["isolate-host"].spec, rig, NONE), { message: "half" });
  await t.rejects(inject({ fault: "jam-link", on: "b", way: "out" }, rig, NONE), {
    message: "half",
  });
  const slow = {
    fault: "delay-link",
    on: "a",
    latencyMs: 5,
    jitterMs: 0,
    rateKBps: 0,
    ...both,
  } as const;
  await t.rejects(inject(slow, rig, NONE), { message: "half" });
  t.same([rig.cutLinks.size, rig.slowLinks.size], [0, 0]);
});

await t.test("a disk that cannot be exchanged leaves its host alive", async (t) => {
  const rig = fakeRig({ diskStuck: true });
  await t.rejects(inject({ fault: "blank-disk", on: "b" }, rig, NONE), { code: "BAD_DISK" });
  t.equal(rig.alive("b"), true);
  t.same(rig.calls.at(-1), "start b");
});

await t.test("an old disk without an image is refused before anything is killed", async (t) => {
  const rig = fakeRig();
  await t.rejects(inject(CASES["old-disk"].spec, rig, NONE), { code: "BAD_SCENARIO" });
  t.same(rig.calls, []);
});

await t.test("healing one of two cuts of a link leaves the other", async (t) => {
  const rig = fakeRig();
  const first = await inject({ fault: "jam-link", on: "a>b/alink0", ...both }, rig, NONE);
  const second = await inject({ fault: "isolate-host", on: "a", cut: "blackhole" }, rig, NONE);
  t.equal(rig.cutLinks.get("a>b/alink0"), "blackhole both", "the newer one counts");
  await second.heal();
  t.same([...rig.cutLinks], [["a>b/alink0", "jam both"]], "then the older one again");
  await second.heal();
  t.same([...rig.cutLinks], [["a>b/alink0", "jam both"]]);
  await first.heal();
  t.same([...rig.cutLinks], []);
  const third = await inject({ fault: "jam-link", on: "a>b/alink0", ...both }, rig, NONE);
  const fourth = await inject({ fault: "refuse-link", on: "a>b/alink0" }, rig, NONE);
  await third.heal();
  t.same([...rig.cutLinks], [["a>b/alink0", "refuse both"]], "in either order");
  await fourth.heal();
  t.same([...rig.cutLinks], []);
});

await t.test("a host that is paused twice resumes when both pauses end", async (t) => {
  const rig = fakeRig();
  for (const fault of ["pause-host", "pause-machine"] as const) {
    const first = await inject({ fault, on: "a" }, rig, NONE);
    const second = await inject({ fault, on: "a" }, rig, NONE);
    const soFar = rig.calls.length;
    await first.heal();
    await first.heal();
    t.same(rig.calls.slice(soFar), [], `${fault}: the other one still holds it`);
    await second.heal();
    t.match(rig.calls.slice(soFar), [/^resume/]);
  }
});

await t.test("`out` is what the target sends, whichever end dialled", async (t) => {
  const rig = fakeRig();
  const spec = {
    fault: "blackhole-link",
    on: "b",
    channels: ["alink", "mgmt"],
    way: "both",
  } satisfies FaultSpec;
  const out = await inject({ ...spec, way: "out" }, rig, NONE);
  const backward = "blackhole backward";
  t.same(Object.fromEntries(rig.cutLinks), {
    "a>b/alink0": backward,
    "a>b/alink1": backward,
    "b>a/mgmt": "blackhole forward",
  });
  await out.heal();
  await inject({ ...spec, way: "in" }, rig, NONE);
  t.equal(rig.cutLinks.get("b>a/mgmt"), backward);
});

await t.test("a target that is missing or of the wrong kind is refused", async (t) => {
  const rig = fakeRig();
  const specs: readonly FaultSpec[] = [
    { fault: "kill-host", on: "c" },
    { fault: "kill-host", on: "q1" },
    { fault: "kill-quorum", on: "a" },
    { fault: "pause-host", on: "s1" },
    { fault: "refuse-link", on: "a", channels: ["wan"] },
    { fault: "jam-link", on: "a>c/alink0", ...both },
  ];
  for (const spec of specs) {
    await t.rejects(inject(spec, rig, NONE), { code: "BAD_SCENARIO" }, JSON.stringify(spec));
  }
  t.same(rig.calls, []);
});

/** A simulated pair, redundant and under load. */
async function simRig(seed: number, switches: "one" | "two" = "one"): Promise<PairRig> {
  const rig = await startSim(
    {
      seed,
      quorum: "one",
      switches,
      confirmAfterRestart: false,
      preferred: "a",
      memoryPages: 64,
      level: 2,
      volumeBlocks: 16_384,
      peerLoss: "preferred",
      release: "received",
      mismatch: "keep-active",
      bootDelayMs: 0,
      linkDelayMs: 0,
      stallMs: 0,
    },
    { scenario: "faults", runDir: null },
  );
  const load = { kind: "reference", clients: 4, thinkMs: 100, warmUpMs: 0, calmMs: 0 } as const;
  await rig.startWorkload({ ...load, seed });
  await rig.until(rig.now() + 200_000);
  return rig;
}

await t.test(
  "in simulated time every fault bites, and the pair lives on when healed",
  async (t) => {
    for (const [kind, { spec }] of Object.entries(CASES)) {
      // A bit flip is detected only in lockstep and under load: see level3/bitflip-standby.
      if (kind === "memory-bitflip") continue;
      const rig = await simRig(3);
      const images = await Promise.all(rig.topology.hosts.map((host) => rig.saveDisk(host)));
      await rig.until(rig.now() + 100_000);
      const fault = await inject(spec, rig, { images });
      await rig.until(rig.now() + 400_000);
      t.match(fault.proof(), { hasBitten: true }, kind);
      await fault.heal();
      const isServed = (): boolean => rig.hosts().some(({ alive, runs }) => alive && runs);
      t.ok(await rig.waitFor(isServed, rig.now() + 5_000_000), `${kind}: served`);
      const broken = rig.events().filter(({ source }) => source === "invariant");
      t.same(broken, [], `${kind} breaks no rule`);
    }
  },
);

await t.test("in the simulator, a fault without effect is reported as such", async (t) => {
  const rig = await simRig(4);
  const images = await Promise.all(rig.topology.hosts.map((host) => rig.saveDisk(host)));
  const dead = await inject({ fault: "restart-host", on: "b" }, rig, NONE);
  const again = await inject({ fault: "kill-host", on: "b" }, rig, NONE);
  t.match([dead.proof(), again.proof()], [{ hasBitten: true }, { hasBitten: false }]);
  const lan = await inject({ fault: "jam-link", on: "b>s1/lan", ...both }, rig, NONE);
  await rig.until(rig.now() + 100_000);
  t.match(
    lan.proof(),
    { hasBitten: false, why: /nothing was stopped/ },
    "that link carries no traffic",
  );
  await rig.kill("a");
  const [image = null] = images;
  await rig.replaceDisk("a", image);
  t.equal(await rig.replaceDisk("a", image), 0, "the same disk once more");
});

await t.test("`between-sites` selects the links with one end at each site", async (t) => {
  const rig = await simRig(5, "two");
  const { links } = resolveLinks({ on: "between-sites", way: "both" }, rig);
  t.same(
    links.map(({ id }) => id).sort((left, right) => (left < right ? -1 : 1)),
    ["a>b/alink0", "a>b/alink1", "a>s2/lan", "b>a/mgmt", "b>s1/lan", "s1>s2/trunk"],
  );
  const few = resolveLinks({ on: "between-sites", way: "both", channels: ["trunk"] }, rig);
  t.equal(few.links.length, 1);
  t.throws(() => resolveLinks({ on: "between-sites", way: "both" }, fakeRig()), {
    code: "BAD_SCENARIO",
  });
});
