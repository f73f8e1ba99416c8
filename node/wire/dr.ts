/**
 * Codecs for disaster recovery (DR). WAN frames replicate to the recovery site. Copy requests read
 * or change a VM's volumes for that, and travel to the standby in the lockstep input log.
 */
import {
  type Assignment,
  type Block,
  type CopyRequest,
  RANGE_BLOCKS,
  type SiteRecord,
  type WanFrame,
} from "../core/dr/contract/messages.ts";
import { encodeBlockMessage, parseBlockMessage } from "./block-message.ts";
import {
  type Checks,
  count,
  flag,
  listOf,
  oneOf,
  orNull,
  pairOf,
  positive,
  randomId,
  shape,
  text,
  uint32,
  variants,
} from "./checks.ts";
import { FRAME_TYPE } from "./envelope.ts";
import type { Parsed } from "./parsed.ts";

const assignment: Checks<Assignment> = {
  role: oneOf("active", "released", "replica"),
  epoch: count,
  isForced: flag,
  hasUnshipped: flag,
};
const origin = { dataEpoch: count, lineage: text };
const record = shape<SiteRecord>({ ...assignment, ...origin, parentEpoch: count });
const numbers = listOf(uint32, RANGE_BLOCKS);
const sums = listOf(pairOf(uint32, uint32), RANGE_BLOCKS);
const blocks = listOf(
  shape<Block>({ lba: uint32, data: (value) => (value instanceof Uint8Array ? null : "") }),
  RANGE_BLOCKS,
);

const wanFrame = variants<WanFrame>({
  heartbeat: { seq: positive, record: orNull(record) },
  sums: { seq: positive, epoch: count, first: uint32, sums },
  blocks: { seq: positive, blocks, end: oneOf("more", "partial", "commit", "final") },
  ack: { seq: positive },
  resend: { seq: positive, lbas: numbers },
  release: { seq: positive },
});

const copyRequest = variants<CopyRequest>({
  inspect: {},
  start: {},
  sums: { first: uint32, count },
  read: { lbas: numbers },
  stage: { blocks, slots: numbers, commit: orNull(shape({ ...origin, count })) },
  discard: { lbas: numbers },
  assign: { to: shape<Assignment>(assignment), lineage: randomId },
});

export const encodeDr = (message: WanFrame | CopyRequest): Uint8Array =>
  encodeBlockMessage(FRAME_TYPE.dr, message);

export const parseWanFrame = (bytes: Uint8Array): Parsed<WanFrame> =>
  parseBlockMessage(FRAME_TYPE.dr, bytes, wanFrame);

export const parseCopyRequest = (bytes: Uint8Array): Parsed<CopyRequest> =>
  parseBlockMessage(FRAME_TYPE.dr, bytes, copyRequest);
