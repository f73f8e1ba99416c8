/**
 * The connections of a process in a pool: a group of hosts that restart VMs from shared storage.
 * `PoolLinks` keeps one connection to each peer and to each switch (which forwards clients to a
 * VM's host), and turns their messages into events for pool-process.ts.
 */

import type { PoolEvent } from "../../core/pool/contract.ts";
import { poolTiming } from "../../core/pool/timing.ts";
import type { PoolFile, PoolLink } from "../../ports/process-file.ts";
import { PEER_FRAME_BYTES_MAX } from "../../wire/envelope.ts";
import { mapParsed, type Parsed, refuse } from "../../wire/parsed.ts";
import { parsePoolMessage } from "../../wire/pool.ts";
import { FROM_SWITCH } from "../../wire/series.ts";
import type { RoleOptions } from "../shared/control/running-process.ts";
import { startDialler } from "../shared/net/dialler.ts";
import { listenersOf, listenWithHandshake } from "../shared/net/handshake-server.ts";
import type { Link, LinkHandlers } from "../shared/net/link.ts";

interface Options extends RoleOptions<PoolFile> {
  readonly dispatch: (event: PoolEvent) => void;
}

type End = Pick<PoolLink, "channel" | "peer">;

const isSwitch = ({ channel }: End): boolean => channel === "lan";

export class PoolLinks {
  readonly #options: Options;
  readonly #open = new Map<string, Link>();
  #connections = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  /** @throws EndProcess addressTaken */
  async listen(): Promise<void> {
    const { file, self, reporter } = this.#options;
    const incoming = file.links.filter(({ listen }) => listen !== null);
    for (const endpoint of listenersOf(incoming)) {
      await listenWithHandshake({
        endpoint,
        self,
        kind: "binary",
        frameBytesMax: PEER_FRAME_BYTES_MAX,
        admit: ({ role, name, path }) =>
          role === "host" && incoming.some(({ peer, channel }) => peer === name && channel === path)
            ? { ok: true, value: null }
            : refuse("unknown peer"),
        connected: ({ name }, openLink) => {
          for (const end of incoming) if (end.peer === name) this.#attach(end, openLink);
        },
        refused: (why) => reporter.mark(`refused: ${why}`),
      });
    }
  }

  dial(): void {
    const { file, self, reporter } = this.#options;
    for (const end of file.links) {
      if (end.dial === null) continue;
      startDialler({
        endpoint: end.dial,
        self,
        peer: isSwitch(end)
          ? { role: "switch", name: end.peer, path: null }
          : { role: "host", name: end.peer, path: end.channel },
        frameBytesMax: PEER_FRAME_BYTES_MAX,
        redialMs: poolTiming(file.pool.timeout).heartbeat,
        connected: (openLink) => this.#attach(end, openLink),
        wrongPeer: (why) => reporter.mark(`answer from ${end.peer}: ${why}`),
      });
    }
  }

  /** The current connection to a peer or switch. */
  to(peer: string): Link | undefined {
    return this.#open.get(peer);
  }

  /** A new connection replaces the old one, whose remaining messages are dropped. */
  #attach(end: PoolLink, openLink: (handlers: LinkHandlers) => Link): void {
    const { dispatch, reporter } = this.#options;
    this.to(end.peer)?.close();
    this.#connections += 1;
    const link = openLink({
      message: (bytes) => {
        const events = parsePoolEvents(end, bytes);
        if (events.ok) {
          for (const event of events.value) dispatch(event);
          return;
        }
        reporter.mark(`bad frame from ${end.peer}: ${events.why}`);
        link.close();
      },
      closed: () => {
        if (this.to(end.peer) === link) this.#open.delete(end.peer);
      },
    });
    this.#open.set(end.peer, link);
    dispatch(
      isSwitch(end)
        ? { kind: "switch-up", switch: end.peer, conn: this.#connections }
        : { kind: "connected", peer: end.peer },
    );
  }
}

/** The events of one message. That of a switch can be a series of frames. */
export function parsePoolEvents(end: End, bytes: Uint8Array): Parsed<readonly PoolEvent[]> {
  const { peer } = end;
  return isSwitch(end)
    ? mapParsed(FROM_SWITCH.parse(bytes), (frames) =>
        frames.map((frame) => ({ kind: "switch-frame", switch: peer, frame })),
      )
    : mapParsed(parsePoolMessage(bytes), (message) => [{ kind: "message", peer, message }]);
}
