/**
 * Encodes and parses a JSON message that carries disk blocks, for dr.ts and pool.ts. After the
 * envelope (checksum and type byte) come the length of the JSON (u32), the JSON, and the data of
 * the blocks that its `blocks` field lists.
 */
import { BLOCK_SIZE } from "../core/units.ts";
import { type Check, isRecord } from "./checks.ts";
import { ENVELOPE_BYTES, openEnvelope, openFrame, seal } from "./envelope.ts";
import { jsonOf, type Parsed, refuse } from "./parsed.ts";

const JSON_AT = ENVELOPE_BYTES + 4;

interface BlockMessage {
  readonly kind: string;
  readonly blocks?: readonly { readonly data: Uint8Array }[];
}

export function encodeBlockMessage(type: number, message: BlockMessage): Uint8Array {
  const { blocks = [] } = message;
  const listed = message.blocks?.map(({ data: _data, ...fields }) => fields);
  const json = JSON.stringify({ ...message, blocks: listed });
  const dataAt = JSON_AT + Buffer.byteLength(json);
  const frame = openFrame(type, dataAt + BLOCK_SIZE * blocks.length - ENVELOPE_BYTES, JSON_AT);
  frame.writeUInt32LE(dataAt - JSON_AT, ENVELOPE_BYTES);
  frame.write(json, JSON_AT);
  for (const [index, { data }] of blocks.entries()) frame.set(data, dataAt + BLOCK_SIZE * index);
  return seal(frame);
}

/** Never throws. The blocks share a new buffer, which may be transferred to another thread. */
export function parseBlockMessage<Message>(
  type: number,
  bytes: Uint8Array,
  check: Check<Message>,
): Parsed<Message> {
  const envelope = openEnvelope(bytes);
  if (!envelope.ok) return envelope;
  const { frame } = envelope.value;
  if (envelope.value.type !== type || frame.length < JSON_AT) return refuse("wrong frame type");
  const dataAt = JSON_AT + frame.readUInt32LE(ENVELOPE_BYTES);
  const fields = jsonOf(frame.toString("utf8", JSON_AT, dataAt));
  if (!isRecord(fields)) return refuse("no JSON object");
  const listed: readonly object[] = Array.isArray(fields["blocks"]) ? fields["blocks"] : [];
  if (frame.length !== dataAt + BLOCK_SIZE * listed.length) return refuse("wrong length");
  const data = new Uint8Array(frame.subarray(dataAt));
  const blocks = listed.map((block, index) => ({
    ...block,
    data: data.subarray(BLOCK_SIZE * index, BLOCK_SIZE * (index + 1)),
  }));
  const message = blocks.length === 0 ? fields : { ...fields, blocks };
  const wrong = check(message);
  return wrong === null ? { ok: true, value: message as Message } : refuse(`wrong field ${wrong}`);
}
