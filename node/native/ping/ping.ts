/** Chooses and sends a guest's ping. docs/reference/cluster.md lists them by protocol. */
import { connect as startTls } from "node:tls";
import { type Dial, type PingDefinition, type PingSession, RENEW_MS } from "./contract.ts";
import { Conversation, endingWith, hangUp } from "./conversation.ts";
import { pingMysql } from "./mysql.ts";
import { pingPostgres } from "./postgres.ts";

/** QEMU accepts a connection itself, and closes it within this time if the guest refuses it. */
export const IMAGE_REFUSAL_MS = 250;
const REDIS_PING = "*1\r\n$4\r\nPING\r\n";
const HTTP_REQUEST = /^\S+ \S+ HTTP\/1/;

/** The guest's protocol is unknown, so its ping is a connection that carries no request. */
export function isBare({ ping, ready, handshake }: PingDefinition): boolean {
  return ping === "" && ready === null && handshake === undefined;
}

/**
 * Resolves once the guest has replied, and rejects if it refuses or is not ready.
 *
 * @param pieceMs how long to wait for the rest of a reply that does not match yet
 */
export function openPing(
  definition: PingDefinition,
  dial: Dial,
  pieceMs = 1_000,
): Promise<PingSession> {
  const { handshake } = definition;
  switch (handshake?.protocol) {
    case "postgres":
      return pingPostgres(dial, handshake.user);
    case "mysql":
      return pingMysql(dial, handshake.user);
    case "redis":
      return pingRedis(dial);
    case "tls":
      return repeated(() => shakeHands(dial));
    case undefined:
      if (isBare(definition)) return repeated(() => connectAndLeave(definition, dial));
      return pingByRequest(definition, dial, pieceMs);
  }
}

async function repeated(ping: () => Promise<unknown>): Promise<PingSession> {
  await ping();
  return { cost: "connection", ping };
}

/** `NOAUTH` is a reply too. */
async function pingRedis(dial: Dial): Promise<PingSession> {
  const conversation = new Conversation(dial());
  const line = endingWith(/\n/);
  const ping = async (): Promise<void> => {
    const reply = await conversation.ask(REDIS_PING, line);
    if (!/^-(LOADING|BUSY)/.test(reply)) return;
    conversation.close();
    throw new Error(reply);
  };
  await ping();
  return { cost: "message", ping, close: () => conversation.close() };
}

/** Nothing is sent, so any certificate will do. An alert, as for a missing client's, is a reply. */
function shakeHands(dial: Dial): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = dial().on("error", reject);
    const secured = startTls({ socket, rejectUnauthorized: false }, () => {
      resolve();
      hangUp(secured);
    });
    secured.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code?.match(/^ERR_SSL_(SSL|TLS)\S*_(ALERT|UNRECOGNIZED)_/)) resolve();
      else reject(error);
    });
    secured.on("close", () => reject(new Error("the connection has closed")));
  });
}

/**
 * The switch and the kernel accept a connection even for a program that hangs. Only the program
 * itself sends a greeting, or closes its side after the client's FIN.
 */
function connectAndLeave({ imageBytes }: PingDefinition, dial: Dial): Promise<void> {
  return new Promise((resolve, reject) => {
    const stream = dial();
    const refuse = (): void => reject(new Error("the guest has refused the connection"));
    const leave = (): void => void stream.off("end", refuse).on("end", resolve).end();
    stream.on("error", reject).on("close", refuse).on("end", refuse);
    stream.once("data", () => {
      resolve();
      hangUp(stream);
    });
    if (imageBytes === undefined) leave();
    else setTimeout(leave, IMAGE_REFUSAL_MS).unref();
  });
}

async function pingByRequest(
  definition: PingDefinition,
  dial: Dial,
  pieceMs: number,
): Promise<PingSession> {
  const { ping, ready } = definition;
  const request = Buffer.from(ping, "hex").toString("latin1");
  const wanted = endingWith(new RegExp(ready?.source ?? "", ready?.flags));
  const session = await repeated(() => {
    const stream = dial();
    const conversation = new Conversation(stream);
    let timer: NodeJS.Timeout | undefined;
    // A wrong reply may leave the connection open.
    stream.on("data", () => {
      clearTimeout(timer);
      timer = setTimeout(() => conversation.close(), pieceMs).unref();
    });
    return conversation.ask(request, wanted).finally(() => conversation.close());
  });
  if (!HTTP_REQUEST.test(request)) return session;
  // A web server logs every request, but no empty connection.
  return { cost: "connection", renewMs: RENEW_MS, ping: () => connectAndLeave(definition, dial) };
}
