/**
 * A native guest is an ordinary program on the mirrored disk. The switch, which owns the clients'
 * address, forwards them straight to it. These tests check that route on real processes: it closes
 * when the host's lease expires, the switch fences no host, and link faults act on it. Every time
 * limit here is a lower bound or an order of events, so a busy machine cannot fail a test.
 * `jam-link` holds a link's bytes until the heal.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import t, { type Test } from "tap";
import { type Cluster, type ClusterOptions, startCluster } from "../../../chaos/index.ts";
import { monotonicMs } from "../../../node/io/shared/process/clock.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { waitFor } from "../../support/command.ts";
import { needsMount } from "../../support/native.ts";

t.setTimeout(300_000);

const GUEST_PORT = 8080;
/** Replies with its address and the time: once to any request, and every 5 ms after `stream`. */
const SERVER = `const [, address, port] = process.argv;
require("node:net").createServer({ noDelay: true }, (socket) => {
  const reply = () => socket.write(address + " " + Number(process.hrtime.bigint()) / 1e6 + "\\n");
  socket.on("error", () => undefined).on("data", (request) => {
    if (String(request) !== "stream") return reply();
    const timer = setInterval(reply, 5);
    socket.on("close", () => clearInterval(timer));
  });
}).listen(Number(port), address);`;
const GUEST = `export default { name: "clock", port: ${GUEST_PORT}, connect() {},
  command: ({ address, port }) => [process.execPath, "-e", ${JSON.stringify(SERVER)}, address, String(port)] };`;

interface Reply {
  /** The address of the guest that wrote it, which is its host's. */
  readonly address: string;
  readonly writtenAtMs: number;
}

interface Client {
  readonly replies: readonly Reply[];
  send(request: string): void;
  /** Sends a request and waits for the next reply. */
  ask(): Promise<Reply>;
  isClosed(): boolean;
}

async function start(t: Test, options: ClusterOptions): Promise<Cluster> {
  const out = mkdtempSync(join(tmpdir(), "faultline-route-"));
  const guest = join(out, "clock.mjs");
  writeFileSync(guest, GUEST);
  const cluster = await startCluster({ guest, out, volumeBlocks: 4_096, ...options });
  t.teardown(async () => {
    await cluster.close();
    rmSync(out, { recursive: true });
  });
  return cluster;
}

function dial(t: Test, { address, port }: Endpoint): Client {
  const socket = connect({ host: address, port, noDelay: true });
  t.teardown(() => socket.destroy());
  const replies: Reply[] = [];
  createInterface({ input: socket })
    .on("error", () => undefined)
    .on("line", (line) => {
      const [address = "", writtenAtMs] = line.split(" ");
      replies.push({ address, writtenAtMs: Number(writtenAtMs) });
    });
  return {
    replies,
    isClosed: () => socket.destroyed,
    send: (request) => socket.write(request),
    async ask() {
      const count = replies.length;
      socket.write("ask");
      await waitFor(() => replies.length > count || socket.destroyed);
      return replies[count] ?? { address: "", writtenAtMs: Number.NaN };
    },
  };
}

/** Connects at a site until a guest replies. A switch resets clients while it reaches no host. */
function served(t: Test, cluster: Cluster, site = 0): Promise<Client> {
  return waitFor(async () => {
    const endpoint = cluster.clients[site];
    if (endpoint === undefined) throw new Error(`there is no site ${site}`);
    const client = dial(t, endpoint);
    await client.ask();
    return client.isClosed() ? null : client;
  });
}

/** Stops one process but not its children. Returns a function that continues it. */
async function stopProcess(t: Test, cluster: Cluster, source: string): Promise<() => void> {
  const started = cluster
    .events()
    .find((event) => event.source === source && event.what === "started");
  const pid = Number(started?.["pid"]);
  process.kill(pid, "SIGSTOP");
  let isStopped = true;
  const resume = (): void => {
    if (isStopped) process.kill(pid, "SIGCONT");
    isStopped = false;
  };
  t.teardown(resume);
  await waitFor(() => /^State:\s+T/m.test(readFileSync(`/proc/${pid}/status`, "utf8")));
  return resume;
}

await t.test("a guest whose host hangs serves nothing after the lease", needsMount(), async (t) => {
  // The lease is shorter than the switch's own timeout, and the standby does not take over.
  const leaseMs = 200;
  const cluster = await start(t, { lease: leaseMs, failureTimeout: "10s" });
  const client = await served(t, cluster);
  const direct = dial(t, { address: (await client.ask()).address, port: GUEST_PORT });
  client.send("stream");

  for (const isSwitchStopped of [false, true]) {
    const before = client.replies.length;
    await waitFor(() => client.replies.length > before);
    const resumeHost = await stopProcess(t, cluster, "host a");
    const expiresAtMs = monotonicMs() + leaseMs;
    // A stopped switch runs no timer, and wakes to replies from before and after the expiry.
    const resumeSwitch = isSwitchStopped ? await stopProcess(t, cluster, "switch s1") : undefined;
    await cluster.run(2 * leaseMs);
    resumeSwitch?.();
    await cluster.run(leaseMs);

    const late = (): readonly Reply[] =>
      client.replies.filter(({ writtenAtMs }) => writtenAtMs > expiresAtMs);
    t.same(late(), [], "no reply that was written after the lease reaches the client");
    t.ok((await direct.ask()).writtenAtMs > expiresAtMs, "control: the guest itself still runs");
    resumeHost();
    await t.resolves(
      waitFor(() => late().length > 0),
      "control: a new lease releases the replies",
    );
  }
});

await t.test("faults on a client's links act on its connection", needsMount(), async (t) => {
  const cluster = await start(t, { sites: "two", failureTimeout: "10s" });
  const client = await served(t, cluster);
  const delayMs = 200;
  const requestMs = async (): Promise<number> => {
    const sentAtMs = monotonicMs();
    return (await client.ask()).writtenAtMs - sentAtMs;
  };
  const isRequestPrompt = async (): Promise<boolean> => (await requestMs()) < delayMs / 2;
  await t.resolves(waitFor(isRequestPrompt), "control: a healthy link does not delay a request");

  // A standby that reaches a switch would carry the clients, so this one reaches none.
  await cluster.inject({ fault: "refuse-link", on: "b", channels: ["lan"] });
  const detour = await cluster.inject({ fault: "refuse-link", on: "a>s2/lan" });
  const delay = await cluster.inject({
    fault: "delay-link",
    on: "s1",
    channels: ["lan"],
    way: "out",
    latencyMs: delayMs,
  });
  t.ok(
    (await requestMs()) >= 0.9 * delayMs,
    "a delay from the switch to the host delays the request",
  );
  await delay.heal();

  for (const fault of ["jam-link", "blackhole-link", "refuse-link"] as const) {
    await client.ask();
    const cut = await cluster.inject({ fault, on: "a>s1/lan" });
    const asking = client.ask();
    await cluster.run(100);
    const healedAtMs = monotonicMs();
    await cut.heal();
    t.ok((await asking).writtenAtMs > healedAtMs, `${fault} holds the request until it is healed`);
  }

  await detour.heal();
  const farClient = await served(t, cluster, 1);
  await cluster.inject({ fault: "jam-link", on: "a>s2/lan" });
  await cluster.inject({ fault: "delay-link", on: "s1>s2/trunk", latencyMs: 50 });
  t.ok((await farClient.ask()).address, "a connection moves from a jammed link to the trunk");
  const sentAtMs = monotonicMs();
  t.ok((await farClient.ask()).writtenAtMs - sentAtMs >= 45, "and then has the trunk's delay");
});

await t.test("a reply that waits behind a cut ends with its host", needsMount(), async (t) => {
  // The standby does not take over before the heal, so the connection stays open.
  const cluster = await start(t, { sites: "two", failureTimeout: "10s" });
  const client = await served(t, cluster, 1);
  const { address } = await client.ask();
  const hasReplySince = (atMs: number): boolean =>
    client.replies.some((reply) => reply.address === address && reply.writtenAtMs > atMs);
  const jam = async () => {
    const fault = await cluster.inject({ fault: "jam-link", on: "between-sites" });
    const atMs = monotonicMs();
    await cluster.run(100);
    return { fault, atMs };
  };
  client.send("stream");
  await waitFor(() => client.replies.length > 2);
  const first = await jam();
  await first.fault.heal();
  await t.resolves(
    waitFor(() => hasReplySince(first.atMs)),
    "control: the replies of a living host arrive",
  );

  const second = await jam();
  const loss = await cluster.inject({ fault: "cut-site-power", on: "a" });
  await second.fault.heal();
  await loss.heal();
  await waitFor(() => client.isClosed());
  t.notOk(hasReplySince(second.atMs), "those of a dead host do not");
});

await t.test("the peer carries a connection, within the same lease", needsMount(), async (t) => {
  const leaseMs = 200;
  const delayMs = 20;
  const cluster = await start(t, { lease: leaseMs, failureTimeout: "10s" });
  const client = await served(t, cluster);
  const { address } = await client.ask();
  await cluster.inject({ fault: "refuse-link", on: "a", channels: ["lan"] });
  t.equal((await client.ask()).address, address, "the same guest replies on the same connection");

  await cluster.inject({ fault: "delay-link", on: "a", channels: ["alink"], latencyMs: delayMs });
  const sentAtMs = monotonicMs();
  t.ok((await client.ask()).writtenAtMs - sentAtMs >= 0.9 * delayMs, "with the A-links' delay");

  const before = client.replies.length;
  client.send("stream");
  await waitFor(() => client.replies.length > before);
  const resume = await stopProcess(t, cluster, "host a");
  const expiresAtMs = monotonicMs() + leaseMs;
  const hasLateReply = (): boolean =>
    client.replies.some(({ writtenAtMs }) => writtenAtMs > expiresAtMs);
  await cluster.run(3 * leaseMs);
  t.notOk(hasLateReply(), "no reply that was written after the lease crosses the bridge");
  resume();
  await t.resolves(waitFor(hasLateReply), "control: a new lease releases the replies");
});

await t.test("both sides of a split brain serve, and it is on record", needsMount(), async (t) => {
  const noQuorum = { quorum: "none", peerLoss: "continue" } as const;
  const cluster = await start(t, { ...noQuorum, sites: "two", failureTimeout: "2s" });
  const guestAt = async (site: number): Promise<string> =>
    (await (await served(t, cluster, site)).ask()).address;
  const standaloneServers = (): readonly string[] => {
    const events = cluster.events();
    const pages = events.filter((event) => event.what === "page" && event.right === "sole");
    const outputs = events.filter(
      (event) => event.what === "outputs" && pages.some((page) => page["gen"] === event.gen),
    );
    return [...new Set(outputs.map((event) => String(event["host"])))].sort();
  };
  t.equal(await guestAt(0), await guestAt(1), "control: both sites reach one guest");
  t.same(standaloneServers(), []);

  await cluster.inject({ fault: "refuse-link", on: "between-sites" });
  await waitFor(
    async () => (await guestAt(0)) !== (await guestAt(1)) && standaloneServers().length > 1,
  );
  t.same(standaloneServers(), ["a", "b"], "the switches report each host's replies");
});
