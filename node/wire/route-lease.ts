/**
 * The route lease: the message with which a host permits a switch, for a limited time, to forward
 * clients to its native guest (an unmodified program). Each message replaces the last. See
 * docs/internals/protocol/switch.md, "Native guests".
 */
import type { Generation, VmBoot } from "../core/identity.ts";
import { count, orNull, shape, text, uint16 } from "./checks.ts";
import { generation, vmBoot } from "./identity.ts";
import { jsonOf, type Parsed, refuse } from "./parsed.ts";

export interface RouteLease {
  readonly vmBoot: VmBoot;
  /** The generation in which the host serves. Replies are counted under it. */
  readonly gen: Generation;
  /** Where the guest listens. */
  readonly address: string;
  readonly port: number;
  /** The route closes at this time on the machine's monotonic clock, unless it is renewed. */
  readonly untilUs: number;
}

const message = orNull(
  shape<RouteLease>({ vmBoot, gen: generation, address: text, port: uint16, untilUs: count }),
);

/** @param lease null revokes the route */
export function encodeRouteLease(lease: RouteLease | null): Uint8Array {
  return Buffer.from(JSON.stringify(lease));
}

export function parseRouteLease(bytes: Uint8Array): Parsed<RouteLease | null> {
  const value = jsonOf(Buffer.from(bytes).toString());
  const wrong = message(value);
  if (wrong !== null) return refuse(`wrong field ${wrong}`);
  return { ok: true, value: value as RouteLease | null };
}
