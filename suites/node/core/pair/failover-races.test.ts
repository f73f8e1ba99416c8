/**
 * Regression tests for races during failover.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host that loses its peer claims the
 *   VM from the quorum service, which grants it to one host. An `elected` host may continue
 *   unasked, because its peer has `ceded` (agreed not to).
 * - The pair arms by registering with a quorum service, and disarms by electing one host.
 * - A machine is one host's instance of the VM.
 * - The page is a host's persisted metadata. A generation is like a data generation UUID in DRBD.
 *   Intents are the bits of the write-intent log.
 * - `alink0` and `alink1` are the replication links. A hello starts or answers a handshake.
 * - A barred host may not boot the VM.
 *
 * Rule numbers refer to docs/internals/protocol.
 */
import t from "tap";
import { timingFor } from "../../../../node/core/timing.ts";
import { assertInSync, IN_SYNC, pairWithWrites, startedPair } from "../support/schedules.ts";
import {
  blocksOf,
  closeLink,
  cutService,
  healService,
  inputEvery,
  kill,
  missingOnPeer,
  openLink,
  openLinks,
  restart,
  startHost,
  statusOf,
} from "../support/world.ts";
import { deliver } from "../support/world-effects.ts";
import {
  at,
  blankDisk,
  createWorld,
  HOSTS,
  LINKS,
  runTo,
  type World,
} from "../support/world-state.ts";

/** Collects writes that completed, at any time, without the peer. */
function watchCompletion(world: World): ReadonlySet<string> {
  const missing = new Set<string>();
  world.afterEach = () => {
    for (const write of missingOnPeer(world)) missing.add(write);
  };
  return missing;
}

/** The hosts' events since a time, as one line each. */
function notesSince(world: World, since: number): readonly string[] {
  return world.notes
    .filter(({ time }) => time >= since)
    .map(({ time, host, note }) => `${time.toFixed(1)} ${host} ${JSON.stringify(note)}`);
}

await t.test("a standby that missed a boot's first heartbeat still gets every write", (t) => {
  // 1. `a`'s machine is ready, and its first heartbeat is in flight.
  // 2. alink0 closes at both ends, which ends the session.
  // 3. The next session opens over alink1 and carries the boot's first write.
  // Regression: only a heartbeat told the standby which boot to follow, so it dropped that write.
  // Its acknowledgement of a later write completed both.
  const world = startedPair();
  const missing = watchCompletion(world);
  world.onMachineReady = () => closeLink(world, "alink0");
  inputEvery(world, 600, 1_000, 50);
  runTo(world, 3_000);
  assertInSync(t, world);
  t.equal(statusOf(world, "a").completed, 9, "the boot's write and eight inputs are complete");
  t.same([...missing], [], "the peer has every completed write");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

await t.test("a standby that follows an older boot cannot acknowledge a new boot's writes", (t) => {
  // 1. The pair runs boot 1, with writes.
  // 2. `a` restarts and reboots the VM.
  // 3. Its first heartbeat is lost with alink0.
  // 4. Writes follow in the next session.
  // Regression: the standby's page still named boot 1, so it acknowledged the writes as boot 1's.
  // The heartbeat for boot 2 then found them in flight, and the core threw an InvariantViolation.
  const world = startedPair();
  const missing = watchCompletion(world);
  inputEvery(world, 600, 1_000, 50);
  at(world, 3_000, () => {
    world.onMachineReady = () => closeLink(world, "alink0");
    restart(world, "a");
  });
  at(world, 3_010, () => openLinks(world));
  inputEvery(world, 3_600, 3_800, 50);
  runTo(world, 5_000);
  assertInSync(t, world);
  t.equal(statusOf(world, "a").completed, 5, "the boot's write and four inputs are complete");
  t.same([...missing], [], "the peer has every completed write");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

await t.test("a hello that arrives after its sender closed the connection bars no host", (t) => {
  // 1. The quorum service fails, and the pair disarms.
  // 2. The replication links flap, and alink0 delays `a`'s hello by 300 ms.
  // 3. The service returns. `a` sees alink0 close, and opens a session over alink1 in which the
  //    pair arms again.
  // 4. The outdated hello arrives over alink0, which is still open at `b`.
  // Regression: `b` acted on it at once. Its state was impossible beside the new generation
  // (reconnect case D17), so `b` stayed barred.
  const world = pairWithWrites();
  at(world, 1_500, () => cutService(world));
  at(world, 4_000, () => {
    closeLink(world, "alink0");
    closeLink(world, "alink1");
    world.delay = (link, from) => (link === "alink0" && from === "a" ? 300 : 0.3);
    openLink(world, "alink0");
  });
  at(world, 4_005, () => {
    healService(world);
    closeLink(world, "alink0", "a");
    openLink(world, "alink1");
  });
  at(world, 4_600, () => {
    closeLink(world, "alink0", "b");
    world.delay = () => 0.3;
    openLink(world, "alink0");
  });
  runTo(world, 3_990);
  t.match(statusOf(world, "b"), { right: "ceded", session: true });
  runTo(world, 4_290);
  assertInSync(t, world);
  runTo(world, 7_300);
  assertInSync(t, world);
  inputEvery(world, 7_300, 8_000, 100);
  runTo(world, 9_000);
  t.equal(statusOf(world, "a").completed, 18, "inputs complete again");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

await t.test("a late hello from a dead process bars no host", (t) => {
  // 1. The replication links flap, and alink0 delays `a`'s hello by 250 ms.
  // 2. `a` restarts. `b` does not see alink0 close.
  // 3. A session opens over alink1.
  // 4. The dead process's hello arrives, with a lower start count than `b` has recorded.
  // Regression: `b` acted on it at once, and treated `a`'s disk as a stale snapshot.
  const world = pairWithWrites();
  at(world, 3_000, () => {
    closeLink(world, "alink0");
    closeLink(world, "alink1");
    world.delay = (link, from) => (link === "alink0" && from === "a" ? 250 : 0.3);
    openLink(world, "alink0");
  });
  at(world, 3_005, () => {
    kill(world, "a");
    closeLink(world, "mgmt", "b");
    startHost(world, "a");
  });
  at(world, 3_010, () => {
    openLink(world, "alink1");
    openLink(world, "mgmt");
  });
  at(world, 3_400, () => {
    closeLink(world, "alink0", "b");
    world.delay = () => 0.3;
    openLink(world, "alink0");
  });
  runTo(world, 3_240);
  t.match(
    statusOf(world, "b"),
    { session: true, barred: null },
    "`b` had connected to the new process",
  );
  inputEvery(world, 5_000, 6_000, 200);
  runTo(world, 6_250);
  assertInSync(t, world);
  t.equal(
    statusOf(world, "a").completed,
    6,
    "the second boot's write and five inputs are complete",
  );
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

await t.test("a host whose claims are refused still reconnects to its peer", (t) => {
  // 1. All links close. `b` suspects `a`, and its claims are refused because `a` holds the grant.
  // 2. The links reopen.
  // Regression: each refusal delayed the next hello by a second, and claims repeat every 100 ms, so
  // the hosts never reconnected.
  const world = pairWithWrites();
  at(world, 2_000, () => {
    for (const link of LINKS) closeLink(world, link);
  });
  runTo(world, 3_000);
  const claims = world.notes.flatMap(({ note }) => (note.what === "claim" ? [note.state] : []));
  t.ok(claims.includes("refused"), "a claim was refused");
  at(world, 3_000, () => openLinks(world));
  runTo(world, 6_000);
  assertInSync(t, world);
  t.end();
});

await t.test("intents are cleared even if the last `clean-to` frame was lost", (t) => {
  // 1. The last `clean-to`, which lets the standby clear write-intent bits, is lost with alink0.
  // 2. The next session opens over alink1, and no write follows.
  // Regression: the active host never resent the frame. The standby kept its intent bits, so after
  // a restart of both hosts the copies counted as possibly different.
  const world = pairWithWrites();
  let lost = 0;
  world.onSend = (frame, from) => {
    if (lost > 0 || world.now <= 900 || from !== "a" || frame.body.kind !== "clean-to")
      return frame;
    lost = frame.body.number;
    at(world, world.now, () => closeLink(world, "alink0"));
    return null;
  };
  runTo(world, 8_900);
  t.equal(lost, 11, "the frame covered the last write");
  assertInSync(t, world);
  for (const host of HOSTS) t.same(statusOf(world, host).intents, [], `no bit is set on ${host}`);
  t.end();
});

await t.test("a session opens between hosts with a round trip of 106 ms", (t) => {
  // Every frame takes 53 ms, with timeouts for a round trip of 110 ms.
  // Regression: a hello timed out after the claim's retry interval of 100 ms, so every reply came
  // too late.
  const world = startedPair(createWorld(timingFor({ peer: 110, quorum: 0 })));
  world.delay = () => 53;
  runTo(world, 5_000);
  assertInSync(t, world);
  t.end();
});

await t.test(
  "after an interrupted arming and a cancelled claim, one session rearms the pair",
  (t) => {
    // 1. `a` has registered and is `open`, but its `armed` frame is lost with all links.
    // 2. `a` suspects `b` and claims. The quorum service is slow to reply.
    // 3. The links return, and `a` cancels the claim.
    // 4. They reconnect, with the arming half done (reconnect case D14). `a` resends `armed`,
    //    directly followed by `cede` because the claim may have been granted.
    // Regression: `b` was still writing its page and dropped the `cede`, so the step timed out and
    // ended the session.
    const world = startedPair();
    let isCut = false;
    world.onSend = (frame) => {
      if (isCut || frame.body.kind !== "armed") return frame;
      isCut = true;
      for (const link of LINKS) at(world, world.now, () => closeLink(world, link));
      return null;
    };
    at(world, 100, () => {
      world.serviceDelay = 100;
    });
    // A host claims only after a recent reply of the quorum service (rule P28), which is slow here.
    at(world, 500, () => openLinks(world));
    at(world, 600, () => {
      world.serviceDelay = 0.3;
    });
    runTo(world, 499);
    t.match(statusOf(world, "a"), { right: "open", session: false });
    t.match(statusOf(world, "b"), { right: "ceded", session: false });
    runTo(world, 3_000);
    const claims = world.notes.flatMap(({ note }) => (note.what === "claim" ? [note.state] : []));
    t.same(claims, ["sent", "cancelled"]);
    const sessions = world.notes.filter(({ time, note }) => time > 499 && note.what === "session");
    t.equal(sessions.length, 2, "one session, at both ends", { notes: notesSince(world, 200) });
    assertInSync(t, world);
    t.equal(statusOf(world, "a").gen, statusOf(world, "b").gen);
    t.end();
  },
);

/**
 * The quorum service is down, `a` is elected, and the VM has moved to `b`, which ceded. At 5,000
 * `a` dies with unacknowledged writes.
 */
function movedAndKilled(): World {
  const world = pairWithWrites();
  at(world, 1_500, () => cutService(world));
  at(world, 3_500, () => {
    deliver(world, world.hosts.a, { kind: "operator", command: { op: "switch-over" } });
  });
  inputEvery(world, 4_000, 5_100, 20);
  at(world, 4_990, () => {
    world.commitTime = (host) => (host === "a" ? 50 : 1);
  });
  at(world, 5_000, () => kill(world, "a"));
  at(world, 5_300, () => {
    world.commitTime = () => 1;
    restart(world, "a");
  });
  at(world, 5_305, () => openLinks(world));
  return world;
}

await t.test("a moved VM resumes when the elected host dies during a write and returns", (t) => {
  // 1. The quorum service is lost: `a` is elected and `b` has ceded.
  // 2. An operator moves the VM to `b`.
  // 3. `a` dies with a write in flight, and returns. A recently written extent differs, so the
  //    active host should go standalone.
  // Regression: `b` was not allowed to, and `a` was not running the VM, so it hung until a service
  // returned.
  const world = movedAndKilled();
  const missing = watchCompletion(world);
  runTo(world, 4_980);
  t.match(statusOf(world, "a"), { right: "ceded", running: false });
  t.match(statusOf(world, "b"), { right: "elected", running: true, acceptsInput: true });
  runTo(world, 9_000);
  t.match(statusOf(world, "b"), {
    right: "elected",
    running: true,
    acceptsInput: true,
    barred: null,
  });
  t.match(statusOf(world, "a"), { right: "ceded", running: false, barred: null });
  t.same([...missing], [], "the peer has every completed write");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

await t.test("the active host's copy wins when its peer returns on a stale snapshot", (t) => {
  // As above, but `a` is restored to a snapshot that lacks writes which it had acknowledged.
  const world = movedAndKilled();
  let snapshot = blankDisk();
  at(world, 4_500, () => {
    snapshot = structuredClone(world.hosts.a.disk);
  });
  at(world, 5_001, () => {
    world.hosts.a.disk = snapshot;
  });
  at(world, 6_000, () => healService(world));
  runTo(world, 5_900);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true });
  runTo(world, 9_000);
  for (const host of HOSTS)
    t.match(statusOf(world, host), { ...IN_SYNC, running: host === "b", barred: null }, host);
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});
