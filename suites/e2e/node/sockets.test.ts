/**
 * Neither clients with a large backlog nor vanished clients lock the others out of the VM. The
 * tests use a link within this process, and a small cluster of real processes (small-cluster.ts).
 * That cluster serves once the switch has accepted a host's announcement that it runs the VM.
 */
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import t from "tap";
import { encodeCommand } from "../../../harness/workload/clients/resp.ts";
import { startDialler } from "../../../node/io/shared/net/dialler.ts";
import { listenWithHandshake, type Self } from "../../../node/io/shared/net/handshake-server.ts";
import { freeEndpoint, SECRET, type Started, smallCluster, within } from "./small-cluster.ts";

t.setTimeout(120_000);

const SWITCH: Self = { cluster: "c-1", role: "switch", name: "s1", secret: SECRET };
const HOST: Self = { ...SWITCH, role: "host", name: "a" };
const FRAME_BYTES_MAX = 66_048;
/** 75 MiB in all. */
const FRAMES = 1_200;
/**
 * The value of `tr` in /proc/net/tcp for the keep-alive timer, the only one on an idle connection.
 */
const KEEP_ALIVE = "02";

await t.test("a host's retransmission to a switch arrives, however large", async (t) => {
  // 1. Clients have 75 MiB of unread replies. 2. The host's link to the switch breaks, or the VM
  // fails over. 3. The host retransmits it all in one step.
  // Bug: with over 64 MiB queued, the link was dropped before a byte had left. Every redial did the
  // same, so no client of that switch was served.
  const endpoint = await freeEndpoint();
  let arrived = 0;
  let greetings = 0;
  let end = (): void => undefined;
  const whole = new Promise<void>((resolve) => {
    end = resolve;
  });
  const server = await listenWithHandshake({
    endpoint,
    self: SWITCH,
    kind: "binary",
    frameBytesMax: FRAME_BYTES_MAX,
    admit: () => ({ ok: true, value: null }),
    connected(_hello, openLink) {
      openLink({
        message() {
          arrived += 1;
          if (arrived === FRAMES) end();
        },
        closed: () => end(),
      });
    },
    refused: () => undefined,
  });
  t.teardown(() => server.close());
  const dialler = startDialler({
    endpoint,
    from: null,
    self: HOST,
    peer: { role: "switch", name: "s1", path: null },
    frameBytesMax: FRAME_BYTES_MAX,
    redialMs: 20,
    connected(openLink) {
      greetings += 1;
      const link = openLink({ message: () => undefined, closed: () => undefined });
      if (greetings > 1) return;
      for (let frame = 0; frame < FRAMES; frame += 1) link.send(new Uint8Array(65_536));
    },
    refused: () => undefined,
    wrongPeer: () => undefined,
  });
  t.teardown(() => dialler.close());
  await within(whole, "end of the stream");
  t.equal(arrived, FRAMES);
  t.equal(greetings, 1, "over one connection");
});

const isAnnounced = (host: Started) =>
  host.event((it) => it.what === "vm" && it.fields["state"] === "announced", "announced");
const isFollowed = (site: Started) =>
  site.event((it) => it.what === "announce" && it.fields["state"] === "accepted", "accepted");

await t.test(
  "a client that vanished without closing is detected",
  { skip: process.platform === "linux" ? false : "reads /proc/net/tcp" },
  async (t) => {
    // A client that loses power or its NAT mapping never closes its connection. Without keep-alive
    // its session stays for ever. The guest has 256 sessions, and then resets every new client.
    const { files, client, start } = await smallCluster(t);
    const s1 = await start(files.s1);
    const [, a] = await Promise.all([start(files.q1), start(files.a), start(files.b)]);
    await isAnnounced(a);
    await isFollowed(s1);
    const socket = connect({ host: client.address, port: client.port });
    t.teardown(() => socket.destroy());
    socket.on("error", () => undefined);
    const answer = new Promise<string>((resolve) => {
      socket.once("data", (data) => resolve(data.toString()));
    });
    socket.write(encodeCommand(["PING"]));
    t.equal(await within(answer, "an answer"), "+PONG\r\n");
    // Until the reply is acknowledged, the kernel shows the retransmission timer instead.
    await new Promise((resolve) => setTimeout(resolve, 500));
    t.equal(timerOf(client.port, socket.localPort ?? 0), KEEP_ALIVE, "the switch's kernel asks");
  },
);

/** Which timer the kernel has set for the server's end of a connection on loopback. */
function timerOf(port: number, clientPort: number): string | undefined {
  const hex = (number: number): string => number.toString(16).toUpperCase().padStart(4, "0");
  const rows = readFileSync("/proc/net/tcp", "utf8")
    .split("\n")
    .map((row) => row.trim().split(/\s+/));
  const row = rows.find(
    ([, local, remote]) =>
      local?.endsWith(`:${hex(port)}`) === true && remote?.endsWith(`:${hex(clientPort)}`) === true,
  );
  return row?.[5]?.slice(0, 2);
}
