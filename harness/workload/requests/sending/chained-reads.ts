/** Sends a read that uses the reply of an earlier read for the same write. */
import type { Read } from "../syntax/request.ts";
import type { Reference, Values } from "../syntax/variables.ts";
import { lacking } from "./application.ts";
import type { Exchange } from "./exchange.ts";
import type { Reader } from "./reader.ts";
import type { Write } from "./write.ts";

type Sender = Pick<Reader, "application" | "via">;

export function takenFromReads({ parts }: Read): readonly Reference[] {
  return parts.flatMap((part) => (part.from === "read" ? part : []));
}

/**
 * Sends the earlier reads whose values the write does not have yet.
 * @returns the write's values with those, and the exchange that lacks one, if any does
 */
export async function withSources(
  sender: Sender,
  read: Read,
  write: Write,
): Promise<{ readonly picked: Values; readonly failed?: Exchange }> {
  const picked = new Map(write.picked);
  for (const part of takenFromReads(read)) {
    const source = sender.application.file.reads.find(({ block }) => block === part.source);
    if (picked.has(part) || source === undefined) continue;
    const exchange = await readAfterSources(sender, source, write);
    for (const [other, value] of exchange.picked) picked.set(other, value);
    const failure = exchange.failure ?? { kind: "fail", error: lacking(part) };
    if (!picked.has(part)) return { picked, failed: { ...exchange, failure } };
  }
  return { picked };
}

/** If an earlier read lacks a value, the exchange is that read's. */
export async function readAfterSources(
  sender: Sender,
  read: Read,
  write: Write,
): Promise<Exchange> {
  const { picked, failed } = await withSources(sender, read, write);
  return failed ?? sender.application.read(sender.via, read, { id: write.id, picked });
}
