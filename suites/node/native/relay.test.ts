/** The relay between client sessions and a program's TCP port. */
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import t, { type Test } from "tap";
import type { EntryPayload } from "../../../node/core/machine/entry.ts";
import { isPortFree, untilReachable, untilReady } from "../../../node/native/readiness.ts";
import { Relay } from "../../../node/native/relay.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { waitFor } from "../../support/command.ts";

const MIB = 1_024 * 1_024;
const session = 7;

async function listen(t: Test, accept: (socket: Socket) => void): Promise<Endpoint> {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    t.teardown(() => void socket.destroy());
    accept(socket.on("error", () => undefined));
  }).listen(0, "127.0.0.1");
  t.teardown(() => void server.close());
  await once(server, "listening");
  return server.address() as AddressInfo;
}

/** An open session. `run` executes entries, and `seen` has everything that the runs returned. */
async function relayTo(t: Test, accept: (socket: Socket) => void) {
  const relay = new Relay(await listen(t, accept), () => undefined);
  t.teardown(() => relay.close());
  const seen = { kinds: [] as string[], bytes: 0, received: 0 };
  let i = 0;
  const run = (...payloads: readonly EntryPayload[]): typeof seen => {
    const all = [...payloads, { kind: "tick" } as const];
    const { outputs, receives } = relay.run(all.map((it) => ({ ...it, i: ++i, t: 0 })));
    seen.kinds.push(...outputs.map(({ what }) => what));
    seen.bytes += outputs.reduce((sum, { bytes }) => sum + bytes.length, 0);
    seen.received = receives.at(-1)?.position ?? seen.received;
    return seen;
  };
  run({ kind: "session", session, what: "open" });
  return { run, seen };
}

const input = (position: number, length: number): EntryPayload => ({
  kind: "input",
  segments: [{ session, position, bytes: new Uint8Array(length) }],
});

await t.test("a half-closed client still gets its reply, once", async (t) => {
  const { run, seen } = await relayTo(t, (socket) => socket.pipe(socket));
  run(input(1, 5), input(1, 5), { kind: "session", session, what: "fin" });
  await waitFor(() => run().kinds.includes("fin"));
  t.same(seen, { kinds: ["accept", "data", "fin"], bytes: 5, received: 7 });
});

await t.test("a program's reset reaches the client", async (t) => {
  const { run, seen } = await relayTo(t, (it) => it.once("data", () => it.resetAndDestroy()));
  run(input(1, 1));
  await waitFor(() => run().kinds.length > 1);
  t.same(seen.kinds, ["accept", "reset"]);
});

await t.test("a large reply advances only as the client takes it", async (t) => {
  const { run, seen } = await relayTo(t, (socket) => socket.end(Buffer.alloc(12 * MIB)));
  let [taken, ahead] = [0, 0];
  await waitFor(() => {
    ahead = Math.max(ahead, run().bytes - taken);
    taken = Math.min(seen.bytes, taken + MIB / 4);
    return run({ kind: "sent-through", session, position: taken + 1 }).kinds.includes("fin");
  });
  t.equal(seen.bytes, 12 * MIB);
  t.ok(ahead < 3 * MIB, `${ahead} bytes waited`);
});

await t.test("input is not acknowledged while the program does not read", async (t) => {
  const sockets: Socket[] = [];
  const { run, seen } = await relayTo(t, (socket) => sockets.push(socket));
  t.equal(run(input(1, 32 * MIB)).received, 1);
  (await waitFor(() => sockets[0])).resume();
  await waitFor(() => run().received > 1);
  t.equal(seen.received, 32 * MIB + 1);
});

await t.test("a program is ready only when its reply matches", async (t) => {
  const replies = ["-LOADING", "-LOADING", ":0"];
  const at = await listen(t, (it) => it.once("data", () => it.write(replies.shift() ?? ":0")));
  const test = { listen: at, ping: "0a", ready: { source: "^:", flags: "" } };
  await untilReady(test, AbortSignal.timeout(60_000));
  t.same(replies, []);
  t.ok(await isPortFree({ address: at.address, port: 0 }));
});

await t.test("a reset shows a boot only if the emulator still listens", async (t) => {
  const isReached = async (listen: Endpoint): Promise<boolean> => {
    const signal = AbortSignal.timeout(2_000);
    await untilReachable({ listen, ping: "00", ready: null }, signal);
    return !signal.aborted;
  };
  const reset = (socket: Socket) => socket.once("data", () => socket.resetAndDestroy());
  const exiting = createServer((socket) => {
    reset(socket);
    exiting.close();
  }).listen(0, "127.0.0.1");
  await once(exiting, "listening");
  const endpoints = [await listen(t, reset), exiting.address() as AddressInfo];
  t.same(await Promise.all(endpoints.map(isReached)), [true, false]);
});
