/**
 * Dispatches the frames that arrive from the peer. `onPeerFrame` drops frames of a closed
 * connection or of another session, and passes the rest to the handler of their kind.
 *
 * `FRAME_HANDLERS` is the index of the protocol between the hosts. contract/frames.ts says what
 * each frame means. Rule numbers refer to docs/internals/protocol.
 */

import type { RandomId } from "../../identity.ts";
import { markCoverage } from "../../vm/host.ts";
import { onArmed, onCede, onCeded } from "../authority/arming.ts";
import { cancelDiscard, onDiscard, onMapped, onMaps } from "../authority/split-brain.ts";
import type { BodyOf, PathId, PeerBody, PeerFrame } from "../contract/frames.ts";
import { FETCH_MAX } from "../contract/frames.ts";
import { onFetched } from "../guest/boot.ts";
import { onBye, onHandover } from "../guest/handover.ts";
import { onBridgeFrame } from "../guest/lan.ts";
import { onBlockFetched } from "../guest/reads.ts";
import { acceptFrame, onHello } from "../handshake/hello.ts";
import { onPeerDiskDead } from "../health/failed-disk.ts";
import { repairScrubbed } from "../health/scrub.ts";
import { onLogged } from "../lockstep/active.ts";
import { onRedirected } from "../lockstep/end-redirect.ts";
import { onNextPart, onStandbyLeft } from "../lockstep/join.ts";
import { onKeep, onMismatch, onTrapped } from "../lockstep/mismatch.ts";
import { beginOwnWrites, onJoin, onLeave, onLog, onPart } from "../lockstep/standby.ts";
import { onPass, onTookOver } from "../lockstep/takeover.ts";
import { onMirrored, onWrote } from "../mirror/mirror.ts";
import { onPair, onPaired } from "../resync/pairing.ts";
import { onCopied, onReady, onSums } from "../resync/source.ts";
import { repairFromTarget } from "../resync/source-repair.ts";
import { onCopy, onMerged, onSumsNext } from "../resync/target.ts";
import { repairTorn } from "../resync/torn.ts";
import { onPauseRequest, onWritesPaused } from "../resync/under-guest.ts";
import { onHeartbeat, onHeartbeatAck } from "../session/heartbeats.ts";
import { pathOf } from "../session/paths.ts";
import { expectRead } from "../state/commits.ts";
import { emit } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession, PathState } from "../state/session.ts";
import { onCleanTo } from "../storage/complete.ts";
import { onReserve, onReserved } from "./protect.ts";

export function onPeerFrame(host: HostState, id: PathId, conn: number, frame: PeerFrame): void {
  const path = pathOf(host, id);
  if (path?.conn !== conn || frame.vm !== host.config.vm) {
    markCoverage(host, "frame-of-a-dead-connection");
    return;
  }
  if (frame.body.kind === "hello") {
    onHello(host, path, frame.body);
    return;
  }
  if (frame.body.kind === "to-switch" || frame.body.kind === "from-switch") {
    onBridgeFrame(host, path, frame.body);
    return;
  }
  const session = acceptFrame(host, path, frame);
  if (session === null) return;
  // Each handler accepts the body of its own kind.
  const handler = FRAME_HANDLERS[frame.body.kind] as (
    host: HostState,
    body: PeerBody,
    arrival: Arrival,
  ) => void;
  handler(host, frame.body, { session, path, from: frame.from });
}

interface Arrival {
  readonly session: OpenSession;
  readonly path: PathState;
  /** The sender's data generation when it sent. Handlers use it to ignore a delayed frame. */
  readonly from: RandomId | null;
}

type FrameHandlers = {
  readonly [Kind in Exclude<PeerBody["kind"], "hello" | "to-switch" | "from-switch">]: (
    host: HostState,
    body: BodyOf<Kind>,
    arrival: Arrival,
  ) => void;
};

const FRAME_HANDLERS: FrameHandlers = {
  opened: () => undefined,
  beat: (host, body, { session, path }) => onHeartbeat(host, session, path, body),
  "beat-ok": (host, body, { session, path }) => onHeartbeatAck(host, session, path, body),
  write: (host, body) => onMirrored(host, body),
  wrote: (host, body) => onWrote(host, body),
  "clean-to": (host, { number }) => onCleanTo(host, number),
  cede: (host, body, { session, from }) => onCede(host, session, body, from),
  ceded: (host, body, { session, from }) => onCeded(host, session, body, from),
  pair: (host, body, { session, from }) => onPair(host, session, body, from),
  paired: (host, body, { session, from }) => onPaired(host, session, body, from),
  armed: (host, body, { session, from }) => onArmed(host, session, body, from),
  ready: (host, body, { session }) => onReady(host, session, body),
  merged: (host, body, { session }) => onMerged(host, session, body),
  sums: (host, body, { session }) => onSums(host, session, body),
  "sums-next": (host) => onSumsNext(host),
  copy: (host, body, { session }) => onCopy(host, session, body),
  copied: (host, body, { session }) => onCopied(host, session, body),
  discard: (host, _, { session }) => onDiscard(host, session),
  maps: (host, body, { session }) => onMaps(host, session, body),
  mapped: (host, body, { session }) => onMapped(host, session, body),
  fetch: (host, body, { session }) => readForPeer(host, session, body),
  "pause-writes": (_, __, { session }) => onPauseRequest(session, true),
  "resume-writes": (_, __, { session }) => onPauseRequest(session, false),
  "writes-paused": (_, __, { session }) => onWritesPaused(session),
  fetched: (host, body, { session }) => {
    const { volume, lba, block } = body;
    repairTorn(host, volume, lba, block);
    onFetched(host, volume, lba, block);
    repairScrubbed(host, volume, block);
    repairFromTarget(host, session, volume, block);
    onBlockFetched(host, session, body);
  },
  handover: (host, { vmBoot }, { session }) => onHandover(host, session, vmBoot),
  join: (host, body, { session }) => onJoin(host, session, body),
  "machine-part": (host, body, { session }) => onPart(host, session, body),
  "machine-next": (host) => onNextPart(host),
  log: (host, body, { session }) => onLog(host, session, body),
  logged: (host, body) => onLogged(host, body),
  trapped: (host, body) => onTrapped(host, body),
  mismatch: (host, body) => onMismatch(host, body),
  // `keep` ends either a split brain or a mismatch of the two VMs in lockstep.
  keep: (host) => (host.pageNext.right === "sole" ? cancelDiscard(host) : onKeep(host)),
  lockstep: (host, _, { session }) => {
    beginOwnWrites(host);
    onRedirected(host, session);
  },
  "leave-lockstep": (host, body, { session }) => onLeave(host, session, body),
  "left-lockstep": (host, body, { session }) => onStandbyLeft(host, session, body),
  pass: (host, body, { session }) => onPass(host, session, body),
  took: (host) => onTookOver(host),
  "disk-dead": (host) => onPeerDiskDead(host),
  reserve: (host, _, { session }) => onReserve(host, session),
  reserved: (host, { shortage }, { session }) => onReserved(host, session, shortage),
  leave: (_, __, { session }) => {
    session.isLeaving = true;
  },
  bye: (host, { reason }, { session, path, from }) => {
    // The peer leaves a slow replication link by sending `bye` on the faster one (rule P33).
    if (path.config.id !== session.path) host.handshake.prefer(path.config.id);
    onBye(host, session, reason, from);
  },
};

function readForPeer(
  host: HostState,
  session: OpenSession,
  { volume, lba, count = 1 }: BodyOf<"fetch">,
): void {
  const token = expectRead(host, { kind: "fetch", session: session.id, volume });
  const lbas = Array.from({ length: Math.min(count, FETCH_MAX) }, (_, index) => lba + index);
  emit(host, { kind: "read-blocks", token, volume, lbas });
}
