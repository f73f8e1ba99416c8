/**
 * Proves link faults on mute ports, those where a server does not reply to the adapter's `ping`.
 * Each of their links gets a twin proxy (`local-links.ts`), which leads to a responder here.
 */
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import type { RealBed } from "../../bed/local/real-bed.ts";

/** Call it before any fault. The responders close with the bed. */
export async function standInForPorts(bed: RealBed, ports: readonly number[]): Promise<void> {
  if (ports.length === 0) return;
  const responders = new Map<string, Endpoint>();
  const upstreams = new Map<string, Endpoint>();
  for (const { id, listener, listen } of bed.plan.links) {
    if (!ports.includes(listen.port)) continue;
    const responder = responders.get(listener) ?? (await respondFor(bed, listener));
    responders.set(listener, responder);
    upstreams.set(id, responder);
  }
  await bed.links.addTwins(upstreams);
  bed.report("mute-ports", { ports });
}

/** It replies only while the node runs: cutting the link to a dead node has no effect to prove. */
async function respondFor(bed: RealBed, node: string): Promise<Endpoint> {
  const sockets = new Set<Socket>();
  const server = createServer({ noDelay: true }, (socket) => {
    sockets.add(socket);
    socket.on("error", () => socket.destroy()).on("close", () => sockets.delete(socket));
    socket.on("data", () => {
      if (bed.alive(node) && !bed.isPaused(node)) socket.write("ok");
      else socket.destroy();
    });
  });
  const { address } = bed.plan.reservation;
  await once(server.listen(0, address), "listening");
  bed.closeAtEnd(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return { address, port: (server.address() as AddressInfo).port };
}
