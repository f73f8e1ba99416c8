/**
 * A simulated link behaves only as a real one may. Both ends record their events on a virtual
 * clock, and each property is tested over many seeds.
 *
 * A link can be cut in three ways: `refuse` closes connections, `blackhole` drops frames, and `jam`
 * holds frames until the link is healed (`mend`).
 */
import t from "tap";
import { createClock, type SimClock } from "../../../harness/bed/sim/clock.ts";
import { forkDraws } from "../../../harness/bed/sim/draws.ts";
import { type LinkEnd, SimLink } from "../../../harness/bed/sim/link.ts";

const SEEDS = Array.from({ length: 40 }, (_, index) => index + 1);
const REDIAL_US = 20_000;
const FRAME_BYTES = 1_000;

interface End extends LinkEnd<string> {
  isUp: boolean;
  stands: boolean;
  readonly heard: string[];
  conn: number | null;
}

function end(): End {
  const heard: string[] = [];
  const own: End = {
    isUp: true,
    stands: false,
    heard,
    conn: null,
    isAlive: () => own.isUp,
    isPaused: () => own.stands,
    up(conn) {
      own.conn = conn;
      heard.push("up");
    },
    down() {
      own.conn = null;
      heard.push("down");
    },
    refused: () => heard.push("refused"),
    frame: (_conn, frame) => heard.push(frame),
  };
  return own;
}

interface Net {
  readonly clock: SimClock;
  readonly link: SimLink<string, string>;
  readonly dialler: End;
  readonly listener: End;
  run(spanUs: number): void;
}

function net(seed: number): Net {
  const clock = createClock(forkDraws(seed, "ties"));
  let conns = 0;
  const link = new SimLink<string, string>({
    id: "a>b/alink0",
    dialler: "a",
    listener: "b",
    relayed: ["c"],
    clock,
    draws: forkDraws(seed, "link"),
    delayUs: 0,
    redialUs: REDIAL_US,
    nextConn: () => {
      conns += 1;
      return conns;
    },
  });
  const dialler = end();
  const listener = end();
  link.attach(dialler, listener);
  const run = (spanUs: number): void => {
    const until = clock.now() + spanUs;
    for (let next = clock.next(); next !== null && next <= until; next = clock.next()) clock.step();
    clock.moveTo(until);
  };
  link.ready("a");
  return { clock, link, dialler, listener, run };
}

function say(net: Net, from: "dialler" | "listener", text: string): void {
  const { conn } = net[from];
  if (conn === null) return;
  const parcel = { open: () => text, size: () => FRAME_BYTES };
  if (from === "dialler") net.link.sendForward(conn, parcel);
  else net.link.sendBackward(conn, parcel);
}

function sayMany(net: Net, from: "dialler" | "listener", count: number): readonly string[] {
  const texts = Array.from({ length: count }, (_, index) => `${index}`);
  for (const text of texts) {
    say(net, from, text);
    net.run(30);
  }
  return texts;
}

await t.test("both ends come up and frames arrive whole and in order", (t) => {
  for (const seed of SEEDS) {
    const it = net(seed);
    it.run(30_000);
    t.same([it.dialler.heard, it.listener.heard], [["up"], ["up"]]);
    const texts = sayMany(it, "dialler", 50);
    it.run(10_000);
    t.same(it.listener.heard, ["up", ...texts]);
  }
  t.end();
});

await t.test("a dial to a dead listener is refused until it restarts", (t) => {
  const it = net(1);
  it.listener.isUp = false;
  it.run(100_000);
  t.ok(it.dialler.heard.length >= 3, "it keeps retrying");
  t.ok(it.dialler.heard.every((word) => word === "refused"));
  it.listener.isUp = true;
  it.run(100_000);
  t.equal(it.dialler.heard.at(-1), "up");
  t.end();
});

await t.test(
  "when an end dies, a random number of its oldest frames arrive before the close",
  (t) => {
    const counts = new Set<number>();
    for (const seed of SEEDS) {
      const it = net(seed);
      it.run(30_000);
      const texts = Array.from({ length: 10 }, (_, index) => `${index}`);
      for (const text of texts) say(it, "dialler", text);
      it.dialler.isUp = false;
      it.link.died("a");
      it.run(10_000);
      const arrived = it.listener.heard.slice(1, -1);
      t.equal(it.listener.heard.at(-1), "down");
      t.same(arrived, texts.slice(0, arrived.length));
      counts.add(arrived.length);
    }
    t.ok(counts.size > 4, "some lose all, some none");
    t.end();
  },
);

await t.test("a refused link closes at both ends, and reconnects when healed", (t) => {
  const it = net(3);
  it.run(30_000);
  it.link.cut("refuse", "both");
  it.run(100_000);
  t.same(it.listener.heard, ["up", "down"]);
  t.same(it.dialler.heard.slice(0, 3), ["up", "down", "refused"]);
  t.ok(it.link.stopped() > 0, "it bit");
  it.link.mend();
  it.run(100_000);
  t.same([it.dialler.heard.at(-1), it.listener.heard.at(-1)], ["up", "up"]);
  t.end();
});

await t.test(
  "a black hole drops one direction, and the connection closes when it is healed",
  (t) => {
    const it = net(4);
    it.run(30_000);
    it.link.cut("blackhole", "forward");
    sayMany(it, "dialler", 5);
    say(it, "listener", "back");
    it.run(50_000);
    t.same(it.listener.heard, ["up"]);
    t.same(it.dialler.heard, ["up", "back"]);
    t.equal(it.link.stopped(), 5);
    it.link.mend();
    it.run(100_000);
    t.same(it.listener.heard, ["up", "down", "up"]);
    t.end();
  },
);

await t.test("a jam holds frames and delivers them in order when it is healed", (t) => {
  for (const seed of SEEDS) {
    const it = net(seed);
    it.run(30_000);
    const before = sayMany(it, "dialler", 5);
    it.link.cut("jam", "both");
    const after = sayMany(it, "dialler", 5);
    it.run(50_000);
    t.ok(it.listener.heard.length <= 1 + before.length, "nothing of it passes");
    it.link.mend();
    it.run(50_000);
    t.same(it.listener.heard, ["up", ...before, ...after]);
  }
  t.end();
});

for (const dead of ["a", "c", "an unrelated process"]) {
  await t.test(`a jam holds frames from a, which relays for c, and ${dead} dies`, (t) => {
    for (const seed of SEEDS) {
      const it = net(seed);
      it.run(30_000);
      it.link.cut("jam", "both");
      const texts = sayMany(it, "dialler", 5);
      it.dialler.isUp = dead !== "a";
      it.link.died(dead);
      it.run(50_000);
      t.same(it.listener.heard, ["up"], "the jam hides the death");
      it.link.mend();
      it.run(50_000);
      const expected = { a: ["down"], c: ["down", "up"] }[dead] ?? texts;
      t.same(it.listener.heard, ["up", ...expected]);
    }
    t.end();
  });
}

const WAITS: Readonly<Record<string, (it: Net) => void>> = {
  "behind a jam, on a connection that it has closed"(it) {
    it.link.cut("jam", "forward");
    sayMany(it, "dialler", 5);
    it.link.close("dialler", it.dialler.conn ?? 0);
    it.run(100);
  },
  "behind a rate limit"(it) {
    it.link.delay({ latencyMs: 0, jitterMs: 0, rateKBps: 100 }, "forward");
    sayMany(it, "dialler", 5);
  },
};

for (const [place, fill] of Object.entries(WAITS)) {
  await t.test(`frames end with their sender ${place}`, (t) => {
    const arrivals = (seed: number, dies: boolean): number => {
      const it = net(seed);
      it.run(30_000);
      fill(it);
      it.dialler.isUp = false;
      if (dies) it.link.died("a");
      it.link.mend();
      it.run(100_000);
      return it.listener.heard.filter((text) => /^\d/.test(text)).length;
    };
    t.same(new Set(SEEDS.map((seed) => arrivals(seed, true))), new Set([0]));
    t.ok(
      SEEDS.some((seed) => arrivals(seed, false) === 5),
      "control: those of a living sender arrive",
    );
    t.end();
  });
}

await t.test("a cut lets no frame through that still waits behind a rate limit", (t) => {
  for (const seed of SEEDS) {
    const it = net(seed);
    it.run(30_000);
    it.link.delay({ latencyMs: 0, jitterMs: 0, rateKBps: 100 }, "forward");
    sayMany(it, "dialler", 5);
    it.link.cut("blackhole", "both");
    it.run(100_000);
    t.same(it.listener.heard, ["up"]);
  }
  t.end();
});

await t.test("a jam that begins after a death keeps none of the frames in flight", (t) => {
  for (const seed of SEEDS) {
    const it = net(seed);
    it.run(30_000);
    it.link.delay({ latencyMs: 20, jitterMs: 0, rateKBps: 0 }, "forward");
    sayMany(it, "dialler", 10);
    it.dialler.isUp = false;
    it.link.died("a");
    it.link.cut("jam", "both");
    it.run(50_000);
    const inTime = it.listener.heard.filter((text) => text !== "down");
    it.link.mend();
    it.run(50_000);
    t.same(it.listener.heard, [...inTime, "down"]);
  }
  t.end();
});

await t.test("a dial over a cut link hangs, times out after a second and is retried", (t) => {
  const it = net(5);
  it.link.cut("blackhole", "both");
  it.run(2_500_000);
  t.same(it.dialler.heard, ["refused", "refused"]);
  it.link.mend();
  it.run(100_000);
  t.equal(it.dialler.heard.at(-1), "up");
  t.end();
});

await t.test("an end that closes is notified of the close and redials at once", (t) => {
  const heard = new Set<string>();
  for (const seed of SEEDS) {
    const it = net(seed);
    it.run(30_000);
    say(it, "dialler", "last");
    it.link.close("dialler", it.dialler.conn ?? 0);
    it.run(5_000);
    t.same(it.dialler.heard, ["up", "down", "up"]);
    heard.add(it.listener.heard.join(" "));
  }
  // The new connection may overtake frames in flight on the old one, which are then lost.
  t.same([...heard].sort(), ["up down up", "up last down up"]);
  t.end();
});

await t.test("a rate limit caps the bytes per second in one direction", (t) => {
  for (const seed of SEEDS) {
    const it = net(seed);
    it.run(30_000);
    it.link.delay({ latencyMs: 1, jitterMs: 0, rateKBps: 100 }, "forward");
    // At this rate each frame takes 10 ms.
    const texts = sayMany(it, "dialler", 10);
    say(it, "listener", "back");
    it.run(49_700);
    t.ok(it.listener.heard.length <= 5, "four frames and the handshake have arrived");
    t.same(it.dialler.heard, ["up", "back"], "the other direction is not limited");
    it.run(60_000);
    t.same(it.listener.heard, ["up", ...texts]);
    it.link.undelay();
    say(it, "dialler", "free");
    it.run(5_000);
    t.equal(it.listener.heard.at(-1), "free");
  }
  t.end();
});

await t.test("a delay applies in one direction, and keeps the order", (t) => {
  for (const seed of SEEDS) {
    const it = net(seed);
    it.run(30_000);
    it.link.delay({ latencyMs: 20, jitterMs: 5, rateKBps: 0 }, "forward");
    const texts = sayMany(it, "dialler", 10);
    say(it, "listener", "back");
    it.run(10_000);
    t.same(it.listener.heard, ["up"], "none of it has arrived");
    t.same(it.dialler.heard, ["up", "back"], "the other direction is as fast as ever");
    it.run(30_000);
    t.same(it.listener.heard, ["up", ...texts]);
    t.equal(it.link.delayed(), texts.length);
    it.link.undelay();
    say(it, "dialler", "fast");
    it.run(6_000);
    t.equal(it.listener.heard.at(-1), "fast");
    t.equal(it.link.delayed(), texts.length);
  }
  t.end();
});

await t.test("a paused end accepts and dials when it resumes", (t) => {
  const it = net(7);
  it.listener.stands = true;
  it.run(500_000);
  t.same([it.dialler.heard, it.listener.heard], [[], []], "the dial hangs");
  it.listener.stands = false;
  it.link.resumed("b");
  it.run(10_000);
  t.same([it.dialler.heard, it.listener.heard], [["up"], ["up"]]);
  it.dialler.stands = true;
  it.listener.isUp = false;
  it.link.died("b");
  it.run(300_000);
  t.same(it.dialler.heard, ["up", "down"], "nothing is dialled");
  it.dialler.stands = false;
  it.listener.isUp = true;
  it.link.resumed("a");
  it.run(10_000);
  t.equal(it.dialler.heard.at(-1), "up");
  t.end();
});

await t.test("a dial that timed out meanwhile is not accepted", (t) => {
  const it = net(8);
  it.listener.stands = true;
  it.run(1_010_000);
  t.same(it.dialler.heard, ["refused"], "after a second");
  it.listener.stands = false;
  it.link.resumed("b");
  it.run(100_000);
  t.same(it.listener.heard, ["up"], "only the next one");
  t.end();
});
