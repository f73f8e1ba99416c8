/** Measures a link's round trip with WebSocket pings through its proxy. */

import { WebSocket } from "ws";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { HarnessError } from "../../support/errors.ts";

const CONNECTION_MAX_MS = 3_000;
const FAILURES_MAX = 3;

/**
 * Measures round trips with WebSocket pings, in milliseconds. A listener closes a connection
 * without a handshake after a second, so a long link takes several connections.
 *
 * @throws HarnessError PROXY_FAILED when the link does not answer
 */
export async function measureRoundTrips(link: Endpoint, count: number): Promise<number[]> {
  const samples: number[] = [];
  for (let failures = 0; samples.length < count; ) {
    const more = await ping(link, count - samples.length);
    samples.push(...more);
    if (more.length === 0) failures += 1;
    if (failures === FAILURES_MAX) {
      throw new HarnessError("PROXY_FAILED", `no reply to pings via ${link.address}:${link.port}`, {
        hint: "Read toxiproxy.log and the hosts' logs in the run folder.",
      });
    }
  }
  return samples;
}

function ping({ address, port }: Endpoint, count: number): Promise<readonly number[]> {
  return new Promise((resolve) => {
    const samples: number[] = [];
    const socket = new WebSocket(`ws://${address}:${port}/`, { perMessageDeflate: false });
    const deadline = setTimeout(() => socket.terminate(), CONNECTION_MAX_MS);
    let sentAt = 0;
    const send = (): void => {
      sentAt = performance.now();
      socket.ping();
    };
    socket.on("open", send);
    socket.on("pong", () => {
      if (samples.push(performance.now() - sentAt) < count) send();
      else socket.terminate();
    });
    // `close` follows every error.
    socket.on("error", () => undefined);
    socket.on("close", () => {
      clearTimeout(deadline);
      resolve(samples);
    });
  });
}
