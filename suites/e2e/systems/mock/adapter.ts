/** The adapter of ./server.ts. Its last node leads first. */
import { fileURLToPath } from "node:url";
import type { Adapter, Role } from "../../../../chaos/index.ts";
import { dial, PORT, type Settings } from "./protocol.ts";

export const mock: Adapter = {
  name: "mock",
  nodes: ["a", "b", "c"],
  ports: [PORT],
  ping: '{"op":"role"}\n',
  greetingEnd: "\r\n",
  clientProxies: true,
  options: {
    electionMs: 10_000,
    catchUpMs: 0,
    /** `b`: that follower serves every read. `local`: the client's own node does. */
    reads: ["leader", "b", "local"],
    readBack: ["off", "on"],
    writes: ["on", "off"],
  },
  servedBy: ({ reads }) => (reads === "local" ? "any" : "primary"),
  timeouts: ({ electionMs }) => ({ election: Number(electionMs) }),
  open: ({ nodes, options }) => ({
    command({ name, address }) {
      const peers = Object.fromEntries(nodes.map((it) => [it.name, it.advertised]));
      const [electionMs, catchUpMs] = [Number(options["electionMs"]), Number(options["catchUpMs"])];
      const settings: Settings = { name, address, peers, electionMs, catchUpMs };
      const server = fileURLToPath(new URL("server.js", import.meta.url));
      return [process.execPath, server, JSON.stringify(settings)];
    },
    async form() {
      const all = await Promise.all(nodes.map(({ address }) => dial(address)));
      for (const { ask, close } of all) await ask({ op: "form", value: "c" }).finally(close);
    },
    async connect(node, address = node.address) {
      const own = await dial(address);
      const weak = options["reads"] === "b" ? await dial(nodes[1]?.address ?? "") : own;
      const readFrom = (from: typeof own) => async (key: string) =>
        (await from.ask({ op: "read", key })) as string | null;
      return {
        role: async () => (await own.ask({ op: "role" })) as Role,
        read: readFrom(weak),
        ...(options["readBack"] === "on" ? { readBack: readFrom(own) } : {}),
        async write(key, value) {
          if (options["writes"] === "off") throw new Error("no such bucket");
          const reply = await own.ask({ op: "write", key, value });
          if (reply === "NOT_LEADER") throw new Error(reply);
        },
        close() {
          own.close();
          weak.close();
        },
      };
    },
    isRefusal: ({ message }) => message === "NOT_LEADER",
  }),
};
