/** `node.linkTo` gives one address for a peer, and a start without peer traffic says so. */
import t from "tap";
import { waitFor } from "../../../../support/command.ts";
import { PORT, startNodes } from "./support/cluster.ts";

t.setTimeout(120_000);

const PORTS = [PORT, PORT + 1];

await t.test("one address leads to every port of a peer, and to no other peer", async (t) => {
  const given: string[] = [];
  const { linesOf } = await startNodes(t, {
    nodes: ["a", "b", "c"],
    ports: PORTS,
    ping: "ping",
    source(node) {
      const peers = node.name === "a" ? ["b", "c"] : [];
      given.push(...peers.flatMap((peer) => PORTS.map((port) => node.linkTo(peer, port))));
      return `for (const port of [${PORTS.join()}]) {
        const reply = (socket) => socket.on("data", () => socket.end("${node.name} " + port));
        net.createServer((socket) => reply(socket.on("error", () => {}))).listen(port, address);
        const ask = (host) => net.connect(port, host).on("error", () => {})
          .on("data", (data) => console.error(String(data))).write("who");
        setInterval(() => ${JSON.stringify(peers.map((peer) => node.linkTo(peer)))}.forEach(ask), 100);
      }
      setImmediate(() => console.error("ready"));`;
    },
  });
  const replies = ["b", "c"].flatMap((peer) => PORTS.map((port) => `${peer} ${port}`));
  await waitFor(() => replies.every((reply) => linesOf("a").includes(reply)));
  t.equal(new Set(given).size, 2, "two peers have two addresses, whichever port is named");
});

await t.test("a start that times out says that the nodes never connected", async (t) => {
  await t.rejects(startNodes(t, { startMs: 300, source: () => "setInterval(() => {}, 1000)" }), {
    code: "PROCESS_NOT_READY",
    hint: /^No node was seen to connect to another/,
  });
});
