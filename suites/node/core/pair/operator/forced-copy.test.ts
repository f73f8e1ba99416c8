/**
 * A forced copy serves clients, and destroys nothing on a host that kept serving. Scripted on two
 * host cores (support/world.ts); times are virtual milliseconds.
 */
import t from "tap";
import { timingFor } from "../../../../../node/core/timing.ts";
import {
  answersOf,
  ask,
  codesOf,
  cut,
  die,
  FORCE,
  isDuplex,
  keep,
  NO_SERVICE,
  resyncing,
  watchTwice,
  written,
} from "../../support/courses.ts";
import { boot, close, inputEvery, kill, open, openAll, stand } from "../../support/world.ts";
import { at, createWorld, type Disk, runTo } from "../../support/world-state.ts";

await t.test("a half-paired resync source is not a stale snapshot of a forced copy", (t) => {
  // 1. `b` has persisted the pairing generation (T4), but `paired` is lost with all links. 2. `a`
  // is still standalone, and keeps serving. 3. `b` is forced. 4. They reconnect.
  // Bug: `a` was taken for a stale snapshot. Its VM was stopped, and its acknowledged writes could
  // be neither kept nor saved.
  const world = resyncing();
  inputEvery(world, 10_500, 40_000, 50);
  let isCut = false;
  world.onSend = (frame, from) => {
    if (frame.body.kind !== "paired" || from !== "b" || isCut || world.now < 11_000) return frame;
    isCut = true;
    at(world, world.now, () => cut(world));
    return null;
  };
  at(world, 20_000, () => ask(world, "b", FORCE));
  at(world, 25_000, () => openAll(world));
  runTo(world, 27_000);
  t.match(stand(world, "a"), { right: "sole", running: true }, "the running VM continues");
  t.same(codesOf(world, 20_500), ["split-brain", "split-brain"]);
  keep(world, "a", "a");
  runTo(world, 32_000);
  t.same(answersOf(world, "a"), ["resolve accepted", "resolve done"], "its copy may be kept");
  t.equal(world.saved[0]?.host, "b", "and the other host's blocks are saved");
  t.match(stand(world, "a"), { derived: "duplex", running: true });
  t.end();
});

for (const [what, meetFor, damaged] of [
  ["behind", 300, false],
  ["inconsistent", null, true],
] as const) {
  await t.test(`the same when the target is ${what} again before it is forced`, (t) => {
    // 1. As above. 2. The links return briefly, and `b` steps down or receives its first block.
    // 3. They are cut again, `b` is forced, and `a` keeps serving.
    const world = resyncing();
    inputEvery(world, 10_500, 40_000, 50);
    let cuts = 0;
    const cutNow = (): void => {
      cuts += 1;
      at(world, world.now, () => cut(world));
    };
    world.onSend = (frame, from) => {
      const { kind } = frame.body;
      if (cuts === 0 && kind === "paired" && from === "b" && world.now > 11_000) {
        cutNow();
        at(world, world.now + 1_000, () => openAll(world));
        if (meetFor !== null) at(world, world.now + 1_000 + meetFor, cutNow);
        return null;
      }
      if (cuts !== 1 || meetFor !== null || kind !== "copied") return frame;
      cutNow();
      return null;
    };
    runTo(world, 19_990);
    t.equal(world.hosts.b.disk.page?.copy, what);
    ask(world, "b", { ...FORCE, damaged });
    runTo(world, 24_990);
    t.match([stand(world, "a"), stand(world, "b")], [{ running: true }, { running: true }]);
    openAll(world);
    runTo(world, 27_000);
    t.match(stand(world, "a"), { right: "sole", running: true }, "the running VM continues");
    t.same(codesOf(world, 20_500), ["split-brain", "split-brain"]);
    keep(world, "a", "a");
    runTo(world, 35_000);
    t.match(stand(world, "a"), { derived: "duplex", running: true }, "its copy may be kept");
    t.end();
  });
}

await t.test("a forced copy is numbered above every known generation", (t) => {
  // 1. `a` goes standalone, restarts, and dies for good. The switch has followed its generation.
  // 2. `b`, which left earlier, is forced.
  // Bug: the switch ignored it, so no client was served.
  const world = written();
  at(world, 1_000, () => cut(world));
  runTo(world, 3_000);
  const granted = world.hosts.a.disk.page?.gen?.n ?? 0;
  t.match(stand(world, "a"), { right: "sole", running: true });
  at(world, 3_100, () => kill(world, "a"));
  at(world, 4_000, () => ask(world, "b", FORCE));
  runTo(world, 5_000);
  t.match(stand(world, "b"), { right: "sole", running: true });
  t.ok((world.hosts.b.disk.page?.gen?.n ?? 0) > granted, "higher than the other host's last");
  t.end();
});

for (const [what, delay, moments] of [
  ["receives a hello, links of 0.3 ms", 0.3, [20.4, 20.6, 20.8]],
  ["receives a hello, links of 10 ms", 10, [32, 36, 40, 44, 48]],
  ["has no link yet", 0.3, [1, 5, 19]],
] as const) {
  await t.test(`b starts while a serves, and is forced while it ${what}`, (t) => {
    for (const moment of moments) {
      const world = written(createWorld(timingFor({ peer: delay < 1 ? 0 : 20, quorum: 0 })));
      world.delay = () => delay;
      inputEvery(world, 1_000, 12_000, 50);
      const twice = watchTwice(world);
      at(world, 3_000, () => die(world, "b"));
      at(world, 4_000, () => boot(world, "b"));
      at(world, 4_020, () => openAll(world));
      at(world, 4_000 + moment, () => ask(world, "b", FORCE));
      runTo(world, 3_990);
      t.match(stand(world, "a"), { right: "sole", running: true, intake: true }, "a serves");
      runTo(world, 12_000);
      t.equal(twice.count, 0, `forced after ${moment} ms: never both`);
      isDuplex(t, world, "a");
    }
    t.end();
  });
}

await t.test("the link closes during a resync, and the force arrives during the handshake", (t) => {
  const world = resyncing();
  inputEvery(world, 10_100, 15_000, 20);
  runTo(world, 11_499);
  const boot = world.hosts.a.core.peek().vmBoot?.n;
  at(world, 11_500, () => close(world, "alink0"));
  at(world, 11_500.3, () => keep(world, "a", "b"));
  runTo(world, 15_000);
  isDuplex(t, world, "a");
  t.equal(world.hosts.a.core.peek().vmBoot?.n, boot, "the VM was not stopped");
  t.end();
});

for (const [kind, title, damaged] of [
  ["paired", "its peer holds every write (T4)", false],
  ["ready", "its peer is behind", false],
  ["copied", "its peer is inconsistent", true],
] as const)
  await t.test(`the disk of a standalone host dies; ${title}`, (t) => {
    // 1. `a` is standalone. `b` returns, and its resync begins. 2. `a`'s disk fails, and it stops
    // its VM. `b` has ceded, and waits for an operator. 3. The operator forces `b`.
    const world = resyncing();
    inputEvery(world, 10_500, 11_500, 50);
    world.onSend = (frame, from) => {
      if (world.now > 11_000 && from === "b" && frame.body.kind === kind)
        world.hosts.a.disk.isDead = true;
      return frame;
    };
    inputEvery(world, 12_100, 12_200, 50);
    at(world, 20_000, () => ask(world, "b", { ...FORCE, damaged }));
    at(world, 25_000, () => ask(world, "b", { ...FORCE, damaged }));
    runTo(world, 19_990);
    t.notOk(stand(world, "a").running || stand(world, "b").running, "no host runs the VM");
    runTo(world, 30_000);
    t.match(stand(world, "b"), { running: true, intake: true }, answersOf(world, "b").join(", "));
    t.end();
  });

for (const delay of [0.3, 10])
  await t.test(`a quarantined host is forced as a link flaps, ${delay} ms one way`, (t) => {
    const both: string[] = [];
    for (const after of [-5, 0.2, 0.5, 1, 5, 10, 20, 30, 40]) {
      const world = written(createWorld(timingFor({ peer: delay < 1 ? 0 : 20, quorum: 0 })));
      world.delay = () => delay;
      inputEvery(world, 1_000, 18_000, 100);
      let image: Disk | null = null;
      at(world, 2_000, () => die(world, "a"));
      at(world, 4_000, () => {
        image = structuredClone(world.hosts.b.disk);
      });
      at(world, 4_500, () => boot(world, "a"));
      at(world, 4_505, () => openAll(world));
      at(world, 9_000, () => die(world, "b"));
      at(world, 10_000, () => {
        if (image !== null) world.hosts.b.disk = image;
        boot(world, "b");
      });
      at(world, 10_005, () => openAll(world));
      at(world, 14_000, () => close(world, "alink0"));
      at(world, 14_020, () => open(world, "alink0"));
      at(world, 14_000 + after, () => ask(world, "b", FORCE));
      runTo(world, 13_990);
      if (after === -5)
        t.comment(
          JSON.stringify(stand(world, "a")),
          JSON.stringify(stand(world, "b")),
          codesOf(world, 9_000).join(),
        );
      t.match(stand(world, "a"), { right: "sole", running: true, intake: true, session: true });
      const twice = watchTwice(world);
      runTo(world, 18_000);
      if (twice.count > 0) both.push(`${after} ms: ${answersOf(world, "b").join()}`);
    }
    t.same(both, [], "never both");
    t.end();
  });

for (const hasFailed of [false, true])
  for (const after of [5, 20])
    await t.test(
      `${hasFailed ? "the disk of a had failed" : "a had died"}; b is forced ${after} ms after the links are back`,
      (t) => {
        const world = written(createWorld(undefined, NO_SERVICE));
        inputEvery(world, 1_000, 14_000, 50);
        if (hasFailed)
          at(world, 3_000, () => {
            world.hosts.a.disk.isDead = true;
          });
        at(world, 5_000, () => {
          cut(world);
          die(world, "a");
          world.hosts.a.disk.isDead = false;
          boot(world, "a");
        });
        runTo(world, 9_900);
        t.match(stand(world, "a"), { right: "sole", intake: true }, "a serves standalone");
        world.delay = () => 10;
        const twice = watchTwice(world);
        at(world, 10_000, () => openAll(world));
        at(world, 10_000 + after, () => ask(world, "b", FORCE));
        runTo(world, 13_000);
        t.same(answersOf(world, "b"), ["force-boot refused"]);
        t.equal(twice.count, 0, "never both");
        t.end();
      },
    );
