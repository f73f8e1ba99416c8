/**
 * Encodes and validates the messages of a pool: a group of hosts that restart VMs from one shared
 * storage process. node/core/pool/messages.ts defines them.
 */
import type { ReadBlock } from "../core/disk/ops.ts";
import {
  BLOCKS_PER_MESSAGE,
  type Claim,
  type LiveHost,
  type Ownership,
  type PoolMessage,
  type Token,
} from "../core/pool/messages.ts";
import { POOL_HOSTS_MAX, POOL_VMS_MAX } from "../core/pool/planner.ts";
import { encodeBlockMessage, parseBlockMessage } from "./block-message.ts";
import {
  type Check,
  count,
  finite,
  flag,
  listOf,
  name,
  orAbsent,
  orNull,
  positive,
  randomId,
  shape,
  uint16,
  uint32,
  variants,
} from "./checks.ts";
import { FRAME_TYPE } from "./envelope.ts";
import type { Parsed } from "./parsed.ts";

const binary: Check<Uint8Array> = (value) => (value instanceof Uint8Array ? null : "");
const blockList = listOf(
  shape<ReadBlock>({ volume: uint16, lba: uint32, sum: uint32, data: binary }),
  BLOCKS_PER_MESSAGE,
);
const token = shape<Token>({ n: positive, id: randomId });
const peers = listOf(name, POOL_HOSTS_MAX);
const barred = orAbsent(listOf(name, POOL_VMS_MAX));
const claim = shape<Claim>({ vm: name, id: randomId, isGranted: flag });
const ownership = shape<Ownership>({ vm: name, owner: orNull(name), token: orNull(token) });
const access = { vm: name, token, request: positive };

const poolMessage: Check<PoolMessage> = variants<PoolMessage>({
  heartbeat: { isStorageReachable: flag },
  "storage-heartbeat": {
    sentAt: finite,
    hasLease: flag,
    peers,
    barred,
    claims: listOf(claim, POOL_VMS_MAX),
  },
  state: {
    sentAt: finite,
    slots: listOf(shape<LiveHost>({ host: name, peers, barred }), POOL_HOSTS_MAX),
    vms: listOf(ownership, POOL_VMS_MAX),
  },
  read: { ...access, from: count },
  write: { ...access, blocks: blockList },
  fetch: { ...access, volume: uint16, first: uint32, count: positive },
  done: { ...access, blocks: blockList, isEmpty: orAbsent(flag) },
});

export function encodePoolMessage(message: PoolMessage): Uint8Array {
  return encodeBlockMessage(FRAME_TYPE.pool, message);
}

export function parsePoolMessage(bytes: Uint8Array): Parsed<PoolMessage> {
  return parseBlockMessage(FRAME_TYPE.pool, bytes, poolMessage);
}
