/**
 * The main process of a holder: a sidecar container that owns one node's network namespace, so that
 * the harness can cut and delay the node's traffic. Usage: `holder.js <name> [gateway|relay]`.
 *
 * It runs Toxiproxy and iptables as the harness instructs (`protocol.ts`), and decides nothing
 * itself. The gateway holder also forwards the harness's connections to the other holders. With
 * `relay`, a second process in the gateway's container takes those connections from its stdin.
 */
import { execFile, spawn } from "node:child_process";
import type { EventEmitter } from "node:events";
import { get } from "node:http";
import { connect, createServer, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { isMainThread, Worker } from "node:worker_threads";
import { connectRpc } from "../../compose/rpc.ts";
import { createEmbeddedServer } from "../../proxy/embedded/server.ts";
import { Multiplexer } from "./multiplexer.ts";
import { hideNames, startNameFilter } from "./names.ts";
import {
  activity,
  addresses,
  connectionsTo,
  isHeld,
  knock,
  listeningPorts,
  onKnock,
  ping,
  tryPort,
  unrouted,
} from "./probes.ts";
import { type HarnessCalls, type HolderCalls, PORTS, type Preamble, SOCKETS } from "./protocol.ts";

const [name = "", role] = process.argv.slice(2);
const SERVER = { allowHalfOpen: true, noDelay: true } as const;
const PREAMBLE_BYTES_MAX = 1_024;
/** Time between scans for new listeners. Connections to one wait until it has a proxy. */
const SCAN_MS = 100;
/** The share of a core that scans may use. The pause that ensures it is at most `REST_MAX_MS`. */
const SCAN_SHARE = 0.03;
const REST_MAX_MS = 600;
/** Blocks IPv6. Outgoing traffic is rejected, so that a caller falls back to IPv4 at once. */
const NO_IPV6 = `*filter
-A INPUT ! -i lo -j DROP
-A OUTPUT ! -o lo -p tcp -j REJECT --reject-with tcp-reset
-A OUTPUT ! -o lo -j REJECT
COMMIT
`;
/** The senders of the test datagrams (knocks) that have arrived. A cut must stop them. */
const knocks: string[] = [];

function iptables(program: string, args: readonly string[], input = ""): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = execFile(`/usr/sbin/${program}`, args, (error, stdout, stderr) =>
      error === null ? resolve(stdout) : reject(new Error(stderr.trim() || error.message)),
    );
    child.stdin?.on("error", () => undefined).end(input);
  });
}

async function startProxy(isEmbedded: boolean): Promise<string> {
  const env = { LOG_LEVEL: "fatal", GOMAXPROCS: "2" };
  // On a thread of its own, the embedded proxy does not wait for scans.
  const proxy: EventEmitter = isEmbedded
    ? new Worker(new URL(import.meta.url))
    : spawn("/toxiproxy", ["-host=127.0.0.1", `-port=${PORTS.api}`], { env, stdio: "inherit" });
  // Without its proxy the node is unreachable, which must not look like a finding.
  proxy.once("exit", () => process.exit(1));
  for (; ; await sleep(20)) {
    const body = await new Promise<string | null>((resolve) => {
      const url = `http://127.0.0.1:${PORTS.api}/version`;
      get(url, (reply) => resolve(text(reply))).on("error", () => resolve(null));
    });
    if (body !== null) return /"version"\s*:\s*"([^"]+)"/.exec(body)?.[1] ?? body;
  }
}

function serve(socket: Socket): void {
  const scan = async (): Promise<void> => {
    for (let [seen, known] = ["", ""]; !socket.destroyed; await sleep(SCAN_MS)) {
      const now = activity();
      if (now === seen) continue;
      const before = process.cpuUsage();
      const ports = listeningPorts();
      const { user, system } = process.cpuUsage(before);
      if (String(ports) !== known) await harness.listening(ports);
      seen = now;
      known = String(ports);
      await sleep(Math.min(REST_MAX_MS, (user + system) / 1_000 / SCAN_SHARE));
    }
  };
  const calls: HolderCalls = {
    addresses,
    async watch(isEmbedded) {
      const version = await startProxy(isEmbedded);
      // The harness reports its own failure.
      scan().catch(() => undefined);
      return version;
    },
    restore: async (rules) => void (await iptables("iptables-nft-restore", ["--noflush"], rules)),
    save: () => iptables("iptables-nft-save", ["-c", "-t", "filter"]),
    async blockIPv6() {
      await iptables("ip6tables-nft-restore", [], NO_IPV6).catch((error: unknown) => {
        if (addresses().some((address) => address.includes(":"))) throw error;
      });
    },
    hideNames,
    knock: (holder, to) => knock(`${holder} ${name}`, to),
    takeKnocks: () => knocks.splice(0),
    ping,
    isHeld,
    connectionsTo,
    tryPort,
    unrouted,
  };
  const harness = connectRpc<HarnessCalls, HolderCalls>(calls, socket, socket);
}

function join(socket: Socket, onward: Socket): void {
  socket.pipe(onward).pipe(socket);
  onward.on("error", () => socket.destroy());
  socket.on("close", () => onward.destroy());
}

function route(socket: Socket, line: Buffer): void {
  const { token, holder, to } = JSON.parse(line.toString()) as Preamble;
  if (token !== process.env["FAULTLINE_TOKEN"]) throw new Error("wrong token");
  if (holder !== name) {
    const onward = connect({ ...SERVER, path: `${SOCKETS}/${holder}.sock` });
    onward.write(line);
    join(socket, onward);
  } else if (to === undefined) serve(socket);
  else join(socket, connect({ ...SERVER, host: to.address, port: to.port }));
}

function accept(socket: Socket): void {
  let head = Buffer.alloc(0);
  const take = (chunk: Buffer): void => {
    head = Buffer.concat([head, chunk]);
    const end = head.indexOf("\n") + 1;
    if (end === 0 && head.length < PREAMBLE_BYTES_MAX) return;
    socket.off("data", take).pause().unshift(head.subarray(end));
    try {
      route(socket, head.subarray(0, end));
    } catch {
      socket.destroy();
    }
  };
  socket.on("data", take).on("error", () => socket.destroy());
}

function listen(): void {
  createServer({ noDelay: true }, (socket) => {
    socket.on("error", () => socket.destroy()).pipe(socket);
  }).listen(PORTS.echo, "0.0.0.0");
  startNameFilter();
  onKnock((message) => {
    const [to, from = ""] = message.split(" ");
    if (to === name) knocks.push(from);
  });
  createServer(SERVER, accept).listen(`${SOCKETS}/${name}.sock`);
  if (role === "gateway") createServer(SERVER, accept).listen(PORTS.gateway, "0.0.0.0");
  process.on("SIGTERM", () => process.exit(0));
}

function relay(): void {
  const path = `${SOCKETS}/${name}.sock`;
  new Multiplexer(process.stdin, process.stdout, () => connect({ ...SERVER, path }));
}

if (role === "relay") relay();
else if (isMainThread) listen();
else createEmbeddedServer().listen(PORTS.api, "127.0.0.1");
