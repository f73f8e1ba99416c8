/**
 * One end of the trunk: the link between the switches of two sites, each of which forwards its
 * site's clients to the active host. `openTrunk` dials or listens, and passes frames to the
 * switch's state machine. Only the newest connection is used.
 */
import type { TrunkFrame } from "../../core/switch/frames.ts";
import type { TrunkFile } from "../../ports/process-file.ts";
import { FRAME_BYTES_MAX } from "../../wire/envelope.ts";
import { refuse } from "../../wire/parsed.ts";
import { encodeTrunk, parseTrunk } from "../../wire/trunk.ts";
import { startDialler } from "../shared/net/dialler.ts";
import { listenWithHandshake, type Self } from "../shared/net/handshake-server.ts";
import type { Link, LinkHandlers } from "../shared/net/link.ts";
import type { Reporter } from "../shared/process/reporter.ts";
import type { SwitchInput } from "./client-events.ts";

/** The same as between hosts on a LAN. */
const REDIAL_MS = 20;

export interface TrunkOptions {
  readonly file: TrunkFile;
  readonly self: Self;
  readonly reporter: Reporter;
  readonly dispatch: (input: SwitchInput) => void;
}

export interface TrunkEnd {
  /** Dropped when that connection is gone. */
  send(conn: number, frame: TrunkFrame): void;
}

/** @throws EndProcess addressTaken when the address cannot be bound */
export async function openTrunk(options: TrunkOptions): Promise<TrunkEnd> {
  const { file, self, reporter, dispatch } = options;
  const { peer, listen, dial } = file;
  let current: { readonly conn: number; readonly link: Link } | null = null;
  let lastConn = 0;

  function attach(openLink: (handlers: LinkHandlers) => Link): void {
    lastConn += 1;
    const conn = lastConn;
    const older = current;
    const link = openLink({
      message(data) {
        const parsed = parseTrunk(data);
        if (parsed.ok) return dispatch({ kind: "trunk-frame", conn, frame: parsed.value });
        reporter.mark(`bad frame of switch ${peer}: ${parsed.why}`);
        return link.close();
      },
      closed() {
        if (current?.conn === conn) current = null;
        dispatch({ kind: "trunk-down", conn });
      },
    });
    current = { conn, link };
    older?.link.close();
    dispatch({ kind: "trunk-up", conn });
  }

  if (listen !== null) {
    await listenWithHandshake({
      endpoint: listen,
      self,
      kind: "binary",
      frameBytesMax: FRAME_BYTES_MAX,
      admit: ({ role, name }) =>
        role === "switch" && name === peer ? { ok: true, value: null } : refuse("not the trunk's"),
      connected: (_hello, openLink) => attach(openLink),
      refused: (why) => reporter.mark(`refused: ${why}`),
    });
  }
  if (dial !== null) {
    startDialler({
      endpoint: dial,
      self,
      peer: { role: "switch", name: peer, path: null },
      frameBytesMax: FRAME_BYTES_MAX,
      redialMs: REDIAL_MS,
      connected: attach,
      wrongPeer: (why) => reporter.mark(`answer on the trunk: ${why}`),
    });
  }
  return {
    send(conn, frame) {
      if (current?.conn !== conn) return;
      for (const bytes of encodeTrunk(frame)) current.link.send(bytes);
    },
  };
}
