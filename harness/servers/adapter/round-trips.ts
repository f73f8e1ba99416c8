/**
 * Tests an adapter's `ping`, the bytes that get a reply from its servers, and measures the round
 * trips of links with it. A greeting is what a server sends unasked on a new connection.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { median } from "simple-statistics";
import type { AddressPlan } from "../../bed/local/address-plan.ts";
import {
  afterGreeting,
  onlyGreets,
  type ProbeTarget,
  probeLink,
  questionFor,
} from "../../bed/local/link-probe.ts";
import { pause, within } from "../../bed/process/deadline.ts";
import { HarnessError } from "../../support/errors.ts";
import type { Adapter } from "./adapter.ts";

/** Lets the proxy connect onwards and the server accept, so that neither is timed. */
const ACCEPT_MS = 20;
const REPLY_MAX_MS = 5_000;
const TRIAL_MAX_MS = 2_000;
/** How long to listen for a greeting that the adapter does not declare. */
const GREETING_MAX_MS = 100;
/** Calibration and rounding shorten a link by up to this much. */
const SHORTER_MAX_MS = 3;

/**
 * Pings the data nodes on each port, and adds the ports on which they speak first to `greetings`.
 * @returns the mute ports, where some node sent nothing or was not listening. ZooKeeper opens one
 * port only on its leader, and Galera two only for a state transfer.
 */
export async function tryPing(
  { ping, greetingEnd }: Adapter,
  { links, topology }: AddressPlan,
  greetings: Map<number, string | null>,
): Promise<readonly number[]> {
  const servers = links.filter(({ listener }) => topology.hosts.includes(listener));
  const byPort = new Map(servers.map(({ upstream }) => [upstream.port, upstream]));
  const replies = async (server: ProbeTarget): Promise<boolean> =>
    (await probeLink({ ...server, ping, greetings }, TRIAL_MAX_MS)) === "answered";
  const trials = [...byPort].map(async ([port, server]) => {
    const patienceMs = greetingEnd === undefined ? GREETING_MAX_MS : TRIAL_MAX_MS;
    if ((await probeLink({ ...server, ping: "" }, patienceMs)) === "answered")
      greetings.set(port, greetingEnd ?? "");
    if (!(await replies(server))) {
      if (!greetings.has(port)) return [port];
      // The greeting alone proves a cut, and a delay of the replies.
      greetings.set(port, null);
    }
    const onPort = servers.filter(({ upstream }) => upstream.port === port);
    const others = new Set(onPort.map(({ upstream }) => upstream.address));
    others.delete(server.address);
    const results = await Promise.all([...others].map((address) => replies({ address, port })));
    return results.includes(false) ? [port] : [];
  });
  return (await Promise.all(trials)).flat();
}

/** Returns milliseconds, which are negative if the server replied before the ping was sent. */
async function pingLink(link: ProbeTarget): Promise<number> {
  const socket = connect({ host: link.address, port: link.port, noDelay: true });
  const send = async (): Promise<number> => {
    await pause(ACCEPT_MS);
    const at = performance.now();
    socket.write(questionFor(link));
    return at;
  };
  const measure = async (): Promise<number> => {
    await new Promise<void>((resolve, reject) => {
      afterGreeting(socket.on("error", reject), link, resolve);
    });
    const reply = once(socket, "data").then(() => performance.now());
    const [sentAt, repliedAt] = await Promise.all([send(), reply]);
    return repliedAt - sentAt;
  };
  try {
    return await within(measure(), REPLY_MAX_MS, () => new Error("timed out"));
  } catch (cause: unknown) {
    const hint = "Set the adapter's `ping` to bytes that its servers reply to.";
    const message = `no reply to a ping via ${link.address}:${link.port}`;
    throw new HarnessError("ADAPTER_FAILED", message, { hint, cause });
  } finally {
    socket.destroy();
  }
}

/**
 * @param setMs the round trip that the proxy adds
 * @throws HarnessError ADAPTER_FAILED without a reply, or if the replies come too early to be any
 */
export async function roundTripsOf(
  link: ProbeTarget,
  count: number,
  setMs: number,
): Promise<readonly number[]> {
  if (onlyGreets(link)) {
    const hint = "List a port that replies to the adapter's `ping` first in its `ports`.";
    const message = `port ${link.port} only greets, so its round trip cannot be measured`;
    throw new HarnessError("ADAPTER_FAILED", message, { hint });
  }
  const samples: number[] = [];
  while (samples.length < count) samples.push(await pingLink(link));
  const ms = median(samples);
  if (ms > Math.max(0, 0.9 * setMs - SHORTER_MAX_MS)) return samples;
  const message = `a ping took ${Math.max(0, ms).toFixed(1)} ms on a link of ${setMs} ms, so the server sent something other than its reply`;
  throw new HarnessError("ADAPTER_FAILED", message, {
    hint: "If the server greets new connections, set the adapter's `greetingEnd` and `ping`.",
  });
}

/** Each ping needs a connection of its own, so this takes fewer than asked for. */
export function pingSeveral(link: ProbeTarget, count: number): Promise<readonly number[]> {
  return roundTripsOf(link, Math.min(count, 7), 0);
}
