/**
 * What a process leaves in a link's proxy ends with it, in Toxiproxy and in the embedded proxy.
 * Each case has a control, in which the sender only closes its connection.
 */
import { setTimeout as sleep } from "node:timers/promises";
import t, { type Test } from "tap";
import { LocalLinks } from "../../../harness/bed/local/local-links.ts";
import type { ProxySource } from "../../../harness/bed/proxy/find-proxy.ts";
import type { Geography } from "../../../harness/rig/rig.ts";
import { eventually } from "../local/echo.ts";
import { echoes, LOOK_MS, SOURCES, setUp } from "./proxied-link.ts";

const LAST_WORD = "last";
/** A minute's worth at 1 kB/s. */
const BACKLOG_BYTES = 60_000;

interface Sender {
  readonly links: LocalLinks;
  readonly ids: readonly string[];
  readonly send: (text: string) => Promise<void>;
  readonly end: () => void;
}

const CASES: Readonly<Record<string, (sender: Sender) => Promise<void>>> = {
  async "a jam is healed"({ links, ids, send, end }) {
    await links.cut(ids, "jam", "both");
    await send(LAST_WORD);
    end();
    await links.mend(ids);
  },
  async "a jam turns to the other direction"({ links, ids, send, end }) {
    await links.cut(ids, "jam", "forward");
    await send(LAST_WORD);
    end();
    await links.cut(ids, "jam", "backward");
    await links.mend(ids);
  },
  async "a rate limit is lifted"({ links, ids, send, end }) {
    await links.delay(ids, { latencyMs: 0, jitterMs: 0, rateKBps: 1 }, "forward");
    await send(`${"x".repeat(BACKLOG_BYTES)}${LAST_WORD}`);
    end();
    await sleep(LOOK_MS);
    await links.undelay(ids);
  },
};

async function open(t: Test, source: ProxySource) {
  const bench = await setUp(t, source, 71);
  const [link] = bench.number.plan.links;
  if (link === undefined) throw new Error("a cluster has links");
  const links = new LocalLinks(
    { ...bench.number.plan, links: [link] },
    { linkDelayMs: 0 } as Geography,
    { now: () => 0, wake: () => undefined, proxy: () => bench.links },
    { probe: async () => "closed", roundTrips: async () => [] },
  );
  t.teardown(() => links.close());
  return { bench, links, link };
}

for (const [title, source] of SOURCES) {
  await t.test(title, async (t) => {
    const { bench, links, link } = await open(t, source);
    for (const [name, act] of Object.entries(CASES)) {
      for (const dies of [true, false]) {
        const client = await bench.open();
        t.ok(await echoes(client, `${dies} hello`), "the link carries bytes");
        await act({
          links,
          ids: [link.id],
          async send(text) {
            client.send(text);
            await sleep(LOOK_MS);
          },
          end: () => links.noteEnd(dies ? link.dialler : "q1"),
        });
        const hasArrived = (): boolean => bench.echo.received().endsWith(LAST_WORD);
        if (dies) {
          await eventually(() => client.state() !== "open" || hasArrived());
          await sleep(LOOK_MS);
          t.notOk(hasArrived(), `${name}: nothing arrives from a dead sender`);
        } else t.ok(await eventually(hasArrived), `${name}: control`);
      }
    }
  });
}
