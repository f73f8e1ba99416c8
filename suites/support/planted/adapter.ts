/** The adapter of ./server.ts. `--option bug=<name>` switches on one of its bugs. */
import { once } from "node:events";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { Adapter, NodeClient, Role } from "../../../chaos/index.ts";
import { BUGS, PORT } from "./bugs.ts";

const REFUSED = "not the leader";

async function dial(host: string): Promise<NodeClient> {
  const socket = connect({ host, port: PORT, noDelay: true });
  await once(socket, "connect");
  const waiting = new Map<number, (result: unknown) => void>();
  let count = 0;
  const lines = createInterface({ input: socket }).on("error", () => socket.destroy());
  lines.on("line", (line) => {
    // A cut link may have dropped the start or the end of a line.
    if (!/^\{"n":[^{}]*\}$/.test(line)) return void socket.destroy();
    const { n, result } = JSON.parse(line) as { n: number; result?: unknown };
    waiting.get(n)?.(result === undefined ? new Error(REFUSED) : result);
    return void waiting.delete(n);
  });
  socket.on("error", () => undefined);
  socket.on("close", () => {
    for (const end of waiting.values()) end(new Error("the connection closed"));
  });
  const ask = <Result>(request: object): Promise<Result> =>
    new Promise((resolve, reject) => {
      if (socket.destroyed) throw new Error("the connection closed");
      count += 1;
      waiting.set(count, (it) => (it instanceof Error ? reject(it) : resolve(it as Result)));
      socket.write(`${JSON.stringify({ n: count, ...request })}\n`);
    });
  return {
    role: () => ask<Role>({ op: "role" }),
    read: (key) => ask({ op: "read", key }),
    write: (key, value) => ask({ op: "write", key, value }),
    readCopy: (keys) => ask({ op: "copy", keys }),
    close: () => void socket.destroy(),
  };
}

// biome-ignore lint/style/noDefaultExport: Faultline loads an adapter's default export
export default {
  name: "planted",
  nodes: ["a", "b", "c"],
  ports: [PORT],
  ping: '{"op":"role"}\n',
  clientProxies: true,
  options: { bug: ["none", ...Object.keys(BUGS)], electionMs: 400 },
  timeouts: ({ electionMs }) => ({ election: Number(electionMs) }),
  open: ({ nodes, options }) => ({
    command(node) {
      const others = nodes.filter((it) => it !== node);
      const peers = Object.fromEntries(others.map(({ name }) => [name, node.linkTo(name)]));
      const settings = { ...options, name: node.name, address: node.address, peers };
      const server = fileURLToPath(new URL("server.js", import.meta.url));
      return [process.execPath, server, JSON.stringify(settings)];
    },
    connect: (node, address = node.address) => dial(address),
    isRefusal: ({ message }) => message === REFUSED,
  }),
} satisfies Adapter;
