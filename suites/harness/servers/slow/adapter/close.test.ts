/** An adapter's `close` runs before the harness looks for ports that are still open. */
import { createServer, type Server } from "node:net";
import t, { type Test } from "tap";
import { PORT, startNodes } from "./support/cluster.ts";

t.setTimeout(120_000);
t.jobs = 3;

async function leftoversOf(t: Test, close: (forwarder: Server) => void) {
  const forwarder = createServer();
  t.teardown(() => void forwarder.close());
  const { rig } = await startNodes(t, {
    nodes: ["a"],
    source: () => 'setInterval(() => {}, 1000); console.error("ready")',
    driver(cluster) {
      forwarder.listen(PORT + 1, cluster.node("a").address);
      return { close: () => close(forwarder) };
    },
  });
  return rig.teardown();
}

await Promise.all([
  t.test("a forwarder that the adapter closes is no leftover", async (t) => {
    t.same(await leftoversOf(t, (forwarder) => forwarder.close()), []);
  }),

  t.test("one that it leaves open is", async (t) => {
    t.match(await leftoversOf(t, () => undefined), [new RegExp(`^port 127.*:${PORT + 1}$`)]);
  }),

  t.test("an error in close is reported", async (t) => {
    const left = await leftoversOf(t, (forwarder) => {
      forwarder.close();
      throw new Error("stuck");
    });
    t.same(left, ["the adapter (Error: stuck)"]);
  }),
]);
