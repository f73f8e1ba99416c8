/**
 * A checkpoint, and the pieces in which it travels. Each piece is one `checkpoint` entry of the log:
 * its kind (1 byte), two numbers (6 bytes each) and a body.
 *
 * | Kind           | `subject`                  | `value`             | Body               |
 * |----------------|----------------------------|---------------------|--------------------|
 * | `begin`        | checkpoints before it      |                     |                    |
 * | `memory`       |                            |                     | change (memory.ts) |
 * | `write`        | block                      |                     | its contents       |
 * | `flush`        |                            |                     |                    |
 * | `data`         | session                    |                     | reply bytes        |
 * | `fin`, `reset` | session                    |                     |                    |
 * | `consumed`     | session                    | position            |                    |
 * | `closed`       | session                    |                     |                    |
 * | `end`          | 1 while the guest starts   |                     |                    |
 * | `copy`         | first page                 | page after the last | change             |
 *
 * `copy` belongs to no checkpoint. It repeats memory for a standby that joins.
 */
import type { Position, SessionId } from "../core/machine/entry.ts";
import type { Lba } from "../core/units.ts";
import type { Memory, Pages } from "./memory.ts";

export type DiskAction =
  | { readonly kind: "write"; readonly lba: Lba; readonly data: Uint8Array }
  | { readonly kind: "flush" };

export type SessionAction = { readonly session: SessionId } & (
  | { readonly kind: "data"; readonly bytes: Uint8Array }
  /** The guest's memory holds the client's stream below `position`. */
  | { readonly kind: "consumed"; readonly position: Position }
  /** After `reset` or `closed` the guest needs no more of the client's stream. */
  | { readonly kind: "fin" | "reset" | "closed" }
);

/** Everything that a guest did between two instants at which it was stopped. */
export interface Checkpoint {
  readonly pages: Pages;
  readonly disk: readonly DiskAction[];
  readonly sessions: readonly SessionAction[];
  readonly isStarting: boolean;
}

/** A kind's index is its code. */
const KINDS = [
  ...["begin", "memory", "write", "flush", "data", "fin", "reset", "consumed", "closed"],
  ...["end", "copy"],
] as const;
const NUMBER_BYTES = 6;
const HEAD_BYTES = 1 + 2 * NUMBER_BYTES;
const DATA_BYTES_MAX = 16 * 1_024;

export interface Piece {
  readonly kind: (typeof KINDS)[number];
  readonly subject: number;
  readonly value: number;
  readonly body: Buffer;
}

export function encodePiece(
  kind: Piece["kind"],
  subject = 0,
  value = 0,
  body?: Uint8Array,
): Buffer {
  const bytes = Buffer.allocUnsafe(HEAD_BYTES + (body?.length ?? 0));
  bytes[0] = KINDS.indexOf(kind);
  bytes.writeUIntLE(subject, 1, NUMBER_BYTES);
  bytes.writeUIntLE(value, 1 + NUMBER_BYTES, NUMBER_BYTES);
  if (body !== undefined) bytes.set(body, HEAD_BYTES);
  return bytes;
}

/** @throws RangeError if the bytes are no piece */
export function parsePiece({ buffer, byteOffset, length }: Uint8Array): Piece {
  const bytes = Buffer.from(buffer, byteOffset, length);
  const kind = KINDS[bytes.readUInt8(0)];
  if (kind === undefined) throw new RangeError("a piece of an unknown kind");
  const subject = bytes.readUIntLE(1, NUMBER_BYTES);
  const value = bytes.readUIntLE(1 + NUMBER_BYTES, NUMBER_BYTES);
  return { kind, subject, value, body: bytes.subarray(HEAD_BYTES) };
}

/**
 * Encodes lazily, so that a large checkpoint does not block its host. Disk actions come before
 * replies, which therefore wait for every flush of the checkpoint.
 *
 * @param base the memory after `after` checkpoints
 */
export function* piecesOf(checkpoint: Checkpoint, after: number, base: Memory): Generator<Buffer> {
  yield encodePiece("begin", after);
  for (const change of base.changesTo(checkpoint.pages)) yield encodePiece("memory", 0, 0, change);
  yield* checkpoint.disk.map(pieceOfDisk);
  for (const action of checkpoint.sessions) yield* piecesOfSession(action);
  yield encodePiece("end", checkpoint.isStarting ? 1 : 0);
}

function pieceOfDisk(action: DiskAction): Buffer {
  if (action.kind === "flush") return encodePiece("flush");
  return encodePiece("write", action.lba, 0, action.data);
}

function* piecesOfSession(action: SessionAction): Generator<Buffer> {
  if (action.kind !== "data") {
    yield encodePiece(
      action.kind,
      action.session,
      action.kind === "consumed" ? action.position : 0,
    );
    return;
  }
  for (let from = 0; from < action.bytes.length; from += DATA_BYTES_MAX)
    yield encodePiece(
      "data",
      action.session,
      0,
      action.bytes.subarray(from, from + DATA_BYTES_MAX),
    );
}
