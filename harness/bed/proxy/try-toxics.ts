/**
 * Tries the toxics of a Toxiproxy that Faultline did not install. A server can accept a toxic and
 * ignore it, and a run would then blame the system for a fault that never took effect.
 */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import type { Toxiproxy } from "toxiproxy-node-client";
import { messageOf } from "../../support/errors.ts";
import { ToxicChain } from "./toxic-chain.ts";
import { cutToxics, delayToxics, type ToxicSpec } from "./toxics.ts";

/** Every trial holds the message for a minute or more, so a slow machine cannot fail it. */
const MESSAGE = Buffer.alloc(60_000);
const HELD_MS = 100;
const DELIVERED_MS = 4_000;
const DIRECT = { latencyMs: 0, jitterMs: 0, rateKBps: 0 };

interface Trial {
  readonly name: string;
  readonly toxics: { readonly cuts?: readonly ToxicSpec[]; readonly delays?: readonly ToxicSpec[] };
  readonly dropsData?: true;
}

const TRIALS: readonly Trial[] = [
  { name: "jam", toxics: { cuts: cutToxics("jam", "forward") } },
  { name: "blackhole", toxics: { cuts: cutToxics("blackhole", "forward") }, dropsData: true },
  { name: "delay", toxics: { delays: delayToxics({ ...DIRECT, latencyMs: 60_000 }, DIRECT) } },
  { name: "rate", toxics: { delays: delayToxics({ ...DIRECT, rateKBps: 1 }, DIRECT) } },
];

/**
 * Returns a phrase for each link fault that does not work.
 *
 * @param address on this machine, where the trials listen on free ports
 */
export async function tryToxics(server: Toxiproxy, address: string): Promise<readonly string[]> {
  const echo = createServer((socket) => socket.on("error", () => undefined).pipe(socket));
  await once(echo.listen(0, address), "listening");
  const upstream = `${address}:${(echo.address() as AddressInfo).port}`;
  const failures = await Promise.all(
    TRIALS.map((trial) =>
      runTrial(server, address, upstream, trial).then(
        () => [],
        (error: unknown) => [`${trial.name} (${messageOf(error)})`],
      ),
    ),
  );
  echo.close();
  return failures.flat();
}

async function runTrial(
  server: Toxiproxy,
  address: string,
  upstream: string,
  { name, toxics, dropsData }: Trial,
): Promise<void> {
  const listen = `${address}:0`;
  const proxy = await server.createProxy({ name: `trial-${name}`, listen, upstream });
  const chain = new ToxicChain(server, proxy);
  const socket = connect(Number(proxy.listen.split(":").at(-1)), address);
  // A broken connection shows as missing bytes.
  socket.on("error", () => undefined).resume();
  try {
    socket.write(MESSAGE);
    if (!(await receives(socket, 1, DELIVERED_MS))) throw new Error("the link carried no data");
    await chain.change(toxics);
    socket.write(MESSAGE);
    if (await receives(socket, 2, HELD_MS)) throw new Error("no effect");
    await chain.change({ cuts: [], delays: [] });
    if (dropsData) return;
    if (!(await receives(socket, 2, DELIVERED_MS))) throw new Error("it did not heal");
  } finally {
    socket.destroy();
    await chain.remove();
  }
}

/** Whether `count` messages in all have come back in time. */
async function receives(socket: Socket, count: number, withinMs: number): Promise<boolean> {
  const signal = AbortSignal.timeout(withinMs);
  try {
    while (socket.bytesRead < count * MESSAGE.length) await once(socket, "data", { signal });
    return true;
  } catch {
    return false;
  }
}
