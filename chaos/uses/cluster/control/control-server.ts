/**
 * The HTTP server on which a running cluster takes requests from other `faultline` commands.
 * control.ts defines the messages, and ../client.ts sends them.
 */

import { timingSafeEqual } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import * as v from "valibot";
import { encodeError, HarnessError, messageOf } from "../../../../harness/support/errors.ts";
import {
  type ControlAnswer,
  type ControlRequest,
  SECRET_HEADER,
  unknownRequest,
} from "./control.ts";

/** A request is a few hundred bytes. */
const BODY_MAX = 16_384;
const SOCKETS_MAX = 16;
const REQUEST_WITHIN_MS = 3_000;
/** Interval between checks for slow connections. */
const CHECK_EVERY_MS = 250;

const request = v.looseObject({ op: v.string() });

export interface ControlServer {
  close(): void;
}

/**
 * Serves requests concurrently. It refuses those without the secret, those from a web page (which
 * carry an Origin) and slow ones.
 *
 * @throws HarnessError PORT_TAKEN when the address cannot be bound
 */
export async function startControlServer(
  { address, port }: Pick<AddressInfo, "address" | "port">,
  secret: string,
  handle: (asked: ControlRequest) => Promise<unknown>,
): Promise<ControlServer> {
  const options = { connectionsCheckingInterval: CHECK_EVERY_MS };
  const serve = async (incoming: IncomingMessage, response: ServerResponse): Promise<void> => {
    if (!isTrusted(incoming, secret)) return refuse(response, 403);
    const text = await readText(incoming);
    if (text === null) return refuse(response, 413);
    const answer = await answerTo(text, handle);
    response.writeHead(200, { "content-type": "application/json" });
    response.end(JSON.stringify(answer));
  };
  const server = createServer(options, (incoming, response) => void serve(incoming, response));
  server.maxConnections = SOCKETS_MAX;
  server.headersTimeout = REQUEST_WITHIN_MS;
  server.requestTimeout = REQUEST_WITHIN_MS;
  server.listen({ host: address, port, exclusive: true });
  await once(server, "listening").catch((cause: unknown) => {
    const message = `cannot listen at ${address}:${port}: ${messageOf(cause)}`;
    const hint = "End the program that holds this port.";
    throw new HarnessError("PORT_TAKEN", message, { hint, cause });
  });
  // A failed accept must not end the cluster.
  server.once("error", () => undefined);
  return {
    close() {
      server.close();
      server.closeAllConnections();
    },
  };
}

function isTrusted({ method, headers }: IncomingMessage, secret: string): boolean {
  const given = headers[SECRET_HEADER];
  if (method !== "POST" || headers.origin !== undefined || typeof given !== "string") return false;
  const one = Buffer.from(given);
  const other = Buffer.from(secret);
  return one.length === other.length && timingSafeEqual(one, other);
}

function refuse(response: ServerResponse, status: number): void {
  response.writeHead(status, { connection: "close" }).end();
}

/** Null if the body is too long or truncated. */
async function readText(incoming: IncomingMessage): Promise<string | null> {
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of incoming as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size > BODY_MAX) return null;
      chunks.push(chunk);
    }
    return Buffer.concat(chunks).toString("utf8");
  } catch {
    // The client has disconnected.
    return null;
  }
}

/** Parses and handles one request. Errors become answers. */
async function answerTo(
  text: string,
  handle: (asked: ControlRequest) => Promise<unknown>,
): Promise<ControlAnswer> {
  const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), request), text);
  try {
    if (!parsed.success) throw unknownRequest(parsed.issues[0].message);
    return { ok: true, value: (await handle(parsed.output)) ?? null };
  } catch (error: unknown) {
    return { ok: false, ...encodeError(error) };
  }
}
