/**
 * A checkpoint, and the pieces in which it travels. Each piece is one `checkpoint` entry of the log:
 * its kind (1 byte), two numbers (6 bytes each) and a body.
 *
 * | Kind           | First number               | Second number       | Body               |
 * |----------------|----------------------------|---------------------|--------------------|
 * | `begin`        | checkpoints before it      |                     |                    |
 * | `memory`       |                            |                     | change (memory.ts) |
 * | `write`        | block                      |                     | its contents       |
 * | `flush`        |                            |                     |                    |
 * | `data`         | session                    |                     | reply bytes        |
 * | `fin`, `reset` | session                    |                     |                    |
 * | `consumed`     | session                    | position            |                    |
 * | `closed`       | session                    |                     |                    |
 * | `end`          | phase                      |                     |                    |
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

/**
 * Where the guest is at the end of a checkpoint. A phase's index is its code.
 *
 * | Phase       | The replica's memory | A new emulator                    |
 * |-------------|----------------------|-----------------------------------|
 * | `serving`   | is the guest's       | resumes it                        |
 * | `starting`  | may be a part of it  | boots the guest                   |
 * | `rebooting` | is blank             | boots it once its disk is durable |
 * | `off`       | is blank             | waits for an operator             |
 */
const PHASES = ["serving", "starting", "rebooting", "off"] as const;
export type GuestPhase = (typeof PHASES)[number];

export function isShutdown(phase: GuestPhase): phase is "rebooting" | "off" {
  return phase === "rebooting" || phase === "off";
}

/** Everything that a guest did between two instants at which it was stopped. */
export interface Checkpoint {
  readonly pages: Pages;
  readonly disk: readonly DiskAction[];
  readonly sessions: readonly SessionAction[];
  readonly phase: GuestPhase;
}

/** A kind's index is its code. */
const KINDS = [
  ...["begin", "memory", "write", "flush", "data", "fin", "reset", "consumed", "closed"],
  ...["end", "copy"],
] as const;
const NUMBER_BYTES = 6;
const HEAD_BYTES = 1 + 2 * NUMBER_BYTES;
const DATA_BYTES_MAX = 16 * 1_024;

export type Piece =
  | DiskAction
  | SessionAction
  | { readonly kind: "begin"; readonly after: number }
  | { readonly kind: "memory"; readonly change: Buffer }
  | { readonly kind: "end"; readonly phase: GuestPhase }
  | { readonly kind: "copy"; readonly from: number; readonly to: number; readonly change: Buffer };

function fieldsOf(piece: Piece): readonly [first?: number, second?: number, body?: Uint8Array] {
  switch (piece.kind) {
    case "begin":
      return [piece.after];
    case "memory":
      return [0, 0, piece.change];
    case "write":
      return [piece.lba, 0, piece.data];
    case "flush":
      return [];
    case "data":
      return [piece.session, 0, piece.bytes];
    case "consumed":
      return [piece.session, piece.position];
    case "fin":
    case "reset":
    case "closed":
      return [piece.session];
    case "end":
      return [PHASES.indexOf(piece.phase)];
    case "copy":
      return [piece.from, piece.to, piece.change];
  }
}

export function encodePiece(piece: Piece): Buffer {
  const [first = 0, second = 0, body] = fieldsOf(piece);
  const bytes = Buffer.allocUnsafe(HEAD_BYTES + (body?.length ?? 0));
  bytes[0] = KINDS.indexOf(piece.kind);
  bytes.writeUIntLE(first, 1, NUMBER_BYTES);
  bytes.writeUIntLE(second, 1 + NUMBER_BYTES, NUMBER_BYTES);
  if (body !== undefined) bytes.set(body, HEAD_BYTES);
  return bytes;
}

/** @throws RangeError if the bytes are no piece */
export function parsePiece({ buffer, byteOffset, length }: Uint8Array): Piece {
  const bytes = Buffer.from(buffer, byteOffset, length);
  const kind = decode(KINDS, bytes.readUInt8(0), "kind");
  const first = bytes.readUIntLE(1, NUMBER_BYTES);
  const second = bytes.readUIntLE(1 + NUMBER_BYTES, NUMBER_BYTES);
  const body = bytes.subarray(HEAD_BYTES);
  switch (kind) {
    case "begin":
      return { kind, after: first };
    case "memory":
      return { kind, change: body };
    case "write":
      return { kind, lba: first, data: body };
    case "flush":
      return { kind };
    case "data":
      return { kind, session: first, bytes: body };
    case "consumed":
      return { kind, session: first, position: second };
    case "fin":
    case "reset":
    case "closed":
      return { kind, session: first };
    case "end":
      return { kind, phase: decode(PHASES, first, "phase") };
    case "copy":
      return { kind, from: first, to: second, change: body };
  }
}

function decode<Name>(names: readonly Name[], code: number, what: string): Name {
  const name = names[code];
  if (name === undefined) throw new RangeError(`a piece of an unknown ${what}`);
  return name;
}

/**
 * Encodes lazily, so that a large checkpoint does not block its host. Disk actions come before
 * replies, which therefore wait for every flush of the checkpoint.
 *
 * @param base the memory after `after` checkpoints
 */
export function* piecesOf(checkpoint: Checkpoint, after: number, base: Memory): Generator<Buffer> {
  yield encodePiece({ kind: "begin", after });
  for (const change of base.changesTo(checkpoint.pages))
    yield encodePiece({ kind: "memory", change });
  for (const action of checkpoint.disk) yield encodePiece(action);
  for (const action of checkpoint.sessions) yield* piecesOfSession(action);
  yield encodePiece({ kind: "end", phase: checkpoint.phase });
}

function* piecesOfSession(action: SessionAction): Generator<Buffer> {
  if (action.kind !== "data") {
    yield encodePiece(action);
    return;
  }
  for (let from = 0; from < action.bytes.length; from += DATA_BYTES_MAX)
    yield encodePiece({ ...action, bytes: action.bytes.subarray(from, from + DATA_BYTES_MAX) });
}
