/**
 * Network measurements that run inside a holder, the sidecar container that owns a node's network
 * namespace. They list listening ports, time round trips, and send knocks: test datagrams that show
 * whether a cut leaks. `protocol.ts` describes the calls that expose them to the harness.
 */

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { networkInterfaces } from "node:os";
import type { Address } from "../../../rig/connection.ts";
import { readOrEmpty } from "../../../support/read-or-empty.ts";
import { PORTS } from "./protocol.ts";

const CONNECT_MS = 2_000;
const REPLY_MS = 30_000;
/** A listening socket in /proc/net/tcp: its address and port in hexadecimal. */
const LISTENER = /^ *\d+: (\w+):(\w{4}) \w+:0000 0A /gm;
/** The remote address of a socket in state ESTABLISHED, FIN_WAIT1, CLOSE_WAIT, LAST_ACK or CLOSING. */
const CONNECTED = /^ *\d+: \w+:\w{4} (\w+):\w{4} 0[1489B] /gm;
/** 127.0.0.0/8, also mapped to IPv6, and ::1. */
const LOOPBACK = /^(0{16}FFFF0000)?\w{6}7F$|^0{24}01000000$/;

/** Empty if the kernel has no IPv6. */
const table = (name: string): string => readOrEmpty(`/proc/net/${name}`);

/**
 * Changes when a TCP socket opens or closes, or a packet is dropped, such as the SYN for a port
 * without a proxy. It is cheap, whereas `listeningPorts` walks the whole machine's socket table.
 */
export function activity(): string {
  const sockets = (table("sockstat") + table("sockstat6")).match(/^TCP6?: inuse \d+/gm);
  const count = ipCounters();
  return `${sockets?.join()} ${count("InReceives") - count("InDelivers")}`;
}

function ipCounters(): (name: string) => number {
  const [names = [], counts = []] = table("snmp")
    .split("\n", 2)
    .map((line) => line.split(" "));
  return (name) => Number(counts[names.indexOf(name)]);
}

export function unrouted(): number {
  return ipCounters()("OutNoRoutes");
}

export function listeningPorts(): readonly number[] {
  const tables = ["tcp", "tcp6"].map(table);
  const ports = [...tables.join("").matchAll(LISTENER)].flatMap(([, address = "", port = ""]) =>
    LOOPBACK.test(address) ? [] : Number.parseInt(port, 16),
  );
  return [...new Set(ports)].sort((left, right) => left - right);
}

export function connectionsTo(peers: readonly string[]): number {
  const hexadecimal = peers.map((peer) =>
    Buffer.from(peer.split(".").map(Number)).reverse().toString("hex").toUpperCase(),
  );
  const sockets = [...["tcp", "tcp6"].map(table).join("").matchAll(CONNECTED)];
  return sockets.filter(([, remote = ""]) => hexadecimal.includes(remote.slice(-8))).length;
}

async function withSocket<Value>(
  { address, port }: Address,
  use: (socket: Socket) => Promise<Value>,
): Promise<Value> {
  const socket = connect({ host: address, port, noDelay: true }).on("error", () => undefined);
  try {
    await once(socket, "connect", { signal: AbortSignal.timeout(CONNECT_MS) });
    return await use(socket);
  } finally {
    socket.destroy();
  }
}

async function roundTrip(socket: Socket, withinMs: number): Promise<number> {
  const at = performance.now();
  socket.write(".");
  await once(socket, "data", { signal: AbortSignal.timeout(withinMs) });
  return performance.now() - at;
}

export function ping(address: string, count: number): Promise<readonly number[]> {
  return withSocket({ address, port: PORTS.echo }, async (socket) => {
    const samples: number[] = [];
    while (samples.length <= count) samples.push(await roundTrip(socket, REPLY_MS));
    // The first one includes the proxy's own connect.
    return samples.slice(1);
  });
}

/** Whether a connection is accepted, and a ping on it then gets no reply for `ms`. */
export function isHeld(address: string, ms: number): Promise<boolean> {
  return withSocket({ address, port: PORTS.echo }, (socket) =>
    roundTrip(socket, ms).then(
      (tookMs) => tookMs >= ms,
      () => socket.readable,
    ),
  ).catch(() => false);
}

export function tryPort(to: Address): Promise<string | null> {
  return withSocket(to, async () => null).catch((error: unknown) => {
    const { code } = error as NodeJS.ErrnoException;
    return code === "ABORT_ERR" ? "TIMEOUT" : String(code);
  });
}

export function addresses(): readonly string[] {
  return Object.values(networkInterfaces())
    .flatMap((all) => all ?? [])
    .flatMap(({ internal, cidr }) => (!internal && cidr) || []);
}

/**
 * Sends `message` by UDP to each address. It also goes to the IPv6 all-nodes multicast address,
 * which covers the receiver's link-local addresses.
 */
export async function knock(message: string, to: readonly string[]): Promise<void> {
  const allNodes = Object.entries(networkInterfaces()).flatMap(([device, all = []]) =>
    all.some(({ family, internal }) => family === "IPv6" && !internal) ? `ff02::1%${device}` : [],
  );
  for (const address of [...allNodes, ...to]) {
    const socket = createSocket(address.includes(":") ? "udp6" : "udp4");
    await new Promise((sent) => socket.on("error", sent).send(message, PORTS.echo, address, sent));
    socket.close();
  }
}

export function onKnock(take: (message: string) => void): void {
  for (const type of ["udp4", "udp6"] as const) {
    createSocket({ type, ipv6Only: type === "udp6" }, (message) => take(String(message)))
      // The kernel has no IPv6.
      .on("error", () => undefined)
      .bind(PORTS.echo);
  }
}
