/** Measures a link's round trip with the adapter's ping. */
import { once } from "node:events";
import { connect } from "node:net";
import { type ProbeTarget, questionFor } from "../../bed/local/link-probe.ts";
import { pause } from "../../bed/process/deadline.ts";
import { HarnessError } from "../../support/errors.ts";

/** Lets the proxy connect onwards and the server accept, so that neither is timed. */
const ACCEPT_MS = 20;
const REPLY_MAX_MS = 5_000;

/** Returns milliseconds. */
export async function pingLink(link: ProbeTarget): Promise<number> {
  const socket = connect({ host: link.address, port: link.port, noDelay: true });
  const send = async (): Promise<number> => {
    await pause(ACCEPT_MS);
    const at = performance.now();
    socket.write(questionFor(link));
    return at;
  };
  try {
    const reply = once(socket, "data", { signal: AbortSignal.timeout(REPLY_MAX_MS) });
    const [sentAt] = await Promise.all([send(), reply]);
    return performance.now() - sentAt;
  } catch (cause: unknown) {
    throw new HarnessError(
      "ADAPTER_FAILED",
      `no reply to a ping via ${link.address}:${link.port}`,
      {
        hint: "Set the adapter's `ping` to bytes that its servers reply to.",
        cause,
      },
    );
  } finally {
    socket.destroy();
  }
}

/** Each ping needs a connection of its own, so this takes fewer than asked for. */
export async function pingSeveral(link: ProbeTarget, count: number): Promise<readonly number[]> {
  const samples: number[] = [];
  while (samples.length < Math.min(count, 7)) samples.push(await pingLink(link));
  return samples;
}
