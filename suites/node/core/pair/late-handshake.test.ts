/**
 * A peer that may be up but is slow to handshake delays a healthy host only while its state is
 * really unknown.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host that loses its peer claims the
 *   VM from the quorum service, which grants it to one host. An `elected` host may continue
 *   unasked, because its peer has `ceded` (agreed not to).
 * - Level 2 mirrors the disk, and Level 3 also runs the VM on both hosts in lockstep. A trap is a
 *   crash of the guest.
 * - The page is a host's persisted metadata.
 * - `alink0` and `alink1` are the replication links. A jammed link holds frames and delivers them
 * late. A hello starts or answers a handshake.
 * - Duplex means redundant.
 */
import t from "tap";
import { sampled, sized } from "../../../support/size.ts";
import {
  assertDuplex,
  crash,
  cutLinks,
  NO_SERVICE,
  pairWithWrites,
  sendCommand,
  watchBothServing,
} from "../support/schedules.ts";
import {
  closeLink,
  cutService,
  inputEvery,
  kill,
  openLink,
  openLinks,
  startHost,
  statusOf,
} from "../support/world.ts";
import { at, createWorld, HOSTS, LAN_MS, runTo, type World } from "../support/world-state.ts";

/**
 * `b` is down from 3,000 to 3,500, and its disk takes 5 ms per commit at startup. Each replication
 * link is redialled separately, and the second comes up `later` than the first.
 */
function returned(later: number, level: 2 | 3): World {
  const world = pairWithWrites();
  world.commitTime = (host) => (host === "b" && world.now < 3_600 ? 5 : 0.5);
  inputEvery(world, 1_000, 12_000, 50);
  if (level === 3) at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
  at(world, 3_000, () => crash(world, "b"));
  at(world, 3_500, () => startHost(world, "b"));
  at(world, 3_502, () => openLink(world, "alink0"));
  at(world, 3_502 + later, () => {
    openLink(world, "alink1");
    openLink(world, "mgmt");
  });
  return world;
}

for (const level of [2, 3] as const) {
  for (const later of [0, 4]) {
    await t.test(`Level ${level}, second link ${later} ms later: a dies silently`, (t) => {
      const world = returned(later, level);
      runTo(world, 7_000);
      assertDuplex(t, world, "a");
      // Power loss: no connection closes.
      kill(world, "a");
      let served = 0;
      world.afterEach = () => {
        if (served === 0 && statusOf(world, "b").acceptsInput) served = world.now;
      };
      runTo(world, 10_000);
      t.ok(served > 0 && served < 7_500, "b serves within half a second");
      t.end();
    });
  }
}

for (const later of [0, 4]) {
  await t.test(
    `second link ${later} ms later: b runs the VM, and all links are black-holed`,
    (t) => {
      const world = returned(later, 2);
      at(world, 6_000, () => sendCommand(world, "a", { op: "switch-over" }));
      runTo(world, 7_000);
      t.match(
        statusOf(world, "b"),
        { running: true, acceptsInput: true, session: true },
        "b serves",
      );
      world.onSend = () => null;
      runTo(world, 10_000);
      t.match(
        statusOf(world, "b"),
        { running: true, acceptsInput: true },
        "the VM stays where it runs",
      );
      t.end();
    },
  );
}

/** One link of three closes for 20 ms, again and again. */
function flap(world: World, from: number, every: number): void {
  for (let time = from; time < 20_000; time += every) {
    at(world, time, () => closeLink(world, "alink0"));
    at(world, time + 20, () => openLink(world, "alink0"));
  }
}

/** @returns the downtime from then until the end at 20,000 */
function downtimeFrom(world: World, from: number): number {
  for (let time = from; time < 20_000; time += 10) {
    runTo(world, time);
    if (HOSTS.some((host) => statusOf(world, host).acceptsInput)) return time - from;
  }
  return 20_000 - from;
}

for (const took of [900, 1_000_000])
  for (const every of sampled([null, 1_000, 1_900], 1))
    await t.test(
      `a's process restarts, its disk takes ${took} ms; alink0 closes every ${every} ms`,
      (t) => {
        const world = pairWithWrites();
        inputEvery(world, 1_000, 20_000, 50);
        const bothServing = watchBothServing(world);
        at(world, 6_000, () => {
          world.commitTime = (host) => (host === "a" ? took : 0.5);
          crash(world, "a");
        });
        at(world, 6_030, () => {
          startHost(world, "a");
          openLinks(world);
        });
        if (every !== null) flap(world, 6_500, every);
        const span = downtimeFrom(world, 6_010);
        t.ok(
          span < 1_000,
          `${span} ms of downtime, although b is healthy and reaches the quorum service`,
        );
        t.equal(bothServing.count, 0);
        t.end();
      },
    );

await t.test("the guest traps only on a, and the links drop briefly before b has claimed", (t) => {
  const world = pairWithWrites();
  inputEvery(world, 1_000, 20_000, 50);
  let isDone = false;
  world.trapsIn = (host) => {
    if (isDone || host !== "a" || world.now < 5_000) return false;
    isDone = true;
    return true;
  };
  at(world, 5_100, () => cutLinks(world));
  at(world, 5_110, () => openLinks(world));
  const span = downtimeFrom(world, 5_010);
  t.ok(span < 1_000, `${span} ms of downtime`);
  t.end();
});

await t.test(
  "no quorum service; elected b runs the VM, a restarts on a stalled disk; alink0 closes every 1,000 ms",
  (t) => {
    const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
    inputEvery(world, 1_000, 20_000, 50);
    at(world, 2_000, () => sendCommand(world, "a", { op: "switch-over" }));
    at(world, 6_000, () => {
      t.match(statusOf(world, "b"), { right: "elected", acceptsInput: true });
      world.commitTime = (host) => (host === "a" ? 1_000_000 : 0.5);
      crash(world, "a");
    });
    at(world, 6_030, () => {
      startHost(world, "a");
      openLinks(world);
    });
    flap(world, 6_500, 1_000);
    let last = 0;
    world.onSwitchFrame = ({ kind }, from) => {
      if (kind === "data" && from === "b") last = world.now;
    };
    runTo(world, 20_000);
    t.ok(last > 19_000, `the last client was answered at ${last} of 20,000`);
    t.end();
  },
);

for (const first of sampled([null, 6_600, 6_750, 6_900], 2))
  await t.test(
    `a's VM is idle and its disk takes 900 ms; b returns on a stalled disk; alink0 closes every second from ${first}`,
    (t) => {
      // 1. `a` suspects `b`, and tests its own disk with a page write.
      // 2. alink0 opens. `a` should send the first hello, but the page write delays it.
      // Regression: `a` sent it once the page was durable, which restarted the failure timeout.
      const world = pairWithWrites();
      inputEvery(world, 6_500, 20_000, 50);
      at(world, 6_000, () => {
        world.commitTime = (host) => (host === "a" ? 900 : 1_000_000);
        crash(world, "b");
      });
      at(world, 6_030, () => {
        startHost(world, "b");
        openLinks(world);
      });
      if (first !== null)
        for (let time = first; time < 20_000; time += 1_000) {
          at(world, time, () => closeLink(world, "alink0"));
          at(world, time + 20, () => openLink(world, "alink0"));
        }
      runTo(world, 6_500);
      const span = downtimeFrom(world, 6_500);
      t.ok(span < 3_000, `${span} ms of downtime, although a's slow disk works`);
      t.end();
    },
  );

await t.test("no quorum service; a jammed link delivers old hellos after a new one", (t) => {
  // 1. `a` sends two hellos over the jammed alink0.
  // 2. alink0 clears, and `a` sends a third over the faster alink1. `b` replies to it, and then to
  //    both old hellos.
  // 3. `a` opens the session of the first reply, which `b` has already left.
  const waits: number[] = [];
  for (let after = 99; after <= 106; after += sized({ small: 7, full: 0.5 })) {
    const world = pairWithWrites();
    inputEvery(world, 1_000, 9_000, 10);
    const back = 5_255;
    const free = back + after;
    at(world, 5_000, () => {
      cutService(world);
      for (const link of ["alink1", "mgmt"] as const) closeLink(world, link);
      world.delay = (link, from) => {
        const jammed = link === "alink0" ? free - world.now + (from === "a" ? 0.5 : 0) : 0;
        return Math.max(0, jammed) + LAN_MS;
      };
    });
    at(world, back, () => {
      for (const link of ["alink1", "mgmt"] as const) openLink(world, link);
    });
    let idle = 0;
    for (let time = free + 10; time < 9_000; time += 20) {
      runTo(world, time);
      if (!HOSTS.some((host) => statusOf(world, host).acceptsInput)) idle += 20;
    }
    waits.push(idle);
  }
  t.ok(Math.max(...waits) < 100, `downtime with all links up: ${waits.join(", ")} ms`);
  t.end();
});
