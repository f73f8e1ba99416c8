/**
 * What a client has sent and no checkpoint holds yet. Both hosts keep it, so that an emulator that
 * resumes from a checkpoint gets it again (rule CP2 in docs/internals/protocol/checkpoints.md).
 */
import type { Position, SessionId } from "../core/machine/entry.ts";

export interface ClientStream {
  /** The position of the first of `bytes`. */
  from: Position;
  bytes: Uint8Array;
  /** The client's FIN follows `bytes`. */
  isFinished: boolean;
  /** The client has read the guest's output below this position. */
  delivered: Position;
}

export type ClientStreams = ReadonlyMap<SessionId, Readonly<ClientStream>>;

export function openedStream(bytes: Uint8Array = new Uint8Array(0)): ClientStream {
  return { from: 1, bytes, isFinished: false, delivered: 0 };
}

/** The position after the last byte, or after the FIN. */
export function endOf({ from, bytes, isFinished }: Readonly<ClientStream>): Position {
  return from + bytes.length + (isFinished ? 1 : 0);
}

/** Frees the bytes below `position`. */
export function consume(stream: ClientStream, position: Position): void {
  const count = Math.max(0, Math.min(position - stream.from, stream.bytes.length));
  stream.from += count;
  stream.bytes = stream.bytes.subarray(count);
}
