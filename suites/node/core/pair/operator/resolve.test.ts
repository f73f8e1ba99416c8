/**
 * Goal: an operator's word in a split brain is obeyed or refused, whenever it comes: it costs no copy that he did not name, and leaves nobody waiting.
 * Method: as operator/command-races.test.ts. Times are milliseconds of virtual time.
 */
import t from "tap";
import {
  answersOf,
  ask,
  codesOf,
  cut,
  die,
  FORCE,
  isDuplex,
  keep,
  split,
  written,
} from "../../support/courses.ts";
import {
  boot,
  cutService,
  healService,
  inputEvery,
  kill,
  openAll,
  restart,
  stand,
} from "../../support/world.ts";
import { tell } from "../../support/world-effects.ts";
import { at, createWorld, HOSTS, runTo, type World } from "../../support/world-state.ts";

const servesOne = (world: World): boolean => HOSTS.some((host) => stand(world, host).intake);

await t.test(
  "a word for a peer that is away, and was never alone, stops the VM only until it is back",
  (t) => {
    // 1. `b` dies, `a` goes on alone. 2. An operator says `--keep b` on `a`: accepted, the VM stops. 3. `b` returns, `open`. D5 `held`, for ever.
    const world = written();
    at(world, 2_000, () => die(world, "b"));
    at(world, 3_000, () => keep(world, "a", "b"));
    at(world, 4_000, () => boot(world, "b"));
    at(world, 4_005, () => openAll(world));
    // Whatever he says for `b` now is refused.
    for (const told of HOSTS) at(world, 10_000, () => keep(world, told, "b"));
    at(world, 11_000, () => ask(world, "b", FORCE));
    runTo(world, 60_000);
    t.ok(servesOne(world), "somebody serves");
    t.end();
  },
);

await t.test("the same of a peer that was drained", (t) => {
  const world = written();
  at(world, 2_000, () => ask(world, "a", { op: "drain" }));
  at(world, 3_000, () => keep(world, "b", "a"));
  at(world, 4_000, () => ask(world, "a", { op: "undrain" }));
  runTo(world, 60_000);
  t.ok(servesOne(world), "somebody serves");
  t.end();
});

await t.test("of two words on one host the later one counts, however slow its disk", (t) => {
  // `b`'s disk takes 50 ms. `--keep a`, and 20 ms later `--keep b`, both on `b`, both accepted: `b`'s copy is given up.
  const world = split(written());
  at(world, 12_000, () => {
    world.commitTime = (host) => (host === "b" ? 50 : 0.5);
    keep(world, "b", "a");
  });
  at(world, 12_020, () => keep(world, "b", "b"));
  at(world, 12_500, () => {
    world.commitTime = () => 0.5;
  });
  runTo(world, 20_000);
  t.notMatch(world.saved, [{ host: "b" }], "b's copy is not given up");
  t.end();
});

await t.test("a word that was done outlives its process: contradiction", (t) => {
  // 1. Each host is told to keep its own copy, and says `done`. 2. `a` restarts: its word was in memory alone. `b`'s wins, `a` gives up what it acknowledged.
  const world = split(written());
  at(world, 13_500, () => {
    for (const host of HOSTS) keep(world, host, host);
  });
  at(world, 14_000, () => restart(world, "a"));
  at(world, 14_005, () => openAll(world));
  runTo(world, 20_000);
  t.same(world.saved, [], "nothing was given up");
  t.end();
});

await t.test("a word that was done outlives its process: nobody contradicts", (t) => {
  // Nobody runs: both restarted in the split brain. `--keep a` on `a` is done while the link is down; `a` restarts, they meet: both are held again.
  const world = split(written());
  at(world, 14_000, () => {
    for (const host of HOSTS) restart(world, host);
  });
  at(world, 14_005, () => openAll(world));
  at(world, 15_000, () => cut(world));
  at(world, 15_100, () => keep(world, "a", "a"));
  at(world, 16_000, () => restart(world, "a"));
  at(world, 16_010, () => openAll(world));
  runTo(world, 60_000);
  t.same(answersOf(world, "a"), ["resolve accepted", "resolve done"]);
  t.ok(servesOne(world), "somebody serves");
  t.end();
});

await t.test("a word from before the split brain does not decide it", (t) => {
  // 1. `b` is away; `--keep a` on `a`. 2. `b` is back behind a cut link, and is forced: it acknowledges for five seconds. 3. They meet for the first time: `b`
  // gives its copy up at once, unasked.
  const world = written();
  at(world, 2_000, () => die(world, "b"));
  at(world, 3_000, () => keep(world, "a", "a"));
  at(world, 4_000, () => boot(world, "b"));
  at(world, 8_000, () => ask(world, "b", FORCE));
  inputEvery(world, 8_500, 12_000, 50);
  at(world, 13_000, () => openAll(world));
  runTo(world, 20_000);
  t.same(world.saved, [], "nothing was given up unasked");
  t.end();
});

await t.test("two hosts that both were to give up: a clear word on either counts", (t) => {
  // The link is down. `--keep a` on `b`, then `--keep b` on `a`. It heals; `--keep b` on `a` again, and again: accepted, and nothing follows.
  const world = split(written());
  at(world, 12_000, () => keep(world, "b", "a"));
  at(world, 12_500, () => keep(world, "a", "b"));
  for (const when of [14_000, 20_000, 30_000]) at(world, when, () => keep(world, "a", "b"));
  runTo(world, 60_000);
  t.ok(servesOne(world), "somebody serves");
  t.end();
});

await t.test("the same on one host, within a millisecond or while blocks are saved", (t) => {
  const world = split(written());
  at(world, 13_500, () => keep(world, "a", "a"));
  at(world, 13_501, () => keep(world, "a", "b"));
  for (const when of [15_000, 20_000, 25_000]) at(world, when, () => keep(world, "a", "b"));
  runTo(world, 40_000);
  isDuplex(t, world, "b");
  t.end();
});

await t.test("a later word is not wiped out by the maps", (t) => {
  // `--keep a` on `b`; 1.7 ms later `--keep b` on `a`, accepted, never refused: `b`'s maps arrive and the word is overwritten.
  const world = split(written());
  at(world, 13_500, () => keep(world, "b", "a"));
  at(world, 13_501.7, () => keep(world, "a", "b"));
  runTo(world, 20_000);
  const isTold = answersOf(world, "a").includes("resolve refused");
  t.ok(isTold || world.saved.every(({ host }) => host === "a"), "obeyed, or refused");
  t.end();
});

await t.test("a host that is to give up its copy acknowledges nothing more", (t) => {
  // `--keep a` on `a`; `b` has the word on its disk, and the link fails before the next hello. `b`'s VM runs on, and what it acknowledges is given up later.
  const world = split(written());
  let isCut = false;
  world.onSend = (frame) => {
    if (!isCut && frame.body.kind === "discard") {
      isCut = true;
      at(world, world.now + 0.4, () => cut(world));
    }
    return frame;
  };
  at(world, 13_500, () => keep(world, "a", "a"));
  inputEvery(world, 15_000, 20_000, 50);
  runTo(world, 14_000);
  t.match(world.hosts.b.disk.page?.hold, { kind: "discard" });
  const before = stand(world, "b").completed;
  runTo(world, 20_000);
  t.equal(stand(world, "b").completed - before, 0, "writes acknowledged since");
  at(world, 20_000, () => openAll(world));
  runTo(world, 25_000);
  t.match(world.saved, [{ host: "b" }], "and given up");
  t.end();
});

await t.test(
  "nobody is granted what an operator forced at the peer, once the service is back",
  (t) => {
    // 1. The service is cut off, `a` dies, `b` is forced. 2. The service is back for 26 s; `b` told it nothing. 3. `a` returns, the link is down: granted.
    const world = written();
    at(world, 2_000, () => {
      cutService(world);
      die(world, "a");
    });
    at(world, 3_000, () => ask(world, "b", FORCE));
    at(world, 4_000, () => healService(world));
    inputEvery(world, 4_500, 40_000, 50);
    at(world, 30_000, () => boot(world, "a"));
    runTo(world, 40_000);
    t.notOk(
      HOSTS.every((host) => stand(world, host).intake),
      "one VM takes in input",
    );
    t.end();
  },
);

await t.test("a copy that was chosen boots beside a peer whose disk stalled", (t) => {
  // 1. Split brain; `a` restarted, so `b` alone runs. 2. One write of `b` takes 1.5 s: its disk counts as dead, its VM is suspended. 3. `--keep a`: done, and nothing runs.
  const world = split(written());
  at(world, 14_000, () => restart(world, "a"));
  at(world, 14_005, () => openAll(world));
  inputEvery(world, 15_000, 20_000, 50);
  at(world, 15_040, () => {
    world.commitTime = (host) => (host === "b" ? 1_500 : 0.5);
  });
  at(world, 15_060, () => {
    world.commitTime = () => 0.5;
  });
  for (const when of [20_000, 25_000]) at(world, when, () => keep(world, "a", "a"));
  runTo(world, 60_000);
  t.ok(servesOne(world), "somebody serves");
  t.end();
});

await t.test("mismatch: stop. A host that is alone does not stand still for ever", (t) => {
  // 1. `b`'s machine is ahead, and told another sum. 2. `b` dies; `a` is granted, its page is on the way. 3. `a`'s machine comes to that entry: `sole` and `mismatch`.
  // Every word is refused, also after a restart.
  const world = written(createWorld(undefined, { release: "received", mismatch: "stop" }));
  at(world, 1_000, () => ask(world, "a", { op: "level", level: 3 }));
  runTo(world, 1_500);
  const last = world.hosts.a.core.peek().lastEntry;
  world.sumOf = (host, entry) => (host === "b" && entry > last ? -entry : entry);
  world.runTime = (host) => (host === "a" ? 10 : 0.1);
  world.commitTime = (host) => (host === "a" ? 20 : 0.5);
  inputEvery(world, 1_500, 1_501, 1);
  at(world, 1_502, () => {
    die(world, "b");
    for (const path of ["alink0", "alink1"] as const)
      tell(world, world.hosts.a, { kind: "path-refused", path });
  });
  runTo(world, 2_000);
  world.commitTime = () => 0.5;
  world.runTime = () => 0.1;
  at(world, 3_000, () => keep(world, "a", "a"));
  at(world, 4_000, () => ask(world, "a", FORCE));
  at(world, 5_000, () => restart(world, "a"));
  at(world, 6_000, () => keep(world, "a", "a"));
  at(world, 7_000, () => ask(world, "a", FORCE));
  runTo(world, 20_000);
  t.match(stand(world, "a"), { running: true, intake: true });
  t.end();
});

await t.test("a suspended VM whose elected peer is gone can be forced", (t) => {
  const world = written();
  at(world, 2_000, () => cutService(world));
  at(world, 5_000, () => ask(world, "a", { op: "switch-over" }));
  at(world, 6_000, () => die(world, "a"));
  at(world, 10_000, () => ask(world, "b", FORCE));
  runTo(world, 20_000);
  t.match(stand(world, "b"), { running: true, intake: true });
  t.end();
});

await t.test("a copy in quarantine keeps no hold", (t) => {
  // An image of `b`, taken in the split brain, is put back: `b` is found out, and waits for a word that nobody can say any more.
  const world = split(written());
  let image = structuredClone(world.hosts.b.disk);
  at(world, 14_000, () => {
    image = structuredClone(world.hosts.b.disk);
    restart(world, "b");
  });
  at(world, 14_005, () => openAll(world));
  at(world, 15_000, () => {
    kill(world, "b");
    world.hosts.b.disk = image;
    restart(world, "b");
  });
  at(world, 15_005, () => openAll(world));
  for (const told of HOSTS)
    at(world, 20_000 + (told === "a" ? 0 : 5_000), () => keep(world, told, "a"));
  runTo(world, 60_000);
  isDuplex(t, world, "a");
  t.end();
});

await t.test("a chosen copy boots though the peer cannot save its own", (t) => {
  const world = split(written());
  at(world, 14_000, () => restart(world, "a"));
  at(world, 14_005, () => openAll(world));
  const { core } = world.hosts.b;
  world.hosts.b.core = {
    peek: () => core.peek(),
    step: (event) =>
      core.step(
        event.kind === "blocks-saved"
          ? {
              kind: "save-failed",
              token: event.token,
              code: "ENOSPC",
              now: event.now,
              wallMs: event.wallMs,
            }
          : event,
      ),
  };
  at(world, 15_000, () => keep(world, "a", "a"));
  runTo(world, 16_000);
  t.ok(
    codesOf(world, 15_000).filter((code) => code === "save-failed").length < 20,
    `${codesOf(world, 15_000).length} alerts in a second`,
  );
  t.ok(servesOne(world), "somebody serves");
  t.end();
});
