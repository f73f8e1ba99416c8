/**
 * Unexpected or missing frames between the hosts do no harm. Random fault plans do not produce
 * them, so each test forges one (node/core/pair/contract/frames.ts defines them). The host must
 * report the expected coverage point (`mark`), which names the branch that it took, and the pair
 * must keep serving with equal copies.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - An `elected` host may continue unasked, because its peer has `ceded` (agreed not to).
 * - The pair arms by registering with a quorum service, and disarms by electing one host.
 * - A machine is one host's instance of the VM. Level 2 mirrors the disk, and Level 3 also runs
 *   both instances in lockstep. A join starts lockstep from a snapshot.
 * - The page is a host's persisted metadata. Intents are the bits of the write-intent log.
 * - `alink0` and `alink1` are the replication links.
 * - Duplex means redundant.
 */
import t from "tap";
import type { HostMark } from "../../../../node/core/marks.ts";
import type { PeerBody } from "../../../../node/core/pair/contract/frames.ts";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import { alertCodesOf, assertDuplex, pairWithWrites, resyncingPair } from "../support/schedules.ts";
import {
  closeLink,
  cutService,
  healService,
  inputEvery,
  openLink,
  statusOf,
} from "../support/world.ts";
import { at, type Host, runTo } from "../support/world-state.ts";

const GEN = { n: 9, id: "9".repeat(32), kind: "joint", by: "a" } as const;
const BOOT = { n: 9, id: "8".repeat(32) };
const DATA = new Uint8Array(BLOCK_SIZE);
const WRITE = { number: 9_999, epoch: 9, cause: 9, volume: 0, lba: 9, data: DATA, sum: 0 };
const BLOCK = { lba: 9, sum: 0, data: DATA };

interface UnexpectedFrame {
  readonly mark: HostMark;
  readonly body: PeerBody;
}

/** Frames that the standby receives. */
const BY_THE_ACTIVE_HOST: readonly UnexpectedFrame[] = [
  { mark: "armed-ignored", body: { kind: "armed", gen: GEN, arbiter: null } },
  {
    mark: "pair-ignored",
    body: { kind: "pair", gen: GEN, parent: GEN, history: [], vmBoot: null },
  },
  { mark: "ready-ignored", body: { kind: "ready", intents: [] } },
  { mark: "merged-ignored", body: { kind: "merged", extents: [] } },
  { mark: "copy-ignored", body: { kind: "copy", volume: 0, blocks: [BLOCK] } },
  { mark: "discard-ignored", body: { kind: "discard" } },
  { mark: "maps-ignored", body: { kind: "maps", base: null, dirty: [], intents: [] } },
  { mark: "mapped-ignored", body: { kind: "mapped", blocks: [] } },
  { mark: "log-without-a-machine", body: { kind: "log", entries: [] } },
  { mark: "machine-part-late", body: { kind: "machine-part", bytes: DATA, isLast: true } },
  { mark: "lockstep-ignored", body: { kind: "lockstep" } },
  { mark: "pass-ignored", body: { kind: "pass", term: 9, level: 2 } },
];

/** Frames that the active host receives. */
const BY_THE_STANDBY: readonly UnexpectedFrame[] = [
  { mark: "cede-ignored", body: { kind: "cede", gen: GEN } },
  { mark: "ceded-ignored", body: { kind: "ceded", gen: GEN } },
  { mark: "paired-ignored", body: { kind: "paired", gen: GEN } },
  { mark: "handover-ignored", body: { kind: "handover", vmBoot: BOOT } },
  { mark: "write-not-taken", body: { kind: "write", write: WRITE, isMoreDue: false } },
  {
    mark: "join-refused",
    body: { kind: "join", vmBoot: BOOT, last: 9, time: 9, term: 9, level: 2, ended: [] },
  },
  {
    mark: "logged-ignored",
    body: { kind: "logged", received: 9, exec: 9, chains: [], pages: [] },
  },
];

/** Frames that the pair can lose for a while, because later ones repeat their content. */
const LOSABLE = { a: "clean-to", b: "wrote" } as const satisfies Record<Host, PeerBody["kind"]>;

for (const [from, mistakes] of [
  ["a", BY_THE_ACTIVE_HOST],
  ["b", BY_THE_STANDBY],
] as const) {
  for (const { mark, body } of mistakes) {
    await t.test(`${body.kind} from ${from}: ${mark}`, (t) => {
      const world = pairWithWrites();
      inputEvery(world, 1_000, 2_500, 50);
      let isDue = true;
      world.onSend = (frame, sender) => {
        if (!isDue || world.now < 1_200 || sender !== from) return frame;
        if (frame.body.kind !== LOSABLE[from]) return frame;
        isDue = false;
        return { ...frame, body };
      };
      runTo(world, 1_400);
      t.equal(isDue, false, "it was sent");
      t.ok(world.coveragePoints.has(mark), [...world.coveragePoints].join(", "));
      // A session that expects a reply gets it in the next session.
      at(world, 1_450, () => closeLink(world, "alink0"));
      at(world, 1_460, () => openLink(world, "alink0"));
      runTo(world, 6_000);
      assertDuplex(t, world, "a");
      t.end();
    });
  }
}

await t.test("a resync target acknowledges a block that it was never sent", (t) => {
  const world = resyncingPair();
  inputEvery(world, 10_100, 10_900, 50);
  world.onSend = ({ body, ...frame }) => ({
    ...frame,
    body: body.kind === "copied" ? { ...body, blocks: [...body.blocks, [77, 0]] } : body,
  });
  runTo(world, 15_000);
  t.ok(world.coveragePoints.has("copied-unasked"), [...world.coveragePoints].join(", "));
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("a reply to a heartbeat that was never sent gives no lease", (t) => {
  const world = pairWithWrites();
  world.onSend = ({ body, ...frame }) => ({
    ...frame,
    body: body.kind === "beat-ok" && world.now > 1_200 ? { ...body, seq: 0 } : body,
  });
  runTo(world, 1_600);
  t.ok(world.coveragePoints.has("beat-ok-late"));
  t.match(statusOf(world, "a"), { running: true, acceptsInput: false }, "a accepts no more input");
  t.end();
});

await t.test("a missing reply costs one step timeout", (t) => {
  for (const [answer, mark] of [
    ["paired", "step-timeout-pair"],
    ["ceded", "step-timeout-cede"],
  ] as const) {
    const world = resyncingPair();
    inputEvery(world, 10_100, 10_900, 50);
    // The quorum service is down for a while, so that the pair also disarms.
    at(world, 20_000, () => cutService(world));
    at(world, 23_000, () => healService(world));
    let isLost = false;
    world.onSend = (frame) => {
      if (isLost || frame.body.kind !== answer) return frame;
      isLost = true;
      return { ...frame, body: { kind: "clean-to", number: 0 } };
    };
    runTo(world, 32_000);
    t.ok(world.coveragePoints.has(mark), `${answer}: ${[...world.coveragePoints].join(", ")}`);
    assertDuplex(t, world, "a");
  }
  t.end();
});

await t.test("a pair returns to its preferred quorum service once that is stable", (t) => {
  const world = pairWithWrites();
  at(world, 1_000, () => cutService(world, "q1"));
  at(world, 1_000, () => healService(world, "q2"));
  at(world, 4_000, () => healService(world, "q1"));
  runTo(world, 13_000);
  t.equal(world.hosts.a.core.peek().page.arbiter?.service, "q2", "it has not been up for 10 s");
  runTo(world, 16_000);
  t.ok(world.coveragePoints.has("disarm-preferred-back"));
  t.equal(world.hosts.a.core.peek().page.arbiter?.service, "q1");
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("an unmarked difference raises an alert, and is resynced", (t) => {
  const world = resyncingPair();
  inputEvery(world, 10_100, 10_900, 50);
  at(world, 10_500, () => world.hosts.b.disk.blocks.set(1_000, new Uint8Array(BLOCK_SIZE).fill(7)));
  runTo(world, 16_000);
  t.ok(world.coveragePoints.has("silent-divergence"), [...world.coveragePoints].join(", "));
  t.ok(alertCodesOf(world, 10_000).includes("silent-divergence"), "an alert is raised");
  assertDuplex(t, world, "a");
  t.end();
});
