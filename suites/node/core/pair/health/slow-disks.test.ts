/**
 * A host gives up its slow disk only if the peer's is much faster (rule P35). Otherwise the pair
 * would lose its redundancy and gain no speed. The tests script two hosts (support/world.ts). Host
 * a is active, and times are virtual milliseconds. Rule numbers refer to docs/internals/protocol.
 */
import t from "tap";
import { DEFAULT_POLICY } from "../../../../../node/core/pair/contract/policy.ts";
import { crash, pairWithWrites } from "../../support/schedules.ts";
import { inputEvery, statusOf } from "../../support/world.ts";
import { at, createWorld, type Host, runTo, type World } from "../../support/world-state.ts";
import { run } from "./run.ts";

/** How long a commit takes on each host, by the time since the fault began. */
type Disks = Record<Host, (sinceMs: number) => number>;

const FAULT_AT = 2_000;
const always = (ms: number) => () => ms;

function slowed(disks: Disks, forMs: number): World {
  const policies = { release: "received", mismatch: "keep-active" } as const;
  const world = pairWithWrites(createWorld(undefined, { ...policies, policy: DEFAULT_POLICY }));
  at(world, FAULT_AT, () => {
    world.commitTime = (host) => disks[host](world.now - FAULT_AT);
  });
  inputEvery(world, FAULT_AT + 1, FAULT_AT + forMs, 50);
  runTo(world, FAULT_AT + forMs);
  return world;
}

/** The first host that gave up its disk or its peer. */
function firstToDrop(disks: Disks, forMs = 4_000): Host | undefined {
  return slowed(disks, forMs).notes.find(
    ({ note }) => note.what === "alert" && ["disk-dead", "replication-slow"].includes(note.code),
  )?.host;
}

await t.test("the standby takes over after both disks were equally slow", async (t) => {
  const world = slowed({ a: always(150), b: always(150) }, 2_000);
  crash(world, "a");
  runTo(world, 8_000);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true });
});

await t.test("both disks stay in service while neither is much faster", async (t) => {
  const cases: Record<string, Disks> = {
    "the active host's is slower": { a: always(200), b: always(150) },
    "the standby's is slower": { a: always(150), b: always(200) },
    "only the standby's counts as slow": { a: always(80), b: always(120) },
    "only the active host's counts as slow": { a: always(120), b: always(80) },
    "one starts later": { a: (ms) => (ms < 500 ? 1 : 150), b: always(150) },
    "one recovers a little earlier": {
      a: (ms) => (ms < 2_000 ? 150 : 1),
      b: (ms) => (ms < 2_400 ? 150 : 1),
    },
    "both stall": { a: (ms) => (ms < 1_000 ? 2_500 : 1), b: (ms) => (ms < 1_000 ? 2_500 : 1) },
  };
  for (const [name, disks] of Object.entries(cases)) t.equal(firstToDrop(disks), undefined, name);
  t.equal(
    firstToDrop({ a: always(1_200), b: always(1_800) }, 8_000),
    undefined,
    "nor is a slow peer dropped",
  );
});

await t.test("a disk that is much slower than the other is given up", async (t) => {
  t.equal(firstToDrop({ a: always(1), b: always(150) }), "b");
  t.equal(firstToDrop({ a: always(60), b: always(150) }), "b");
  t.equal(firstToDrop({ a: always(120), b: always(500) }), "b");
  t.equal(firstToDrop({ a: always(500), b: always(120) }), "a");
  t.equal(firstToDrop({ a: (ms) => (ms < 1_500 ? 150 : 1), b: always(150) }), "b", "a recovered");
});

await t.test("an unreadable disk is given up although the other is slow", async (t) => {
  const broken = { atMs: 0, fault: "break-disk", forMs: 2_000 };
  const { problems, eventsNamed } = await run([
    { ...broken, on: "a", how: "slow", slowMs: 150 },
    { ...broken, on: "b", how: "read-error" },
  ]);
  t.same(problems, []);
  t.match(eventsNamed("reattached"), { length: 1, 0: { source: "host b" } });
});
