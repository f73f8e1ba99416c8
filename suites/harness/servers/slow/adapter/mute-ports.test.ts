/** Link faults are proven on ports where the server replies to nothing. */
import { once } from "node:events";
import { connect } from "node:net";
import t from "tap";
import { waitFor } from "../../../../support/command.ts";
import { PORT, startNodes } from "./support/cluster.ts";

t.setTimeout(120_000);

const CLOSING = `a>b/peer${PORT}`;
const ONLY_ON_A = `a>b/peer${PORT + 1}`;

await t.test("cuts and delays are proven without the server", async (t) => {
  let proxy = "";
  const { rig, linesOf, findings } = await startNodes(t, {
    ports: [PORT, PORT + 1],
    ping: "ping",
    source(node, cluster) {
      proxy = cluster.node("a").linkTo("b");
      return `const serve = (port, take) => net.createServer((socket) =>
          socket.on("error", () => {}).on("data", (data) => take(socket, String(data)))
        ).listen(port, address);
        serve(${PORT}, (socket, text) => (console.error(text), socket.destroy()));
        if (${node.name === "a"}) serve(${PORT + 1}, (socket) => socket.end("pong"));
        setImmediate(() => console.error("ready"));`;
    },
  });
  t.match(findings()?.notes?.join(), `on port ${PORT}, ${PORT + 1}. Link faults there are proven`);
  const pings = (): number => linesOf("b").filter((line) => line === "ping").length;
  const pingsAtStart = pings();

  for (const link of [CLOSING, ONLY_ON_A]) {
    for (const kind of ["blackhole", "jam", "refuse"] as const) {
      const before = rig.stopped(link);
      await rig.cut([link], kind, "both");
      await t.resolves(
        waitFor(() => rig.stopped(link) > before),
        `${kind} on ${link}`,
      );
      await rig.mend([link]);
    }
  }
  await rig.delay([CLOSING], { latencyMs: 30, jitterMs: 0, rateKBps: 0 }, "both");
  await waitFor(() => rig.delayed(CLOSING) > 0);
  t.ok((await rig.roundTrips(CLOSING, 2)).every((ms) => ms >= 55));
  await rig.undelay([CLOSING]);
  t.equal(rig.stopped(`b>a/peer${PORT}`) + rig.delayed(ONLY_ON_A), 0, "other links prove nothing");
  t.equal(pings(), pingsAtStart, "no probe reaches the server");

  await rig.cut([CLOSING], "refuse", "both");
  await t.rejects(once(connect(PORT, proxy), "connect"), "the link itself is cut too");
  await rig.mend([CLOSING]);

  await rig.kill("b");
  await waitFor(() => !rig.alive("b"));
  const before = rig.stopped(ONLY_ON_A);
  await rig.cut([ONLY_ON_A], "blackhole", "both");
  const isProven = await rig.waitFor(() => rig.stopped(ONLY_ON_A) > before, rig.now() + 400_000);
  t.notOk(isProven, "a cut to a dead node is not proven");
  t.same(await rig.teardown(), []);
});
