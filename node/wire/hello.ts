/**
 * The handshake: the first message in each direction on every connection. It identifies the sender
 * and proves that it belongs to this run. The dialler sends first. Identity never comes from the
 * address, since behind a proxy all peers share one.
 */
import { timingSafeEqual } from "node:crypto";
import { type Check, isRecord, name, oneOf, orNull, randomId, shape } from "./checks.ts";
import { jsonOf, type Parsed, refuse } from "./parsed.ts";

/** Incremented when frames change meaning. Both sides must have the same version. */
export const PROTOCOL_VERSION = 2;
export const OTHER_VERSION = "another protocol version";
/** Maximum bytes that a server reads from a connection before its hello is complete. */
export const HELLO_BYTES_MAX = 4_096;
/** Handshake timeout. A dialler applies it to the upgrade and to the hello separately. */
export const HELLO_WITHIN_MS = 1_000;

export type HelloRole = "host" | "quorum" | "switch" | "harness";

export interface Hello {
  readonly cluster: string;
  readonly role: HelloRole;
  readonly name: string;
  /** Between hosts: which path this connection is; null elsewhere. */
  readonly path: string | null;
  /** The run's secret: 32 hexadecimal digits. Never logged. */
  readonly secret: string;
}

const hello: Check<Hello> = shape<Hello>({
  cluster: name,
  role: oneOf("host", "quorum", "switch", "harness"),
  name,
  path: orNull(name),
  secret: randomId,
});

export function encodeHello({ cluster, role, name: own, path, secret }: Hello): string {
  const sender = { cluster, role, name: own, path, secret };
  return JSON.stringify({ hello: 1, protocol: PROTOCOL_VERSION, ...sender });
}

/**
 * Never throws, and never quotes the text in `why`, since it may hold a secret. A missing `path`
 * counts as null.
 */
export function parseHello(text: string): Parsed<Hello> {
  if (Buffer.byteLength(text) > HELLO_BYTES_MAX) return refuse("a hello above its limit");
  const value = jsonOf(text);
  if (value === undefined) return refuse("no JSON");
  if (!isRecord(value)) return refuse("no hello");
  const frame = { path: null, ...value };
  if (value["hello"] !== 1) return refuse("no hello");
  if (value["protocol"] !== PROTOCOL_VERSION) return refuse(OTHER_VERSION);
  const wrong = hello(frame);
  if (wrong !== null) return refuse(`wrong field ${wrong}`);
  const { cluster, role, name: peer, path, secret } = frame as unknown as Hello;
  return { ok: true, value: { cluster, role, name: peer, path, secret } };
}

/** As `parseHello`, but refuses a sender from another run or cluster. */
export function parseOwnHello(text: string, self: Omit<Hello, "path">): Parsed<Hello> {
  const parsed = parseHello(text);
  if (!parsed.ok) return parsed;
  if (!isSameSecret(parsed.value.secret, self.secret)) return refuse("wrong secret");
  return parsed.value.cluster === self.cluster ? parsed : refuse("another cluster");
}

/** Constant-time comparison. */
export function isSameSecret(left: string, right: string): boolean {
  const one = Buffer.from(left);
  const other = Buffer.from(right);
  return one.length === other.length && timingSafeEqual(one, other);
}
