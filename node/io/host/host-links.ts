/**
 * A host's connections to its peer, quorum services and switches. Each has a number that is unique
 * in this process. Frames are parsed here, and an invalid one closes its connection.
 *
 * Every VM has its own connection on each peer path, so that its resync or a path that it closes
 * affects no other VM. The VMs share the connections to quorum services and switches.
 *
 * The peer is the other host of the pair, and a path is one of the redundant network links to it. A
 * switch is the process that forwards clients to the active host.
 */

import { isDeepStrictEqual } from "node:util";
import type { HostEvent } from "../../core/pair/contract/contract.ts";
import type { PeerFrame } from "../../core/pair/contract/frames.ts";
import type { QuorumFrame, QuorumRequest } from "../../core/quorum/messages.ts";
import type { ToSwitch } from "../../core/switch/frames.ts";
import type { HostFile } from "../../ports/process-file.ts";
import { FRAME_BYTES_MAX, PEER_FRAME_BYTES_MAX } from "../../wire/envelope.ts";
import { type Hello, OTHER_VERSION, PROTOCOL_VERSION } from "../../wire/hello.ts";
import { mapParsed, type Parsed, refuse } from "../../wire/parsed.ts";
import { encodePeerFrame, parsePeerFrame } from "../../wire/peer.ts";
import { encodeQuorumRequest, parseQuorumAnswer } from "../../wire/quorum.ts";
import { FROM_SWITCH, TO_SWITCH } from "../../wire/series.ts";
import type { RoleOptions } from "../shared/control/running-process.ts";
import { createDialQueue } from "../shared/net/dial-queue.ts";
import { type Dialler, type DiallerOptions, startDialler } from "../shared/net/dialler.ts";
import { listenersOf, listenWithHandshake } from "../shared/net/handshake-server.ts";
import { createLanSender, type LanSender } from "../shared/net/lan-sender.ts";
import type { Link, LinkHandlers } from "../shared/net/link.ts";
import type { Unstamped } from "../shared/process/clock.ts";
import type { Reporter } from "../shared/process/reporter.ts";

/** The target of a connection: a peer path, a quorum service or a switch. */
export type Place =
  /** `vm` is absent if the host has only one. */
  | { readonly kind: "path"; readonly peer: string; readonly id: string; readonly vm?: string }
  | { readonly kind: "service"; readonly id: string }
  | { readonly kind: "switch"; readonly id: string };

type PathPlace = Extract<Place, { readonly kind: "path" }>;

export type HostInput = Unstamped<HostEvent>;
type FrameInput = Extract<HostInput, { readonly kind: `${"peer" | "service" | "switch"}-frame` }>;

export interface LinkEvents {
  /** A connection came up, went down or was refused. */
  changed(place: Place, input: HostInput): void;
  frame(input: FrameInput): void;
}

type Target = Pick<DiallerOptions, "endpoint" | "from" | "peer" | "queue">;

interface Connection {
  readonly place: Place;
  readonly conn: number;
  readonly link: Link;
  /** Null unless the place is a switch. */
  readonly lan: LanSender<ToSwitch> | null;
}

export class HostLinks {
  readonly #options: RoleOptions<HostFile>;
  readonly #events: LinkEvents;
  readonly #byPlace = new Map<string, Connection>();
  readonly #byNumber = new Map<number, Connection>();
  readonly #held: FrameInput[] = [];
  #lastConn = 0;
  #isPaused = false;

  constructor(options: RoleOptions<HostFile>, events: LinkEvents) {
    this.#options = options;
    this.#events = events;
  }

  /** @throws EndProcess addressTaken when a path's address cannot be bound */
  async listen(): Promise<void> {
    const { file, self, reporter } = this.#options;
    for (const endpoint of listenersOf(file.paths)) {
      const paths = file.paths.filter(({ listen }) => isDeepStrictEqual(listen, endpoint));
      const places = paths.flatMap((path) => placesOf(path, file.vms));
      const placeOf = ({ name, path }: Hello): PathPlace | undefined =>
        places.find((place) => place.peer === name && pathName(place) === path);
      await listenWithHandshake({
        endpoint,
        self,
        kind: "binary",
        frameBytesMax: PEER_FRAME_BYTES_MAX,
        handshakes: places.length,
        admit: (hello) =>
          hello.role === "host" && placeOf(hello) !== undefined
            ? { ok: true, value: null }
            : refuse("no path of ours"),
        connected: (hello, openLink) => {
          const place = placeOf(hello);
          if (place !== undefined) this.#attach(place, openLink);
        },
        refused: (why) => reportRefusal(reporter, "refused", why),
      });
    }
  }

  dial(): void {
    const { file, self, reporter } = this.#options;
    const dial = (place: Place, target: Target): Dialler =>
      startDialler({
        ...target,
        self,
        frameBytesMax: place.kind === "path" ? PEER_FRAME_BYTES_MAX : FRAME_BYTES_MAX,
        redialMs: file.timing.redial,
        connected: (openLink) => this.#attach(place, openLink),
        refused: () => {
          if (place.kind !== "path") return;
          this.#events.changed(place, { kind: "path-refused", path: place.id });
        },
        wrongPeer: (why) => reportRefusal(reporter, `answer on ${keyOf(place)}`, why),
      });
    for (const path of file.paths) {
      if (path.dial === null) continue;
      const queue = file.vms.length === 1 ? undefined : createDialQueue(file.timing.redial);
      for (const place of placesOf(path, file.vms)) {
        const peer = { role: "host", name: path.peer, path: pathName(place) } as const;
        dial(place, { endpoint: path.dial, from: path.from, peer, queue });
      }
    }
    for (const { id, dial: endpoint } of file.services)
      dial({ kind: "service", id }, { endpoint, peer: { role: "quorum", name: id, path: null } });
    for (const { id, dial: endpoint } of file.switches)
      dial({ kind: "switch", id }, { endpoint, peer: { role: "switch", name: id, path: null } });
  }

  /** Dropped unless `conn` is the connection of the place with this `id`. */
  sendPeer(id: string, conn: number, frame: PeerFrame): void {
    this.#find(id, conn)?.link.send(encodePeerFrame(frame));
  }

  sendService(id: string, conn: number, frame: QuorumFrame<QuorumRequest>): void {
    this.#find(id, conn)?.link.send(encodeQuorumRequest(frame));
  }

  sendSwitch(id: string, conn: number, frame: ToSwitch): void {
    this.#find(id, conn)?.lan?.send(frame);
  }

  close(id: string, conn: number): void {
    this.#find(id, conn)?.link.close();
  }

  /** Sends buffered frames now instead of at the end of the event loop turn. */
  flush(): void {
    for (const { link, lan } of this.#byPlace.values()) (lan ?? link).flush();
  }

  /**
   * While paused, the switches' frames wait here, within the window of each client. Probes and the
   * peer's bridged frames still pass, or the pause would look like a lost client network.
   */
  setSwitches(state: "paused" | "reading"): void {
    this.#isPaused = state === "paused";
    if (this.#isPaused) return;
    for (const input of this.#held.splice(0)) this.#events.frame(input);
  }

  #deliver(input: FrameInput): void {
    if (this.#isPaused && isClientTraffic(input)) this.#held.push(input);
    else this.#events.frame(input);
  }

  #find(id: string, conn: number): Connection | null {
    const connection = this.#byNumber.get(conn);
    return connection?.place.id === id ? connection : null;
  }

  /** Replaces an older connection of the same place. */
  #attach(place: Place, openLink: (handlers: LinkHandlers) => Link): void {
    this.#lastConn += 1;
    const conn = this.#lastConn;
    const link = openLink({
      message: (data) => this.#take(conn, data),
      closed: () => {
        if (!this.#byNumber.delete(conn)) return;
        this.#byPlace.delete(keyOf(place));
        this.#events.changed(place, changeOf(place, "down", conn));
      },
    });
    // A peer can detect a broken connection and redial before this host notices the break.
    const older = this.#byPlace.get(keyOf(place));
    const lan = place.kind === "switch" ? createLanSender(link, TO_SWITCH) : null;
    const connection = { place, conn, link, lan };
    this.#byPlace.set(keyOf(place), connection);
    this.#byNumber.set(conn, connection);
    if (older !== undefined) {
      this.#byNumber.delete(older.conn);
      older.link.close();
      this.#events.changed(place, changeOf(place, "down", older.conn));
    }
    this.#events.changed(place, changeOf(place, "up", conn));
  }

  #take(conn: number, data: Uint8Array): void {
    const connection = this.#byNumber.get(conn);
    if (connection === undefined) return;
    const inputs = parseInputs(connection, data);
    if (inputs.ok) {
      for (const input of inputs.value) this.#deliver(input);
      return;
    }
    this.#options.reporter.mark(`bad frame on ${keyOf(connection.place)}: ${inputs.why}`);
    connection.link.close();
  }
}

function isClientTraffic({ kind, frame }: FrameInput): boolean {
  return kind === "switch-frame" && frame.kind !== "beat" && frame.kind !== "bridged";
}

/** Counts a refused handshake. The first one with an incompatible release raises an alert. */
function reportRefusal(reporter: Reporter, where: string, why: string): void {
  const mark = `${where}: ${why}`;
  if (why === OTHER_VERSION && reporter.marks()[mark] === undefined) {
    const detail = `a peer does not speak protocol ${PROTOCOL_VERSION}: run one release of Faultline on all hosts`;
    reporter.event("alert", { code: "other-release", detail });
  }
  reporter.mark(mark);
}

function placesOf(
  { id, peer }: HostFile["paths"][number],
  vms: HostFile["vms"],
): readonly PathPlace[] {
  const place = { kind: "path", peer, id } as const;
  return vms.length === 1 ? [place] : vms.map(({ vm }) => ({ ...place, vm }));
}

/** The path's name in the handshake. */
function pathName({ id, vm }: PathPlace): string {
  return vm === undefined ? id : `${id}.${vm}`;
}

function keyOf(place: Place): string {
  return place.kind === "path"
    ? `path ${place.peer} ${pathName(place)}`
    : `${place.kind} ${place.id}`;
}

function changeOf({ kind, id }: Place, change: "up" | "down", conn: number): HostInput {
  if (kind === "path") return { kind: `path-${change}`, path: id, conn };
  if (kind === "service") return { kind: `service-${change}`, service: id, conn };
  return { kind: `switch-${change}`, switch: id, conn };
}

function parseInputs({ place, conn }: Connection, data: Uint8Array): Parsed<readonly FrameInput[]> {
  const { kind, id } = place;
  if (kind === "path")
    return mapParsed(parsePeerFrame(data), (frame) => [
      { kind: "peer-frame", path: id, conn, frame },
    ]);
  if (kind === "service")
    return mapParsed(parseQuorumAnswer(data), (frame) => [
      { kind: "service-frame", service: id, conn, frame },
    ]);
  return mapParsed(FROM_SWITCH.parse(data), (frames) =>
    frames.map((frame) => ({ kind: "switch-frame", switch: id, conn, frame })),
  );
}
