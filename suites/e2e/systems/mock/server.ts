/**
 * A small replicated store that stands in for NATS and MongoDB. It greets each connection, waits to
 * be formed, acknowledges writes before it replicates them, and dials peers from any address.
 * Requests and replies are lines of JSON.
 */
import { createServer } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { dial, PORT, type Request, type Settings, type State } from "./protocol.ts";

const { name, address, peers, electionMs, catchUpMs } = JSON.parse(
  process.argv[2] ?? "",
) as Settings;
const POLL_MS = 20;
const POLL_TIMEOUT_MS = 700;

const state: State = { term: 0, leader: null, entries: [] };
const heardAt = new Map<string, number>();
/** The addresses from which peers have asked for the state. */
const sources = new Set<string | undefined>();
const silentMs = (peer: string): number => performance.now() - (heardAt.get(peer) ?? 0);

function reply({ op, key = "", value = "", term, from = 0 }: Request): unknown {
  if (op === "form") {
    heardAt.set(value, performance.now());
    return Object.assign(state, { term: 1, leader: value }).leader;
  }
  if (op === "sources") return [...sources].map(String).sort();
  if (op === "state")
    return { ...state, entries: state.entries.slice(term === state.term ? from : 0) };
  if (op === "role")
    return state.leader === null ? "waiting" : state.leader === name ? "primary" : "standby";
  if (op === "read") return state.entries.findLast(([it]) => it === key)?.[1] ?? null;
  return state.leader === name ? state.entries.push([key, value]) : "NOT_LEADER";
}

async function follow(peer: string, host: string): Promise<void> {
  const client = await dial(host);
  try {
    if (name === "b" && state.entries.length > 0) await sleep(catchUpMs);
    for (; ; await sleep(POLL_MS)) {
      const { term, entries } = state;
      const asked = client.ask({ op: "state", term, from: entries.length });
      const theirs = (await Promise.race([asked, sleep(POLL_TIMEOUT_MS, null)])) as State | null;
      if (theirs === null) return;
      heardAt.set(peer, performance.now());
      if (theirs.leader !== peer || theirs.term < state.term || term !== state.term) continue;
      if (theirs.term === term) state.entries.push(...theirs.entries);
      else Object.assign(state, theirs);
    }
  } finally {
    client.close();
  }
}

function elect(): void {
  const { leader } = state;
  if (leader === null || leader === name || silentMs(leader) < electionMs) return;
  const others = Object.keys(peers).filter((peer) => peer !== leader);
  if (others[0] !== name || others.slice(1).every((peer) => silentMs(peer) > electionMs)) return;
  Object.assign(state, { term: state.term + 1, leader: name });
}

createServer({ noDelay: true }, (socket) => {
  socket.on("error", () => undefined).write("INFO {}\r\n");
  createInterface(socket)
    .on("error", () => undefined)
    .on("line", (line) => {
      const request = JSON.parse(line) as Request;
      if (request.op === "state") sources.add(socket.remoteAddress);
      socket.write(`${JSON.stringify(reply(request))}\n`);
    });
}).listen(PORT, address, () => process.stderr.write(`<b>${name}</b> listens\n`));

setInterval(elect, POLL_MS);
for (const [peer, host] of Object.entries(peers)) {
  void (async () => {
    for (; peer !== name; await sleep(POLL_MS)) await follow(peer, host).catch(() => undefined);
  })();
}
