/**
 * Hides host names from a node. Docker removes the name of a stopped container, but here the name
 * belongs to the service's holder, which keeps running. While names are hidden, the node's DNS
 * queries come to this filter, which passes all others on to Docker's resolver.
 */
import { createSocket } from "node:dgram";
import { readOrEmpty } from "../../../support/read-or-empty.ts";
import { DNS, PORTS } from "./protocol.ts";

const HEADER_BYTES = 12;
/** After a question's labels: the empty label, the type and the class. */
const QUESTION_END_BYTES = 5;
/** The flags of a reply from a recursive resolver, with the code NXDOMAIN. */
const NO_SUCH_NAME = 0x8183;
const REPLY_WITHIN_MS = 10_000;

let hidden: ReadonlySet<string> = new Set();

/** Replaces the hidden names. A resolver also tries each of them in its search domains. */
export function hideNames(names: readonly string[]): void {
  const domains = /^search (.*)/m.exec(readOrEmpty("/etc/resolv.conf"))?.[1]?.split(" ") ?? [];
  const all = names.flatMap((name) => [name, ...domains.map((domain) => `${name}.${domain}`)]);
  hidden = new Set(all.map((name) => name.toLowerCase().replace(/\.+$/, "")));
}

/** The reply to a query for a hidden name. Null for any other query. */
function denialOf(query: Buffer): Buffer | null {
  const labels: string[] = [];
  let offset = HEADER_BYTES;
  for (let length = query[offset]; length; length = query[offset]) {
    labels.push(query.toString("latin1", offset + 1, offset + 1 + length));
    offset += 1 + length;
  }
  if (!hidden.has(labels.join(".").toLowerCase())) return null;
  const reply = Buffer.from(query.subarray(0, offset + QUESTION_END_BYTES));
  reply.writeUInt16BE(NO_SUCH_NAME, 2);
  // It has no records but the question.
  return reply.fill(0, 6, HEADER_BYTES);
}

export function startNameFilter(): void {
  const ignore = (): void => undefined;
  const server = createSocket("udp4", (query, { address, port }) => {
    const send = (reply: Buffer): void => server.send(reply, port, address);
    const denial = denialOf(query);
    if (denial !== null) return send(denial);
    const signal = AbortSignal.timeout(REPLY_WITHIN_MS);
    const onward = createSocket({ type: "udp4", signal }, (reply) => {
      send(reply);
      onward.close();
    });
    onward.on("error", ignore).bind(0, DNS.filter, () => onward.send(query, 53, DNS.docker));
  });
  server.on("error", ignore).bind(PORTS.names, DNS.filter);
}
