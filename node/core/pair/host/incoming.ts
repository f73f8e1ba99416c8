/** Validates frames from the peer and dispatches them. */

import type { RandomId } from "../../identity.ts";
import { mark } from "../../vm/host.ts";
import { takeBack, takeDiscard, takeMapped, takeMaps } from "../authority/split-brain.ts";
import { takeArmed, takeCede, takeCeded } from "../authority/steps.ts";
import type { PathId, PeerBody, PeerFrame } from "../contract/frames.ts";
import { takeFetched } from "../guest/boot.ts";
import { takeBye, takeHandover } from "../guest/handover.ts";
import { acceptFrame, takeHello } from "../handshake/hello.ts";
import { peerDiskDead } from "../health/failed-disk.ts";
import { repairScrubbed } from "../health/scrub.ts";
import { takeLogged } from "../lockstep/active.ts";
import { takeRedirected } from "../lockstep/end-redirect.ts";
import { takeLeft, takeNext } from "../lockstep/join.ts";
import { takeKeep, takeMismatch, takeTrapped } from "../lockstep/mismatch.ts";
import { beginOwn, takeJoin, takeLeave, takeLog, takePart } from "../lockstep/standby.ts";
import { takePass, takeTook } from "../lockstep/takeover.ts";
import { takeMirrored, takeWrote } from "../mirror/mirror.ts";
import { takePair, takePaired } from "../resync/pairing.ts";
import { takeCopied, takeReady, takeSums } from "../resync/source.ts";
import { takeCopy, takeMerged, takeSumsNext } from "../resync/target.ts";
import { repairTorn } from "../resync/torn.ts";
import { takeBeat, takeBeatOk } from "../session/heartbeats.ts";
import { pathOf } from "../session/paths.ts";
import { expectRead } from "../state/commits.ts";
import { emit } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession, PathState } from "../state/session.ts";
import { forgetClean } from "../storage/complete.ts";
import { takeReserve, takeReserved } from "./protect.ts";

export function takePeerFrame(host: HostState, id: PathId, conn: number, frame: PeerFrame): void {
  const path = pathOf(host, id);
  if (path?.conn !== conn || frame.vm !== host.config.vm) {
    mark(host, "frame-of-a-dead-connection");
    return;
  }
  if (frame.body.kind === "hello") {
    takeHello(host, path, frame.body);
    return;
  }
  const session = acceptFrame(host, path, frame);
  if (session === null) return;
  // Each handler accepts the body of its own kind.
  const taker = TAKERS[frame.body.kind] as (host: HostState, body: PeerBody, by: Arrived) => void;
  taker(host, frame.body, { session, path, from: frame.from });
}

interface Arrived {
  readonly session: OpenSession;
  readonly path: PathState;
  /** The sender's generation when it sent. */
  readonly from: RandomId | null;
}

type BodyOf<Kind extends PeerBody["kind"]> = Extract<PeerBody, { readonly kind: Kind }>;
type Takers = {
  readonly [Kind in Exclude<PeerBody["kind"], "hello">]: (
    host: HostState,
    body: BodyOf<Kind>,
    arrived: Arrived,
  ) => void;
};

const TAKERS: Takers = {
  opened: () => undefined,
  beat: (host, body, { session, path }) => takeBeat(host, session, path, body),
  "beat-ok": (host, body, { session, path }) => takeBeatOk(host, session, path, body),
  write: (host, body) => takeMirrored(host, body),
  wrote: (host, body) => takeWrote(host, body),
  "clean-to": (host, { number }) => forgetClean(host, number),
  cede: (host, body, { session, from }) => takeCede(host, session, body, from),
  ceded: (host, body, { session, from }) => takeCeded(host, session, body, from),
  pair: (host, body, { session, from }) => takePair(host, session, body, from),
  paired: (host, body, { session, from }) => takePaired(host, session, body, from),
  armed: (host, body, { session, from }) => takeArmed(host, session, body, from),
  ready: (host, body, { session }) => takeReady(host, session, body),
  merged: (host, body, { session }) => takeMerged(host, session, body),
  sums: (host, body, { session }) => takeSums(host, session, body),
  "sums-next": (host) => takeSumsNext(host),
  copy: (host, body, { session }) => takeCopy(host, session, body),
  copied: (host, body, { session }) => takeCopied(host, session, body),
  discard: (host, _, { session }) => takeDiscard(host, session),
  maps: (host, body, { session }) => takeMaps(host, session, body),
  mapped: (host, body, { session }) => takeMapped(host, session, body),
  fetch: (host, body, { session }) => fetchFor(host, session, body),
  fetched: (host, { volume, lba, block }) => {
    repairTorn(host, volume, lba, block);
    takeFetched(host, volume, lba, block);
    repairScrubbed(host, volume, block);
  },
  handover: (host, { vmBoot }, { session }) => takeHandover(host, session, vmBoot),
  join: (host, body, { session }) => takeJoin(host, session, body),
  "machine-part": (host, body, { session }) => takePart(host, session, body),
  "machine-next": (host) => takeNext(host),
  log: (host, body, { session }) => takeLog(host, session, body),
  logged: (host, body) => takeLogged(host, body),
  trapped: (host, body) => takeTrapped(host, body),
  mismatch: (host, body) => takeMismatch(host, body),
  // `keep` ends either a split brain or a mismatch.
  keep: (host) => (host.pageNext.right === "sole" ? takeBack(host) : takeKeep(host)),
  lockstep: (host, _, { session }) => {
    beginOwn(host);
    takeRedirected(host, session);
  },
  "leave-lockstep": (host, body, { session }) => takeLeave(host, session, body),
  "left-lockstep": (host, body, { session }) => takeLeft(host, session, body),
  pass: (host, body, { session }) => takePass(host, session, body),
  took: (host) => takeTook(host),
  "disk-dead": (host) => peerDiskDead(host),
  reserve: (host, _, { session }) => takeReserve(host, session),
  reserved: (host, { shortage }, { session }) => takeReserved(host, session, shortage),
  leave: (_, __, { session }) => {
    session.isLeaving = true;
  },
  bye: (host, { reason }, { session, path, from }) => {
    // The peer leaves a slow A-link by saying so on the faster one (P33).
    if (path.config.id !== session.path) host.handshake.prefer(path.config.id);
    takeBye(host, session, reason, from);
  },
};

function fetchFor(
  host: HostState,
  session: OpenSession,
  { volume, lba }: PeerBody & { kind: "fetch" },
): void {
  const token = expectRead(host, { kind: "fetch", session: session.id, volume });
  emit(host, { kind: "read-blocks", token, volume, lbas: [lba] });
}
