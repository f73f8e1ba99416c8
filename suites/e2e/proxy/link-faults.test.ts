/**
 * What each link fault does to open and new connections, in Toxiproxy and in Faultline's embedded
 * replacement for it. `refuse` closes connections, `blackhole` drops bytes, and `jam` holds bytes
 * until the link is healed (`mend`).
 */

import t from "tap";
import type { LinkDelay } from "../../../harness/rig/rig.ts";
import { type Client, eventually } from "../local/echo.ts";
import { echoes, LOOK_MS, SOURCES, setUp } from "./proxied-link.ts";

/**
 * True if any of 100 round trips takes less than `spanMs`. A busy machine slows some of them, but a
 * delay on the link slows all.
 */
async function isFaster(client: Client, spanMs: number): Promise<boolean> {
  for (let nth = 0; nth < 100; nth += 1) {
    const start = performance.now();
    if ((await echoes(client, `round ${nth}`)) && performance.now() - start < spanMs) return true;
  }
  return false;
}

/** True if the client receives nothing for `LOOK_MS`. */
async function isSilent(client: Client): Promise<boolean> {
  const before = client.received();
  return !(await eventually(() => client.received() !== before, LOOK_MS));
}

const by = (latencyMs: number): LinkDelay => ({ latencyMs, jitterMs: 0, rateKBps: 0 });

for (const [title, source] of SOURCES) {
  await t.test(
    `${title}: refuse ends live connections and refuses new ones until it is healed`,
    async (t) => {
      const { links, name, open } = await setUp(t, source, 1);
      const live = await open();
      t.ok(await echoes(live, "before"), "an open link carries bytes");
      await links.cut(name, "refuse", "both");
      await links.cut(name, "refuse", "both");
      t.ok(await eventually(() => live.state() !== "open"), "the live connection ended");
      t.equal((await open()).state(), "ECONNREFUSED");
      await links.mend(name);
      await links.mend(name);
      t.ok(await echoes(await open(), "after"), "it carries bytes again");
    },
  );

  await t.test(
    `${title}: blackhole drops bytes for good and closes when it is healed`,
    async (t) => {
      const { links, name, open, echo } = await setUp(t, source, 21);
      const live = await open();
      t.ok(await echoes(live, "before"), "an open link carries bytes");
      await links.cut(name, "blackhole", "both");
      live.send("lost");
      const fresh = await open();
      fresh.send("lost");
      t.equal(fresh.state(), "open", "a new connection is accepted");
      t.ok(await isSilent(live), "the live connection is silent");
      t.ok(await isSilent(fresh), "the new connection is silent");
      t.equal(live.state(), "open", "it is not closed");
      await links.mend(name);
      t.ok(await eventually(() => live.state() !== "open"), "healing closes the live connection");
      t.ok(await echoes(await open(), "after"), "it carries bytes again");
      t.notMatch(echo.received(), /lost/, "dropped bytes never arrive");
    },
  );

  await t.test(`${title}: a prepared cut stops the bytes in flight`, async (t) => {
    const { links, name, open, echo } = await setUp(t, source, 31);
    await links.delay(name, by(60_000), by(0));
    const arrives = async (text: string): Promise<boolean> => {
      const live = await open();
      live.send(text);
      t.ok(await isSilent(live), "the bytes are in flight");
      await links.cut(name, "blackhole", "forward");
      return eventually(() => echo.received().includes(text), 3 * LOOK_MS);
    };
    await links.prepareCut(name, "blackhole", "forward");
    t.notOk(await arrives("prepared"));
    await links.mend(name);
    t.equal(await arrives("sudden"), source.kind !== "embedded", "the control");
  });

  await t.test(`${title}: blackhole in one direction lets the other through`, async (t) => {
    const { links, name, open, echo } = await setUp(t, source, 41);
    const live = await open();
    t.ok(await echoes(live, "before"), "an open link carries bytes");
    await links.cut(name, "blackhole", "forward");
    live.send("lost");
    echo.push("pushed");
    t.ok(await eventually(() => live.received() === "beforepushed"), "backward bytes arrive");
    t.notMatch(echo.received(), /lost/, "forward bytes do not");
    await links.cut(name, "blackhole", "backward");
    const other = await open();
    other.send("heard");
    t.ok(await eventually(() => echo.received().endsWith("heard")), "forward bytes arrive");
    t.ok(await isSilent(other), "backward bytes do not");
  });

  await t.test(
    `${title}: the end of a stream passes a blackhole, and waits behind jammed bytes`,
    async (t) => {
      const { links, name, open, echo } = await setUp(t, source, 51);
      const swallowed = await open();
      t.ok(await echoes(swallowed, "before"), "an open link carries bytes");
      await links.cut(name, "blackhole", "both");
      echo.push("lost");
      echo.hangUp();
      t.ok(await eventually(() => swallowed.state() === "ended"), "the end arrives");
      t.equal(swallowed.received(), "before", "the bytes before it do not");
      await links.mend(name);
      const jammed = await open();
      t.ok(await echoes(jammed, "again"), "it carries bytes again");
      await links.cut(name, "jam", "both");
      echo.push("queued");
      echo.hangUp();
      t.ok(await isSilent(jammed), "nothing arrives");
      t.equal(jammed.state(), "open", "the end neither");
      await links.mend(name);
      t.ok(await eventually(() => jammed.received() === "againqueued"), "the bytes arrive");
      t.ok(await eventually(() => jammed.state() === "ended"), "and then the end");
    },
  );

  await t.test(
    `${title}: jam queues bytes and delivers them in order when it is healed`,
    async (t) => {
      const { links, name, open, echo } = await setUp(t, source, 61);
      const live = await open();
      t.ok(await echoes(live, "before"), "an open link carries bytes");
      await links.cut(name, "jam", "both");
      const fresh = await open();
      fresh.send("fresh");
      const queued = Array.from({ length: 2_000 }, (_, index) => `${index},`).join("");
      live.send(queued);
      t.ok(await isSilent(live), "the live connection is silent");
      t.equal(echo.received(), "before", "nothing arrives, of a new connection neither");
      await links.mend(name);
      t.ok(await eventually(() => live.received() === `before${queued}`), "every byte arrives");
      t.ok(await eventually(() => fresh.received() === "fresh"), "of the new connection too");
      t.ok(await echoes(live, "after"), "the connection lives on");
    },
  );

  await t.test(`${title}: jam in one direction lets the other through`, async (t) => {
    const { links, name, open, echo } = await setUp(t, source, 81);
    const live = await open();
    await links.cut(name, "jam", "backward");
    live.send("heard");
    t.ok(await eventually(() => echo.received() === "heard"), "forward bytes arrive");
    t.ok(await isSilent(live), "backward bytes wait");
    await links.mend(name);
    t.ok(await eventually(() => live.received() === "heard"), "and arrive on healing");
  });

  await t.test(`${title}: a jam ends though a connection was closed in it`, async (t) => {
    const { links, name, open } = await setUp(t, source, 91);
    const live = await open();
    t.ok(await echoes(live, "warm"), "an open link carries bytes");
    await links.delay(name, by(20), by(0));
    await links.cut(name, "jam", "both");
    live.send("lost");
    t.ok(await isSilent(live), "bytes wait");
    live.close();
    await links.mend(name);
    const next = await open();
    const start = performance.now();
    t.ok(await echoes(next, "after"), "the link is there again");
    t.ok(performance.now() - start >= 19, "with its delay");
  });

  // Only a blackhole is removed, and in Toxiproxy 2.12 removing a toxic can freeze the whole API.
  await t.test(`${title}: a blackhole heals though its client has gone`, async (t) => {
    const { links, name, open } = await setUp(t, source, 1);
    const gone = await open();
    await links.delay(name, by(20), by(20));
    gone.send("x".repeat(500_000));
    t.ok(await eventually(() => gone.received() !== ""));
    await links.cut(name, "blackhole", "both");
    gone.send("x".repeat(500_000));
    gone.close();
    await links.mend(name);
    t.ok(await echoes(await open(), "after"));
  });

  await t.test(`${title}: delays change behind a jam, and its bytes keep waiting`, async (t) => {
    const { links, name, open } = await setUp(t, source, 1);
    const live = await open();
    t.ok(await echoes(live, "before"));
    await links.cut(name, "jam", "forward");
    for (const latencyMs of [5, 7, 0, 1.2]) {
      live.send(`+${latencyMs}`);
      t.ok(await isSilent(live));
      await links.delay(name, by(latencyMs), by(latencyMs));
    }
    t.ok(await isSilent(live));
    t.equal(live.received(), "before");
    await links.mend(name);
    t.ok(await eventually(() => live.received() === "before+5+7+0+1.2"));
  });

  await t.test(`${title}: a backed-up thin link heals and loses nothing`, async (t) => {
    const { links, name, open } = await setUp(t, source, 1);
    const live = await open();
    await links.delay(name, { ...by(1), rateKBps: 1 }, by(0));
    live.send("x".repeat(500_000));
    t.ok(await eventually(() => live.received() !== ""));
    await links.delay(name, by(0), by(0));
    t.ok(await eventually(() => live.received().length === 500_000));
  });

  await t.test(`${title}: a long delay heals though its receiver has gone`, async (t) => {
    const { links, name, open } = await setUp(t, source, 1);
    const [gone, live] = [await open(), await open()];
    await links.delay(name, by(0), by(10_000));
    for (const text of ["1", "2", "3", "4"]) {
      gone.send(text);
      t.ok(await isSilent(gone));
    }
    gone.close();
    t.ok(await isSilent(live));
    await links.delay(name, by(0), by(0));
    t.ok(await echoes(live, "after"), "other connections survive");
  });

  await t.test(`${title}: a takeover heals a link and keeps its connections`, async (t) => {
    const { links, name, open, link: listen, upstream } = await setUp(t, source, 1);
    const live = await open();
    await links.delay(name, by(10_000), by(0));
    await links.cut(name, "jam", "both");
    await links.takeOver([{ name, listen, upstream, delayMs: 1 }]);
    t.ok(await echoes(live, "after"));
    t.same(await links.names(), [name]);
  });

  await t.test(`${title}: loss stalls some messages and drops none`, async (t) => {
    const { links, name, open } = await setUp(t, source, 1);
    await links.delay(name, { ...by(0), lossPercent: 15 }, by(0));
    const live = await open();
    const seen = new Set<string>();
    for (let nth = 0; nth < 200 && seen.size < 2; nth += 1) {
      const start = performance.now();
      if (!(await echoes(live, `message ${nth}`))) seen.add("dropped");
      seen.add(performance.now() - start > 100 ? "stalled" : "prompt");
    }
    t.same([...seen].sort(), ["prompt", "stalled"]);
  });

  await t.test(`${title}: a jam on a lossy link adds no delay once it is healed`, async (t) => {
    const { links, name, open } = await setUp(t, source, 1);
    const lossy = { ...by(0), lossPercent: 0.001, hasHandshake: true };
    await links.delay(name, lossy, lossy);
    await links.cut(name, "jam", "both");
    const fresh = await open();
    fresh.send("queued");
    t.ok(await isSilent(fresh));
    await links.mend(name);
    t.ok(await eventually(() => fresh.received() === "queued"));
  });

  if (source.kind === "embedded") {
    await t.test(`${title}: a new connection waits for its handshake`, async (t) => {
      const { links, name, open } = await setUp(t, source, 1);
      const far = { ...by(100), hasHandshake: true };
      await links.delay(name, far, far);
      const start = performance.now();
      const live = await open();
      t.ok(await echoes(live, "first"));
      t.ok(performance.now() - start > 390, "two round trips");
      t.ok(await isFaster(live, 390), "and later requests take one");
      t.ok((await links.takeLargestBurst()) < 100);
      t.ok(await echoes(live, "x".repeat(20_000)));
      t.ok((await links.takeLargestBurst()) >= 20_000, "a large message is noticed");
    });
  }

  await t.test(`${title}: a cut of another kind replaces the first`, async (t) => {
    const { links, name, open, echo } = await setUp(t, source, 101);
    await links.cut(name, "refuse", "both");
    await links.cut(name, "jam", "both");
    const jammed = await open();
    t.equal(jammed.state(), "open", "refuse gave way to jam");
    jammed.send("queued");
    await links.cut(name, "blackhole", "both");
    t.ok(await isSilent(jammed), "jam gave way to blackhole");
    await links.cut(name, "refuse", "both");
    t.equal((await open()).state(), "ECONNREFUSED", "blackhole gave way to refuse");
    await links.mend(name);
    t.ok(await echoes(await open(), "after"), "one heal undoes the latest fault");
    t.equal(echo.received().endsWith("after"), true);
  });

  await t.test(
    `${title}: a delay counts each way, survives a cut and can be taken off`,
    async (t) => {
      const { links, name, open } = await setUp(t, source, 121);
      const live = await open();
      t.ok(await echoes(live, "warm"), "an open link carries bytes");
      await links.delay(name, by(20), by(30));
      await links.cut(name, "jam", "both");
      await links.mend(name);
      const start = performance.now();
      t.ok(await echoes(live, "slow"), "bytes arrive");
      // A timer of the embedded proxy may be a millisecond early, each way.
      const least = title === "embedded" ? 48 : 50;
      t.ok(performance.now() - start >= least, "a round trip takes both delays");
      await links.delay(name, by(1), by(0));
      await links.delay(name, by(0), by(0));
      t.ok(await isFaster(live, 50), "without delays it is fast again");
    },
  );

  await t.test(`${title}: a rate holds in its direction until it is taken off`, async (t) => {
    const { links, name, open } = await setUp(t, source, 131);
    const live = await open();
    t.ok(await echoes(live, "warm"), "an open link carries bytes");
    const bulk = "x".repeat(20_000);
    await links.delay(name, { ...by(0), rateKBps: 100 }, by(0));
    const start = performance.now();
    t.ok(await echoes(live, bulk), "bytes arrive");
    t.ok(performance.now() - start >= 190, "20 kB at 100 kB/s take 200 ms");
    await links.delay(name, by(0), by(0));
    t.ok(await isFaster(live, 50), "without a rate it is fast again");
  });
}
