/**
 * Encodes, parses and validates the frames between the two hosts of a pair. Those that carry blocks
 * (peer-blocks.ts), the VM's input log or a VM snapshot (peer-log.ts) have a binary header. All
 * others are JSON. node/core/pair/contract/frames.ts explains each frame.
 */

import { HISTORY_MAX } from "../core/disk/page.ts";
import type { ChainSum, MachineBuild, PageSum } from "../core/machine/entry.ts";
import {
  type BlockRuns,
  COPIED_MAX,
  type EndedSession,
  type ExtentList,
  type LockstepView,
  type PeerBody,
  type PeerFrame,
  type ReportedState,
} from "../core/pair/contract/frames.ts";
import { EXTENTS_MAX, VOLUMES_MAX } from "../core/units.ts";
import { ENDED_KEPT } from "../core/vm/state.ts";
import {
  type Check,
  count,
  flag,
  listOf,
  name,
  oneOf,
  orAbsent,
  orNull,
  pairOf,
  randomId,
  shape,
  text,
  uint16,
  uint32,
  variants,
} from "./checks.ts";
import { encodeJson, FRAME_TYPE, openEnvelope, parseJson } from "./envelope.ts";
import { arbiter, generation, level, lineage, page, right, vmBoot } from "./identity.ts";
import { type Parsed, refuse } from "./parsed.ts";
import {
  encodeCopy,
  encodeFetched,
  encodeWrite,
  parseCopy,
  parseFetched,
  parseWrite,
} from "./peer-blocks.ts";
import { encodePeerBridged, parsePeerFromSwitch, parsePeerToSwitch } from "./peer-bridge.ts";
import { encodeLog, encodeMachinePart, parseLog, parseMachinePart } from "./peer-log.ts";

/** Maximum writes in one `wrote`, so that it fits in a frame. */
export const WROTE_SUMS_MAX = 2_000;
/** Maximum quorum services named in a frame. */
export const SERVICES_MAX = 16;

const seen = listOf(name, SERVICES_MAX);

/** Maximum checksums in one `sums`. */
export const SUMS_MAX = 2_048;
/** Maximum runs of blocks per volume in a `maps` or `mapped` frame. */
const RUNS_MAX = EXTENTS_MAX + 1;

/**
 * Maximum running checksums of the VM's output in one `logged`. Covers the 2 million input log
 * entries that may arrive while the VM is being copied to the standby.
 */
export const CHAIN_SUMS_MAX = 32_768;
/**
 * Maximum memory page checksums in one `logged`. Covers 5,000 input log entries, of which every
 * second one is a `digest` that checksums a twentieth of 1,024 pages.
 */
export const PAGE_SUMS_MAX = 130_000;

const extentLists: Check<readonly ExtentList[]> = listOf(
  shape<ExtentList>({ volume: uint16, extents: listOf(uint32, EXTENTS_MAX) }),
  VOLUMES_MAX,
);
const blockRuns: Check<readonly BlockRuns[]> = listOf(
  shape<BlockRuns>({ volume: uint16, runs: listOf(uint32, RUNS_MAX) }),
  VOLUMES_MAX,
);

const endedSession = shape<EndedSession>({ session: count, received: count, isReset: flag });

const lockstepView = shape<LockstepView>({
  role: oneOf("runner", "standby"),
  boot: randomId,
  last: count,
  isAwaitingTakeover: flag,
});

const machine = shape<MachineBuild>({
  guest: text,
  guestName: orAbsent(text),
  abi: count,
  memoryPages: count,
  engine: text,
  processor: text,
});

/** A digest, or a negative count of empty extents. */
const packedDigest: Check<number> = (value) =>
  uint32(typeof value === "number" ? Math.abs(value) : value);

const helloView = shape<ReportedState>({
  host: name,
  page,
  running: flag,
  suspended: flag,
  vmBoot: orNull(vmBoot),
  applied: count,
  lastWrite: count,
  intents: extentLists,
  digests: listOf(packedDigest, EXTENTS_MAX),
  diskGood: flag,
  redirectGen: orAbsent(generation),
  rotten: extentLists,
  torn: count,
  mustFetch: flag,
  filled: count,
  protect: flag,
  seen,
  doubts: flag,
  mustRearm: flag,
  settings: orAbsent(listOf(pairOf(text, text), 64)),
  machine,
  level,
  lockstep: orNull(lockstepView),
});

const chainSum = shape<ChainSum>({ i: count, sum: count });
const pageSum = shape<PageSum>({ i: count, page: uint32, sum: uint32 });

type JsonBody = Exclude<
  PeerBody,
  { readonly kind: "write" | "copy" | "fetched" | "log" | "machine-part" | `${string}-switch` }
>;
interface JsonFrame extends Omit<PeerFrame, "body"> {
  readonly body: JsonBody;
}

const body: Check<JsonBody> = variants<JsonBody>({
  hello: { nonce: randomId, answers: orNull(randomId), view: helloView },
  opened: {},
  beat: { seq: count, vmBoot: orNull(vmBoot), seen, favoursPeer: flag, flushMs: orAbsent(count) },
  "beat-ok": {
    seq: count,
    promised: flag,
    gen: orNull(generation),
    right,
    vmBoot: orNull(vmBoot),
    intentsEmpty: flag,
    seen,
    lanSilentFor: count,
    flushMs: orAbsent(count),
  },
  wrote: { upTo: count, sums: listOf(pairOf(count, uint32), WROTE_SUMS_MAX) },
  "clean-to": { number: count },
  cede: { gen: generation },
  ceded: { gen: generation },
  pair: {
    gen: generation,
    parent: generation,
    history: listOf(generation, HISTORY_MAX),
    vmBoot: orNull(vmBoot),
  },
  paired: { gen: generation },
  armed: { gen: generation, arbiter: orNull(arbiter) },
  ready: { intents: extentLists },
  merged: { extents: extentLists },
  sums: { volume: uint16, first: uint32, sums: listOf(uint32, SUMS_MAX) },
  copied: { volume: uint16, blocks: listOf(pairOf(uint32, uint32), COPIED_MAX) },
  discard: {},
  maps: { base: orNull(lineage), dirty: blockRuns, intents: extentLists },
  mapped: { blocks: blockRuns },
  fetch: { volume: uint16, lba: uint32, count: orAbsent(uint16) },
  "pause-writes": {},
  "writes-paused": {},
  "resume-writes": {},
  handover: { vmBoot },
  join: {
    ...{ vmBoot, last: count, time: count, term: count, level },
    ended: listOf(endedSession, ENDED_KEPT),
  },
  "sums-next": {},
  "machine-next": {},
  logged: {
    received: count,
    exec: count,
    chains: listOf(chainSum, CHAIN_SUMS_MAX),
    pages: listOf(pageSum, PAGE_SUMS_MAX),
  },
  trapped: { at: count },
  mismatch: { where: text, isStop: flag },
  keep: {},
  lockstep: {},
  "leave-lockstep": { level, why: text },
  "left-lockstep": { why: text },
  pass: { term: count, level },
  took: { term: count },
  "disk-dead": {},
  reserve: {},
  reserved: { shortage: orNull(text) },
  leave: {},
  bye: { reason: text },
});

const jsonFrame = shape<JsonFrame>({
  vm: name,
  session: orNull(randomId),
  number: count,
  from: orNull(randomId),
  body,
});

export function encodePeerFrame(frame: PeerFrame): Uint8Array {
  const { body: content } = frame;
  if (content.kind === "write") return encodeWrite(frame, content);
  if (content.kind === "log") return encodeLog(frame, content);
  if (content.kind === "copy") return encodeCopy(frame, content);
  if (content.kind === "fetched") return encodeFetched(frame, content);
  if (content.kind === "machine-part") return encodeMachinePart(frame, content);
  if (content.kind === "to-switch" || content.kind === "from-switch")
    return encodePeerBridged(frame.vm, content);
  return encodeJson(FRAME_TYPE.peer, frame);
}

/**
 * Never throws. The blocks of a `write` or `copy`, client data in a `log` and snapshot parts are
 * views of `bytes`.
 */
export function parsePeerFrame(bytes: Uint8Array): Parsed<PeerFrame> {
  const envelope = openEnvelope(bytes);
  if (!envelope.ok) return envelope;
  const { type, frame } = envelope.value;
  switch (type) {
    case FRAME_TYPE.peer:
      return parseJson(frame, jsonFrame);
    case FRAME_TYPE.peerWrite:
      return parseWrite(frame);
    case FRAME_TYPE.peerCopy:
      return parseCopy(frame);
    case FRAME_TYPE.peerFetched:
      return parseFetched(frame);
    case FRAME_TYPE.peerLog:
      return parseLog(frame);
    case FRAME_TYPE.peerMachinePart:
      return parseMachinePart(frame);
    case FRAME_TYPE.peerToSwitch:
      return parsePeerToSwitch(frame);
    case FRAME_TYPE.peerFromSwitch:
      return parsePeerFromSwitch(frame);
    default:
      return refuse(`type ${type} is no peer frame`);
  }
}
