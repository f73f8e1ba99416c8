/**
 * Goal: schedules that once broke the pair stay harmless.
 * Method: each schedule is told step by step to two host cores in a small world (world.ts), which then are looked at from outside. Times are
 * milliseconds of virtual time.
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

/** As good as for ever. Unit: milliseconds. */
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

await t.test(
  "no write completes that a standby lacks which missed the first beat of its boot",
  (t) => {
    // 1. `a`'s machine is ready and its first beat is on its way. 2. alink0 closes at both ends, and the session with it. 3. The next session opens
    // over alink1, and the boot's first write is sent on it. Only a beat told the standby which boot to follow, so it dropped that write, and its
    // `wrote` for a later one completed both.
    const world = started();
    const lacked = watchCompletion(world);
    world.onMachineReady = () => close(world, "alink0");
    inputEvery(world, 600, 1_000, 50);
    runTo(world, 3_000);
    isInSync(t, world);
    t.equal(stand(world, "a").completed, 9, "the boot's write and eight inputs are complete");
    t.same([...lacked], [], "the peer has all that is complete");
    t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
    t.end();
  },
);

await t.test(
  "no write of a new boot completes on the word of a standby that follows an older one",
  (t) => {
    // 1. The pair runs boot 1 with writes. 2. `a` restarts and boots the VM anew. 3. Its first beat is lost with alink0. 4. Writes follow on the
    // next session. The standby's page still named boot 1, so it took the new writes for boot 1's and answered for them; the beat that named boot 2
    // then found them under way, and the core ended by an InvariantViolation.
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
    t.same([...lacked], [], "the peer has all that is complete");
    t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
    t.end();
  },
);

await t.test(
  "a hello that arrives after its connection is closed for the sender bars nobody",
  (t) => {
    // 1. The service goes; the pair disarms. 2. The A-links flap, and alink0 carries `a`'s hello in 300 ms. 3. The service is back; `a` sees alink0
    // close and opens a session over alink1, where the pair arms again. 4. The old hello arrives over alink0, whose end at `b` is still open, and
    // says what `a` was before. `b` acted on its verdict at once: beside the new generation it was impossible (D17), and `b` stayed barred.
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
  },
);

await t.test("a late hello of a former process bars nobody", (t) => {
  // 1. The A-links flap, and alink0 carries `a`'s hello in 250 ms. 2. `a` dies and starts again; `b` does not see alink0 close. 3. A session opens
  // over alink1. 4. The dead process's hello arrives over alink0 and tells of fewer starts than `b` remembers. `b` acted on it at once and
  // took `a`'s disk for an old image.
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
  t.match(stand(world, "b"), { session: true, barred: null }, "`b` met the new process before");
  inputEvery(world, 5_000, 6_000, 200);
  runTo(world, 6_250);
  isInSync(t, world);
  t.equal(stand(world, "a").completed, 6, "the second boot's write and five inputs are complete");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

await t.test("a host whose claims are refused still meets its peer", (t) => {
  // 1. All ways close; `b` suspects `a` and is refused again and again, since `a` holds the grant. 2. The ways open. Each refusal put the next hello off by a
  // second, and a claim is repeated every 100 ms: the hosts never met.
  const world = written();
  at(world, 2_000, () => {
    for (const way of WAYS) close(world, way);
  });
  runTo(world, 3_000);
  const claims = world.notes.flatMap(({ note }) => (note.what === "claim" ? [note.state] : []));
  t.ok(claims.includes("refused"), "somebody was refused");
  at(world, 3_000, () => openAll(world));
  runTo(world, 6_000);
  isInSync(t, world);
  t.end();
});

await t.test("intents are cleared though the word that both copies are equal was lost", (t) => {
  // 1. The last `clean-to` is lost with alink0. 2. The next session opens over alink1, and no write follows. The runner remembered that it had
  // said so and never said it again; the standby kept its bits, and a restart of both then found copies that may differ.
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
  t.equal(lost, 11, "it told of the last write");
  isInSync(t, world);
  for (const host of HOSTS) t.same(stand(world, host).intents, [], `no bit is set on ${host}`);
  t.end();
});

await t.test("a session opens between hosts 106 ms of round trip apart", (t) => {
  // 1. Every frame takes 53 ms, under the table of times for 110 ms. 2. `a` says hello. A hello was given up after the 100 ms in which a claim is
  // repeated, so each answer came too late for its hello.
  const world = started(createWorld(timingFor({ peer: 110, quorum: 0 })));
  world.delay = () => 53;
  runTo(world, 5_000);
  isInSync(t, world);
  t.end();
});

await t.test(
  "a pair whose arming was cut off and whose claim was cancelled arms again in one session",
  (t) => {
    // 1. `a` registered and is open; its `armed` is lost with every way. 2. `a` suspects `b` and claims; the service answers slowly. 3. The ways are
    // back, and `a` cancels the claim. 4. They meet (D14): `a` sends `armed` again and, since the claim may have been granted, `cede` right behind
    // it. `b` was still writing its page and dropped the `cede`, so the step timed out and took the session with it.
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

await t.test("an A-link that swallows bytes costs one silence, not the service", (t) => {
  // 1. alink0, which carries the stream, swallows everything and closes nothing. 2. Beats over alink1 and mgmt go on, so nobody is suspected; the
  // mirrored write waits on alink0, and the guest with it, for as long as the link stays so. P26 let a session change its A-link only when that one closes.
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
    "after one silence and a beat it is complete, and the next one",
  );
  runTo(world, 3_050);
  isInSync(t, world);
  t.equal(stand(world, "a").completed, 20, "and so are all others");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.end();
});

await t.test("a hello that a link swallows is said over the other one", (t) => {
  // 1. alink0 is up at both ends and swallows everything. 2. The lower host said every hello over the first A-link that is up.
  const world = createWorld();
  world.delay = (way) => (way === "alink0" ? SWALLOWED : 0.3);
  started(world);
  runTo(world, 1_000);
  isInSync(t, world);
  t.end();
});

await t.test(
  "a runner whose A-links both swallow bytes goes on alone although mgmt is there",
  (t) => {
    const world = written();
    at(world, 2_000, () => {
      world.delay = (way) => (way === "mgmt" ? 0.3 : SWALLOWED);
    });
    inputEvery(world, 2_100, 3_000, 100);
    runTo(world, 3_050);
    t.match(stand(world, "a"), RUNS_STANDALONE, "nothing can be mirrored, and nobody waits for it");
    t.match(stand(world, "b"), { running: false });
    t.equal(stand(world, "a").completed, 20);
    t.end();
  },
);

/** The service is gone, `a` is elected, and the VM was moved to `b`, which ceded; at 5,000 `a` dies with writes that it never answered. */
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

await t.test(
  "a VM that was moved goes on when the elected host dies amid a write, and returns",
  (t) => {
    // 1. The arbiter is lost: `a` is elected, `b` has ceded. 2. An operator moves the VM to `b`. 3. `a` dies with a write under way and returns: a warm extent
    // differs, and after a restart the runner is to go alone. `b` might not, and `a` did not run: the VM stood still until a service came back.
    const world = movedAndKilled();
    const lacked = watchCompletion(world);
    runTo(world, 4_980);
    t.match(stand(world, "a"), { right: "ceded", running: false });
    t.match(stand(world, "b"), { right: "elected", running: true, intake: true });
    runTo(world, 9_000);
    t.match(stand(world, "b"), { right: "elected", running: true, intake: true, barred: null });
    t.match(stand(world, "a"), { right: "ceded", running: false, barred: null });
    t.same([...lacked], [], "the peer has all that is complete");
    t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
    t.end();
  },
);

await t.test("the runner's copy stays where its peer returns with an image from before", (t) => {
  // As above, but an image of `a` from before its last writes is put back: what it had answered for is lost there.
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

await t.test("a path that the peer gives up as silent puts off no suspicion", (t) => {
  // 1. Every link swallows all bytes. 2. `b` notices a moment earlier, gives alink0 up, and the end of that connection still comes through. 3. A closed path counted
  // its silence from its close, so `a` suspected `b` a whole silence later than it should.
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
