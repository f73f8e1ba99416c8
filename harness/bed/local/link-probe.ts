/**
 * Tests whether a link is cut by connecting through its proxy. The probe requests a WebSocket
 * upgrade with an `Origin` header, which every listener rejects at once, so an open link replies.
 * `refuse` refuses the connection. `blackhole` and `jam` leave it silent, in either direction. A
 * close without data means that the listener is dead or that `blackhole` dropped its reply.
 *
 * The cut `blackhole` drops bytes, and `jam` queues them until the heal. A greeting is the banner
 * that some servers send before any request.
 */

import { connect, type Socket } from "node:net";
import type { Endpoint } from "../../../node/ports/process-file.ts";

export type ProbeResult = "answered" | "closed" | "refused" | "silent";

export interface ProbeTarget extends Endpoint {
  /** Replaces the default request for a third-party listener. */
  readonly ping?: string | Uint8Array | undefined;
  /**
   * By port, for listeners that speak first: the text that ends their greeting. Null for one that
   * replies to no ping, so that its greeting must serve as the reply.
   */
  readonly greetings?: ReadonlyMap<number, string | null> | undefined;
}

export function onlyGreets({ greetings, port }: ProbeTarget): boolean {
  return greetings?.get(port) === null;
}

/**
 * Calls `then` once the socket is open and any greeting is over, so it is not taken for a reply.
 */
export function afterGreeting(socket: Socket, link: ProbeTarget, then: () => void): void {
  const end = link.greetings?.get(link.port);
  if (end === undefined || end === null) {
    socket.once("connect", then);
    return;
  }
  let heard = Buffer.alloc(0);
  const listen = (chunk: Buffer): void => {
    heard = Buffer.concat([heard, chunk]);
    if (!heard.includes(end)) return;
    socket.off("data", listen);
    then();
  };
  socket.on("data", listen);
}

export function questionFor({ ping }: ProbeTarget): string | Uint8Array {
  return ping ?? QUESTION;
}

/** @param silentAfterMs the link counts as silent if no data or close arrives within this time */
export function probeLink(link: ProbeTarget, silentAfterMs: number): Promise<ProbeResult> {
  return new Promise((resolve) => {
    const socket = connect({ host: link.address, port: link.port });
    const end = (result: ProbeResult): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(result);
    };
    const timer = setTimeout(() => end("silent"), silentAfterMs);
    afterGreeting(socket, link, () => {
      socket.on("data", () => end("answered")).write(questionFor(link));
    });
    socket.on("end", () => end("closed"));
    socket.on("error", (error: NodeJS.ErrnoException) => {
      end(error.code === "ECONNREFUSED" ? "refused" : "closed");
    });
  });
}

const QUESTION = [
  "GET / HTTP/1.1",
  "Host: probe.invalid",
  "Origin: http://probe.invalid",
  "Connection: Upgrade",
  "Upgrade: websocket",
  "Sec-WebSocket-Version: 13",
  "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==",
  "",
  "",
].join("\r\n");
