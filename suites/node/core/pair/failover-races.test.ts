/**
 * Regression tests for races during failover. Scripted on two host cores (support/world.ts); times
 * are virtual milliseconds.
 */
import t from "tap";
import { timingFor } from "../../../../node/core/timing.ts";
import { IN_SYNC, isInSync, RUNS_STANDALONE, started, written } from "../support/courses.ts";
import {
  blocksOf,
  boot,
  close,
  cutService,
  healService,
  inputEvery,
  kill,
  lackedByPeer,
  open,
  openAll,
  restart,
  stand,
} from "../support/world.ts";
import { tell } from "../support/world-effects.ts";
import {
  at,
  blankDisk,
  createWorld,
  HOSTS,
  runTo,
  WAYS,
  type World,
} from "../support/world-state.ts";

/** A delay that never ends in a test, in milliseconds. */
const SWALLOWED = 1e9;

/** Collects writes that completed, at any time, without the peer. */
function watchCompletion(world: World): ReadonlySet<string> {
  const lacked = new Set<string>();
  world.afterEach = () => {
    for (const write of lackedByPeer(world)) lacked.add(write);
  };
  return lacked;
}

/** Notes since a time, as one line each. */
function notesSince(world: World, since: number): readonly string[] {
  return world.notes
    .filter(({ time }) => time >= since)
    .map(({ time, host, note }) => `${time.toFixed(1)} ${host} ${JSON.stringify(note)}`);
}

await t.test("a standby that missed a boot's first heartbeat still gets every write", (t) => {
  // 1. `a`'s machine is ready, and its first heartbeat is in flight. 2. alink0 closes at both
  // ends, which ends the session. 3. The next session opens over alink1 and carries the boot's
  // first write.
  // Bug: only a heartbeat told the standby which boot to follow, so it dropped that write. Its
  // acknowledgement of a later write completed both.
  const world = started();
  const lacked = watchCompletion(world);
  world.onMachineReady = () => close(world, "alink0");
  inputEvery(world, 600, 1_000, 50);
  runTo(world, 3_000);
  isInSync(t, world);
  t.equal(stand(world, "a").completed, 9, "the boot's write and eight inputs are complete");
  t.same([...lacked], [], "the peer has every completed write");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

await t.test("a standby that follows an older boot cannot acknowledge a new boot's writes", (t) => {
  // 1. The pair runs boot 1, with writes. 2. `a` restarts and reboots the VM. 3. Its first
  // heartbeat is lost with alink0. 4. Writes follow in the next session.
  // Bug: the standby's page still named boot 1, so it acknowledged the writes as boot 1's. The
  // heartbeat for boot 2 then found them in flight, and the core threw an InvariantViolation.
  const world = started();
  const lacked = watchCompletion(world);
  inputEvery(world, 600, 1_000, 50);
  at(world, 3_000, () => {
    world.onMachineReady = () => close(world, "alink0");
    restart(world, "a");
  });
  at(world, 3_010, () => openAll(world));
  inputEvery(world, 3_600, 3_800, 50);
  runTo(world, 5_000);
  isInSync(t, world);
  t.equal(stand(world, "a").completed, 5, "the boot's write and four inputs are complete");
  t.same([...lacked], [], "the peer has every completed write");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

await t.test("a hello that arrives after its sender closed the connection bars no host", (t) => {
  // 1. The quorum service fails, and the pair disarms. 2. The A-links flap, and alink0 delays
  // `a`'s hello by 300 ms. 3. The service returns. `a` sees alink0 close, and opens a session
  // over alink1 in which the pair arms again. 4. The outdated hello arrives over alink0, which is
  // still open at `b`.
  // Bug: `b` acted on it at once. It was incompatible with the new generation (D17), so `b`
  // stayed barred.
  const world = written();
  at(world, 1_500, () => cutService(world));
  at(world, 4_000, () => {
    close(world, "alink0");
    close(world, "alink1");
    world.delay = (way, from) => (way === "alink0" && from === "a" ? 300 : 0.3);
    open(world, "alink0");
  });
  at(world, 4_005, () => {
    healService(world);
    close(world, "alink0", "a");
    open(world, "alink1");
  });
  at(world, 4_600, () => {
    close(world, "alink0", "b");
    world.delay = () => 0.3;
    open(world, "alink0");
  });
  runTo(world, 3_990);
  t.match(stand(world, "b"), { right: "ceded", session: true });
  runTo(world, 4_290);
  isInSync(t, world);
  runTo(world, 7_300);
  isInSync(t, world);
  inputEvery(world, 7_300, 8_000, 100);
  runTo(world, 9_000);
  t.equal(stand(world, "a").completed, 18, "inputs complete again");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

await t.test("a late hello from a dead process bars no host", (t) => {
  // 1. The A-links flap, and alink0 delays `a`'s hello by 250 ms. 2. `a` restarts. `b` does not see
  // alink0 close. 3. A session opens over alink1. 4. The dead process's hello arrives, with a lower
  // start count than `b` has recorded.
  // Bug: `b` acted on it at once, and treated `a`'s disk as a stale snapshot.
  const world = written();
  at(world, 3_000, () => {
    close(world, "alink0");
    close(world, "alink1");
    world.delay = (way, from) => (way === "alink0" && from === "a" ? 250 : 0.3);
    open(world, "alink0");
  });
  at(world, 3_005, () => {
    kill(world, "a");
    close(world, "mgmt", "b");
    boot(world, "a");
  });
  at(world, 3_010, () => {
    open(world, "alink1");
    open(world, "mgmt");
  });
  at(world, 3_400, () => {
    close(world, "alink0", "b");
    world.delay = () => 0.3;
    open(world, "alink0");
  });
  runTo(world, 3_240);
  t.match(
    stand(world, "b"),
    { session: true, barred: null },
    "`b` had connected to the new process",
  );
  inputEvery(world, 5_000, 6_000, 200);
  runTo(world, 6_250);
  isInSync(t, world);
  t.equal(stand(world, "a").completed, 6, "the second boot's write and five inputs are complete");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

await t.test("a host whose claims are refused still reconnects to its peer", (t) => {
  // 1. All links close. `b` suspects `a`, and its claims are refused because `a` holds the grant.
  // 2. The links reopen.
  // Bug: each refusal delayed the next hello by a second, and claims repeat every 100 ms, so the
  // hosts never reconnected.
  const world = written();
  at(world, 2_000, () => {
    for (const way of WAYS) close(world, way);
  });
  runTo(world, 3_000);
  const claims = world.notes.flatMap(({ note }) => (note.what === "claim" ? [note.state] : []));
  t.ok(claims.includes("refused"), "a claim was refused");
  at(world, 3_000, () => openAll(world));
  runTo(world, 6_000);
  isInSync(t, world);
  t.end();
});

await t.test("intents are cleared even if the last `clean-to` frame was lost", (t) => {
  // 1. The last `clean-to` is lost with alink0. 2. The next session opens over alink1, and no write
  // follows.
  // Bug: the active host never resent the frame. The standby kept its intent bits, so after a
  // restart of both hosts the copies counted as possibly different.
  const world = written();
  let lost = 0;
  world.onSend = (frame, from) => {
    if (lost > 0 || world.now <= 900 || from !== "a" || frame.body.kind !== "clean-to")
      return frame;
    lost = frame.body.number;
    at(world, world.now, () => close(world, "alink0"));
    return null;
  };
  runTo(world, 8_900);
  t.equal(lost, 11, "the frame covered the last write");
  isInSync(t, world);
  for (const host of HOSTS) t.same(stand(world, host).intents, [], `no bit is set on ${host}`);
  t.end();
});

await t.test("a session opens between hosts with a round trip of 106 ms", (t) => {
  // Every frame takes 53 ms, with timeouts for a round trip of 110 ms.
  // Bug: a hello timed out after the claim's retry interval of 100 ms, so every reply came too
  // late.
  const world = started(createWorld(timingFor({ peer: 110, quorum: 0 })));
  world.delay = () => 53;
  runTo(world, 5_000);
  isInSync(t, world);
  t.end();
});

await t.test(
  "after an interrupted arming and a cancelled claim, one session rearms the pair",
  (t) => {
    // 1. `a` has registered and is `open`, but its `armed` frame is lost with all links. 2. `a`
    // suspects `b` and claims. The quorum service is slow to reply. 3. The links return, and `a`
    // cancels the claim. 4. They reconnect (D14). `a` resends `armed`, directly followed by `cede`
    // because the claim may have been granted.
    // Bug: `b` was still writing its page and dropped the `cede`, so the step timed out and ended
    // the session.
    const world = started();
    let isCut = false;
    world.onSend = (frame) => {
      if (isCut || frame.body.kind !== "armed") return frame;
      isCut = true;
      for (const way of WAYS) at(world, world.now, () => close(world, way));
      return null;
    };
    at(world, 100, () => {
      world.serviceDelay = 100;
    });
    // The claim waits for a reply of the slow service (P28).
    at(world, 500, () => openAll(world));
    at(world, 600, () => {
      world.serviceDelay = 0.3;
    });
    runTo(world, 499);
    t.match(stand(world, "a"), { right: "open", session: false });
    t.match(stand(world, "b"), { right: "ceded", session: false });
    runTo(world, 3_000);
    const claims = world.notes.flatMap(({ note }) => (note.what === "claim" ? [note.state] : []));
    t.same(claims, ["sent", "cancelled"]);
    const sessions = world.notes.filter(({ time, note }) => time > 499 && note.what === "session");
    t.equal(sessions.length, 2, "one session, at both ends", { notes: notesSince(world, 200) });
    isInSync(t, world);
    t.equal(stand(world, "a").gen, stand(world, "b").gen);
    t.end();
  },
);

await t.test("a black-holed A-link costs one failure timeout, not the service", (t) => {
  // alink0 carries the stream, and drops everything without closing. Heartbeats continue over
  // alink1 and mgmt, so neither host is suspected.
  // Bug: P26 let a session change its A-link only when that link closed, so the mirrored write and
  // the guest waited indefinitely.
  const world = written();
  at(world, 2_000, () => {
    world.delay = (way) => (way === "alink0" ? SWALLOWED : 0.3);
  });
  inputEvery(world, 2_100, 3_000, 100);
  runTo(world, 2_150);
  t.equal(stand(world, "a").completed, 11, "the first write after it waits");
  runTo(world, 2_240);
  isInSync(t, world);
  t.equal(
    stand(world, "a").completed,
    13,
    "it completes after a failure timeout and a heartbeat, as does the next",
  );
  runTo(world, 3_050);
  isInSync(t, world);
  t.equal(stand(world, "a").completed, 20, "and so are all others");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

await t.test("a hello lost on a black-holed link is resent over the other one", (t) => {
  // alink0 is up at both ends but drops everything.
  // Bug: the lower host sent every hello over the first A-link that was up.
  const world = createWorld();
  world.delay = (way) => (way === "alink0" ? SWALLOWED : 0.3);
  started(world);
  runTo(world, 1_000);
  isInSync(t, world);
  t.end();
});

await t.test(
  "the active host goes standalone if both A-links are black-holed but mgmt works",
  (t) => {
    const world = written();
    at(world, 2_000, () => {
      world.delay = (way) => (way === "mgmt" ? 0.3 : SWALLOWED);
    });
    inputEvery(world, 2_100, 3_000, 100);
    runTo(world, 3_050);
    t.match(
      stand(world, "a"),
      RUNS_STANDALONE,
      "nothing can be mirrored, and no write waits for it",
    );
    t.match(stand(world, "b"), { running: false });
    t.equal(stand(world, "a").completed, 20);
    t.end();
  },
);

/**
 * The quorum service is down, `a` is elected, and the VM has moved to `b`, which ceded. At 5,000
 * `a` dies with unacknowledged writes.
 */
function movedAndKilled(): World {
  const world = written();
  at(world, 1_500, () => cutService(world));
  at(world, 3_500, () => {
    tell(world, world.hosts.a, { kind: "operator", command: { op: "switch-over" } });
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
  at(world, 5_305, () => openAll(world));
  return world;
}

await t.test("a moved VM resumes when the elected host dies during a write and returns", (t) => {
  // 1. The quorum service is lost: `a` is elected and `b` has ceded. 2. An operator moves the VM
  // to `b`. 3. `a` dies with a write in flight, and returns. A warm extent differs, so the active
  // host should go standalone.
  // Bug: `b` had no right to, and `a` was not running the VM, so it hung until a service
  // returned.
  const world = movedAndKilled();
  const lacked = watchCompletion(world);
  runTo(world, 4_980);
  t.match(stand(world, "a"), { right: "ceded", running: false });
  t.match(stand(world, "b"), { right: "elected", running: true, intake: true });
  runTo(world, 9_000);
  t.match(stand(world, "b"), { right: "elected", running: true, intake: true, barred: null });
  t.match(stand(world, "a"), { right: "ceded", running: false, barred: null });
  t.same([...lacked], [], "the peer has every completed write");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

await t.test("the active host's copy wins when its peer returns on a stale snapshot", (t) => {
  // As above, but `a` is restored to a snapshot that lacks writes which it had acknowledged.
  const world = movedAndKilled();
  let image = blankDisk();
  at(world, 4_500, () => {
    image = structuredClone(world.hosts.a.disk);
  });
  at(world, 5_001, () => {
    world.hosts.a.disk = image;
  });
  at(world, 6_000, () => healService(world));
  runTo(world, 5_900);
  t.match(stand(world, "b"), { running: true, intake: true });
  runTo(world, 9_000);
  for (const host of HOSTS)
    t.match(stand(world, host), { ...IN_SYNC, running: host === "b", barred: null }, host);
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

await t.test("a path that the peer closes as silent does not delay failure detection", (t) => {
  // 1. Every link is black-holed. 2. `b` notices slightly earlier and closes alink0, and that close
  // still reaches `a`.
  // Bug: a closed path restarted its timer, so `a` suspected `b` a whole failure timeout late.
  const world = written();
  at(world, 2_000, () => {
    world.delay = () => SWALLOWED;
  });
  at(world, 2_190, () => close(world, "alink0"));
  runTo(world, 2_260);
  const suspected = world.notes.find(({ host, note }) => host === "a" && note.what === "suspect");
  t.ok(
    suspected !== undefined && suspected.time >= 2_180 && suspected.time < 2_220,
    `${suspected?.time}`,
  );
  t.match(stand(world, "a"), RUNS_STANDALONE);
  t.end();
});
