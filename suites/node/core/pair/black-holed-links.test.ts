/**
 * A black-holed link drops every frame but closes no connection. It costs one failure timeout, and
 * never the service.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `alink0` and `alink1` are the replication links. A hello starts or answers a handshake.
 *
 * Rule numbers refer to docs/internals/protocol.
 */

import t from "tap";
import {
  assertInSync,
  pairWithWrites,
  RUNS_STANDALONE,
  startedPair,
} from "../support/schedules.ts";
import { blocksOf, closeLink, inputEvery, statusOf } from "../support/world.ts";
import { at, createWorld, runTo } from "../support/world-state.ts";

/** A delay that never ends in a test, in milliseconds. */
const NEVER_ARRIVES = 1e9;

await t.test("a black-holed replication link costs one failure timeout, not the service", (t) => {
  // alink0 carries the stream, and drops everything without closing. Heartbeats continue over
  // alink1 and mgmt, so neither host is suspected.
  // Regression: a session keeps to one link (rule P26), and changed it only when that link closed,
  // so the mirrored write and the guest waited indefinitely.
  const world = pairWithWrites();
  at(world, 2_000, () => {
    world.delay = (link) => (link === "alink0" ? NEVER_ARRIVES : 0.3);
  });
  inputEvery(world, 2_100, 3_000, 100);
  runTo(world, 2_150);
  t.equal(statusOf(world, "a").completed, 11, "the first write after it waits");
  runTo(world, 2_240);
  assertInSync(t, world);
  t.equal(
    statusOf(world, "a").completed,
    13,
    "it completes after a failure timeout and a heartbeat, as does the next",
  );
  runTo(world, 3_050);
  assertInSync(t, world);
  t.equal(statusOf(world, "a").completed, 20, "and so are all others");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

await t.test("a hello lost on a black-holed link is resent over the other one", (t) => {
  // alink0 is up at both ends but drops everything. Regression: `a`, which starts each handshake,
  // sent every hello over the first replication link that was up.
  const world = createWorld();
  world.delay = (link) => (link === "alink0" ? NEVER_ARRIVES : 0.3);
  startedPair(world);
  runTo(world, 1_000);
  assertInSync(t, world);
  t.end();
});

await t.test(
  "the active host goes standalone if both replication links are black-holed but mgmt works",
  (t) => {
    const world = pairWithWrites();
    at(world, 2_000, () => {
      world.delay = (link) => (link === "mgmt" ? 0.3 : NEVER_ARRIVES);
    });
    inputEvery(world, 2_100, 3_000, 100);
    runTo(world, 3_050);
    t.match(
      statusOf(world, "a"),
      RUNS_STANDALONE,
      "nothing can be mirrored, and no write waits for it",
    );
    t.match(statusOf(world, "b"), { running: false });
    t.equal(statusOf(world, "a").completed, 20);
    t.end();
  },
);

await t.test("a path that the peer closes as silent does not delay failure detection", (t) => {
  // 1. Every link is black-holed.
  // 2. `b` notices slightly earlier and closes alink0, and that close still reaches `a`.
  // Regression: a closed path restarted its timer, so `a` suspected `b` a whole failure timeout
  // late.
  const world = pairWithWrites();
  at(world, 2_000, () => {
    world.delay = () => NEVER_ARRIVES;
  });
  at(world, 2_190, () => closeLink(world, "alink0"));
  runTo(world, 2_260);
  const suspected = world.notes.find(({ host, note }) => host === "a" && note.what === "suspect");
  t.ok(
    suspected !== undefined && suspected.time >= 2_180 && suspected.time < 2_220,
    `${suspected?.time}`,
  );
  t.match(statusOf(world, "a"), RUNS_STANDALONE);
  t.end();
});
