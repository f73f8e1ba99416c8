/**
 * Relays connections between the sites of an `--ssh` run. This code runs in the agent, the
 * harness's program at each site. The agent's one port leads only to channels: named listeners that
 * the harness has exposed. Each connection of a node gets a TCP connection of its own, so that one
 * link's lost packet delays no other.
 */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { invariant } from "../../../../node/core/invariant.ts";
import type { Endpoint } from "../../../../node/ports/process-file.ts";
import { HarnessError, messageOf } from "../../../support/errors.ts";
import type { NetworkCalls, Silence } from "../protocol.ts";
import type { Place } from "../sites.ts";
import { echo, ping, sink, timeBulk, watchSilences } from "./link-tests.ts";
import { connectSecurely, type Handler, listenSecurely } from "./secure-channel.ts";

/** Channels that every site has. Those of links and nodes have other names. */
const TESTS = { echo: "test:echo", sink: "test:sink", address: "test:address" } as const;

export function networkCalls(): NetworkCalls {
  const channels = new Map<string, Handler>([
    [TESTS.echo, echo],
    [TESTS.sink, sink],
    [TESTS.address, (socket) => socket.end(socket.remoteAddress?.replace(/^::ffff:/, "") ?? "")],
  ]);
  const peers = new Map<Place, Endpoint>();
  const watches = new Map<Place, () => readonly Silence[]>();
  let key = Buffer.alloc(0);
  // The identity includes the site, so that no connection can be led to another one.
  const dial = (peer: Place, channel: string): Promise<Socket> => {
    const endpoint = peers.get(peer);
    invariant(endpoint !== undefined, "sites meet before they connect");
    return connectSecurely(endpoint, key, `${peer} ${channel}`);
  };
  return {
    async listen(site, port, hex) {
      key = Buffer.from(hex, "hex");
      const handlerOf = (identity: string): Handler | undefined =>
        identity.startsWith(`${site} `) ? channels.get(identity.slice(site.length + 1)) : undefined;
      await listenSecurely({ port }, key, handlerOf).catch((cause: unknown) => {
        const hint = `Wait for another run to end, or add ${site}.port=<port> to --ssh. Two sites cannot be the same machine.`;
        const message = `cannot listen on port ${port}: ${messageOf(cause)}`;
        throw new HarnessError("SITE_FAILED", message, { hint });
      });
    },
    async meet(peer, endpoint) {
      peers.set(peer, endpoint);
      const socket = await dial(peer, TESTS.address);
      // A name would cost each connection a lookup, and a wait for every address that is silent.
      peers.set(peer, { ...endpoint, address: socket.remoteAddress ?? endpoint.address });
      return (await socket.toArray()).join("");
    },
    expose(channel, { address, port }) {
      channels.set(channel, (socket) => splice(socket, connect({ host: address, port })));
    },
    forward: (entrance, peer, channel) => forward(entrance, () => dial(peer, channel)),
    ping: async (peer, count) => ping(await dial(peer, TESTS.echo), count),
    timeBulk: async (peer) => timeBulk(await dial(peer, TESTS.sink)),
    async watch(peer) {
      watches.set(peer, watchSilences(await dial(peer, TESTS.echo)));
    },
    unwatch: (peer) => watches.get(peer)?.() ?? [],
  };
}

/**
 * A peer that does not reply must look silent, as on a real network: a node takes a connection that
 * closes at once for the end of its peer's process.
 */
async function forward({ address, port }: Endpoint, dial: () => Promise<Socket>): Promise<void> {
  const server = createServer((local) => {
    local.on("error", () => local.destroy());
    dial().then(
      (remote) => splice(local, remote),
      () => local.destroy(),
    );
  });
  await once(server.listen({ host: address, port }), "listening");
}

/** Passes bytes both ways. When one side closes, the other first gets what is on its way. */
function splice(one: Socket, other: Socket): void {
  for (const [from, to] of [
    [one, other],
    [other, one],
  ] as const) {
    from.setNoDelay(true).on("error", () => from.destroy());
    if (from.destroyed) to.destroySoon();
    else from.once("close", () => to.destroySoon()).pipe(to);
  }
}
