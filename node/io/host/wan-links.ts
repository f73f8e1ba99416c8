/**
 * The WAN connections for asynchronous replication to a disaster recovery site. The two hosts of
 * the primary site dial, and the recovery host listens. `WanLinks` turns their frames into events
 * for the host's driver.
 */
import type { WanEffect, WanEvent } from "../../core/dr/contract/messages.ts";
import type { WanFile } from "../../ports/process-file.ts";
import { encodeDr, parseWanFrame } from "../../wire/dr.ts";
import { PEER_FRAME_BYTES_MAX } from "../../wire/envelope.ts";
import { refuse } from "../../wire/parsed.ts";
import { startDialler } from "../shared/net/dialler.ts";
import { listenWithHandshake, type Self } from "../shared/net/handshake-server.ts";
import type { Link, LinkHandlers } from "../shared/net/link.ts";
import type { Reporter } from "../shared/process/reporter.ts";

/** Replication over the WAN is asynchronous, so no failover waits for this redial. */
const REDIAL_MS = 100;
const PATH = "wan";

export class WanLinks {
  readonly #reporter: Reporter;
  readonly #dispatch: (event: WanEvent) => void;
  readonly #links = new Map<number, Link>();
  #lastConn = 0;

  constructor(reporter: Reporter, dispatch: (event: WanEvent) => void) {
    this.#reporter = reporter;
    this.#dispatch = dispatch;
  }

  /** @throws EndProcess addressTaken */
  async open({ site, endpoint, recoveryHost }: WanFile, self: Self): Promise<void> {
    const common = { endpoint, self, frameBytesMax: PEER_FRAME_BYTES_MAX };
    const mark = (why: string): void => this.#reporter.mark(`refused on the WAN: ${why}`);
    if (site === "recovery") {
      await listenWithHandshake({
        ...common,
        kind: "binary",
        admit: ({ role, path }) =>
          role === "host" && path === PATH ? { ok: true, value: null } : refuse("wrong role"),
        connected: (_, openLink) => this.#attach(openLink),
        refused: mark,
      });
      return;
    }
    startDialler({
      ...common,
      peer: { role: "host", name: recoveryHost, path: PATH },
      redialMs: REDIAL_MS,
      connected: (openLink) => this.#attach(openLink),
      wrongPeer: mark,
    });
  }

  send({ conn, frame }: WanEffect): void {
    if (frame === null) this.#links.get(conn)?.close();
    else this.#links.get(conn)?.send(encodeDr(frame));
  }

  #attach(openLink: (handlers: LinkHandlers) => Link): void {
    this.#lastConn += 1;
    const conn = this.#lastConn;
    const link = openLink({
      message: (data) => {
        const parsed = parseWanFrame(data);
        if (parsed.ok) this.#dispatch({ kind: "wan", conn, what: "frame", frame: parsed.value });
        else {
          this.#reporter.mark(`bad frame on the WAN: ${parsed.why}`);
          link.close();
        }
      },
      closed: () => {
        this.#links.delete(conn);
        this.#dispatch({ kind: "wan", conn, what: "down" });
      },
    });
    this.#links.set(conn, link);
    this.#dispatch({ kind: "wan", conn, what: "up" });
  }
}
