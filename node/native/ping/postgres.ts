/** Pings PostgreSQL by starting a login, as `pg_isready` does. */
import { type Dial, type PingSession, RENEW_MS } from "./contract.ts";
import { Conversation, endingWith } from "./conversation.ts";

const AUTHENTICATION_OK = "R\0\0\0\x08\0\0\0\0";
const SYNC = "S\0\0\0\x04";
const TERMINATE = "X\0\0\0\x04";
const GSS_ENCRYPTION_REQUEST = "\0\0\0\x08\x04\xd2\x16\x30";
/** The error while the server starts, recovers or shuts down. */
const CANNOT_CONNECT_NOW = "\0C57P03\0";
const READY_FOR_QUERY = "Z\0\0\0\x05I";
/** The server logs each refused login. */
const REFUSED_RENEW_MS = 60_000;

/** A refused login is a reply too, so that a client gets to report it. */
export async function pingPostgres(dial: Dial, user = "postgres"): Promise<PingSession> {
  const conversation = new Conversation(dial());
  let message = await conversation.ask(startupMessage(user), messageLength);
  if (message === AUTHENTICATION_OK) {
    while (message !== READY_FOR_QUERY && !message.startsWith("E"))
      message = await conversation.ask("", messageLength);
  }
  if (message === READY_FOR_QUERY) {
    const untilReady = endingWith(new RegExp(READY_FOR_QUERY));
    return {
      cost: "message",
      // A session has a process of its own, which does not show that the server accepts others.
      renewMs: RENEW_MS,
      ping: () => conversation.ask(SYNC, untilReady),
      close: () => conversation.close(TERMINATE),
    };
  }
  // The server does not log a client that leaves when asked for its password.
  conversation.close();
  if (message.startsWith("R"))
    return { cost: "connection", ping: async () => (await pingPostgres(dial, user)).close?.() };
  if (message.includes(CANNOT_CONNECT_NOW)) throw new Error("PostgreSQL accepts no connections");
  return { cost: "connection", renewMs: REFUSED_RENEW_MS, ping: () => pingBeforeLogin(dial) };
}

async function pingBeforeLogin(dial: Dial): Promise<void> {
  const conversation = new Conversation(dial());
  await conversation.ask(GSS_ENCRYPTION_REQUEST, () => 1);
  conversation.close();
}

/** A session in the user's database would keep it from being dropped or copied. */
function startupMessage(user: string): string {
  const settings = ["user", user, "database", "postgres", "application_name", "faultline-probe"];
  const message = Buffer.from(`\0\0\0\0\0\x03\0\0${settings.join("\0")}\0\0`, "latin1");
  message.writeUInt32BE(message.length);
  return message.toString("latin1");
}

function messageLength(text: string): number {
  return text.length < 5 ? Infinity : 1 + Buffer.from(text.slice(1, 5), "latin1").readUInt32BE();
}
