/**
 * A host's connections to its peer, quorum services and switches. Each has a number that is unique
 * in this process. Frames are parsed here, and an invalid one closes its connection.
 *
 * Every VM has its own connection on each peer path, so that its resync or a path that it closes
 * affects no other VM. The VMs share the connections to quorum services and switches.
 */

import type { PeerFrame } from "../core/pair/contract/frames.ts";
import type { QuorumAnswer, QuorumFrame, QuorumRequest } from "../core/quorum/messages.ts";
import type { FromSwitch, ToSwitch } from "../core/switch/frames.ts";
import type { Endpoint, HostFile } from "../ports/process-file.ts";
import { FRAME_BYTES_MAX, PEER_FRAME_BYTES_MAX } from "../wire/envelope.ts";
import type { Hello } from "../wire/hello.ts";
import { OTHER_VERSION, PROTOCOL_VERSION } from "../wire/hello.ts";
import { type Parsed, refuse } from "../wire/parsed.ts";
import { encodePeerFrame, parsePeerFrame } from "../wire/peer.ts";
import { encodeQuorumRequest, parseQuorumAnswer } from "../wire/quorum.ts";
import { FROM_SWITCH, TO_SWITCH } from "../wire/series.ts";
import { createDialQueue, type DialQueue } from "./dial-queue.ts";
import { startDialler } from "./dialler.ts";
import { type HandshakeServer, listenWithHandshake, type Self } from "./handshake-server.ts";
import { createLanSender, type LanSender } from "./lan-sender.ts";
import type { Link, LinkHandlers } from "./link.ts";
import type { Reporter } from "./reporter.ts";

/** The target of a connection: a peer path, a quorum service or a switch. */
export type Place =
  /** `vm` is absent if the host has only one. */
  | { readonly kind: "path"; readonly peer: string; readonly id: string; readonly vm?: string }
  | { readonly kind: "service"; readonly id: string }
  | { readonly kind: "switch"; readonly id: string };

type PathPlace = Extract<Place, { readonly kind: "path" }>;

export type ArrivedFrame =
  | { readonly kind: "path"; readonly frame: PeerFrame }
  | { readonly kind: "service"; readonly frame: QuorumFrame<QuorumAnswer> }
  | { readonly kind: "switch"; readonly frame: FromSwitch };

export interface LinkEvents {
  up(place: Place, conn: number): void;
  down(place: Place, conn: number): void;
  refused(place: Place): void;
  frame(place: Place, conn: number, arrived: ArrivedFrame): void;
}

export interface HostLinks {
  /** @throws EndProcess addressTaken when a path's address cannot be bound */
  listen(): Promise<void>;
  dial(): void;
  /** Dropped unless `conn` is this place's connection. */
  sendPeer(place: Place, conn: number, frame: PeerFrame): void;
  sendService(place: Place, conn: number, frame: QuorumFrame<QuorumRequest>): void;
  sendSwitch(place: Place, conn: number, frame: ToSwitch): void;
  /** Sends buffered frames now instead of at the end of the event loop turn. */
  flush(): void;
  close(place: Place, conn: number): void;
  /** Stops reading from the switches, so that client data queues there. */
  pauseSwitches(): void;
  resumeSwitches(): void;
}

export interface HostLinksOptions {
  readonly file: HostFile;
  readonly self: Self;
  readonly reporter: Reporter;
  readonly events: LinkEvents;
}

export function createHostLinks(options: HostLinksOptions): HostLinks {
  const { file, self, reporter, events } = options;
  const connections = createConnections(reporter, events);
  return {
    async listen() {
      for (const endpoint of distinct(file.paths.map(({ listen }) => listen))) {
        await listenAt(endpoint, options, connections);
      }
    },
    dial() {
      for (const { place, ...target } of dialled(file)) {
        startDialler({
          ...target,
          self,
          frameBytesMax: place.kind === "path" ? PEER_FRAME_BYTES_MAX : FRAME_BYTES_MAX,
          redialMs: file.timing.redial,
          greeted: (createOn) => connections.attach(place, createOn),
          refused: () => events.refused(place),
          foreign: (why) => reportRefusal(reporter, `answer on ${keyOf(place)}`, why),
        });
      }
    },
    sendPeer: (place, conn, frame) => {
      connections.find(place, conn)?.link.send(encodePeerFrame(frame));
    },
    sendService: (place, conn, frame) => {
      connections.find(place, conn)?.link.send(encodeQuorumRequest(frame));
    },
    sendSwitch: (place, conn, frame) => connections.find(place, conn)?.lan?.send(frame),
    flush: () => connections.flush(),
    close: (place, conn) => connections.find(place, conn)?.link.close(),
    pauseSwitches: () => connections.setSwitches("paused"),
    resumeSwitches: () => connections.setSwitches("reading"),
  };
}

interface Connections {
  /** Replaces an older connection of the same place. */
  attach(place: Place, createOn: (handlers: LinkHandlers) => Link): void;
  /** Null unless `conn` is this place's connection. */
  find(place: Place, conn: number): Connection | null;
  flush(): void;
  setSwitches(state: "paused" | "reading"): void;
}

interface Connection {
  readonly place: Place;
  readonly conn: number;
  readonly link: Link;
  /** Null unless the place is a switch. */
  readonly lan: LanSender<ToSwitch> | null;
}

function createConnections(reporter: Reporter, events: LinkEvents): Connections {
  const connections = new Map<string, Connection>();
  const byNumber = new Map<number, Connection>();
  let lastConn = 0;
  let isPaused = false;

  function leave(place: Place, conn: number): void {
    if (!byNumber.delete(conn)) return;
    connections.delete(keyOf(place));
    events.down(place, conn);
  }

  function take(place: Place, conn: number, data: Uint8Array): void {
    const connection = byNumber.get(conn);
    if (connection === undefined) return;
    const arrived = parseArrived(place, data);
    if (arrived.ok) {
      for (const frame of arrived.value) events.frame(place, conn, frame);
      return;
    }
    reporter.mark(`bad frame on ${keyOf(place)}: ${arrived.why}`);
    connection.link.close();
  }

  return {
    attach(place, createOn) {
      lastConn += 1;
      const conn = lastConn;
      const link = createOn({
        message: (data) => take(place, conn, data),
        closed: () => leave(place, conn),
      });
      // A peer can detect a broken connection and redial before this host notices the break.
      const older = connections.get(keyOf(place));
      const lan = place.kind === "switch" ? createLanSender(link, TO_SWITCH) : null;
      const connection = { place, conn, link, lan };
      connections.set(keyOf(place), connection);
      byNumber.set(conn, connection);
      if (older !== undefined) {
        byNumber.delete(older.conn);
        older.link.close();
        events.down(place, older.conn);
      }
      if (isPaused && place.kind === "switch") link.pause();
      events.up(place, conn);
    },
    find(place, conn) {
      const connection = byNumber.get(conn);
      return connection?.place.id === place.id ? connection : null;
    },
    flush() {
      for (const { link, lan } of connections.values()) (lan ?? link).flush();
    },
    setSwitches(state) {
      isPaused = state === "paused";
      for (const { place, link } of connections.values()) {
        if (place.kind !== "switch") continue;
        if (isPaused) link.pause();
        else link.resume();
      }
    },
  };
}

function listenAt(
  endpoint: Endpoint,
  { file, self, reporter }: HostLinksOptions,
  connections: Connections,
): Promise<HandshakeServer> {
  const paths = file.paths.filter(({ listen }) => isSame(listen, endpoint));
  const places = paths.flatMap((path) => placesOf(path, file.vms));
  const placeOf = ({ name, path }: Hello): PathPlace | undefined =>
    places.find((place) => place.peer === name && pathName(place) === path);
  return listenWithHandshake({
    endpoint,
    self,
    kind: "binary",
    frameBytesMax: PEER_FRAME_BYTES_MAX,
    handshakes: places.length,
    admit: (hello) =>
      hello.role === "host" && placeOf(hello) !== undefined
        ? { ok: true, value: null }
        : refuse("no path of ours"),
    greeted(hello, createOn) {
      const place = placeOf(hello);
      if (place !== undefined) connections.attach(place, createOn);
    },
    refused: (why) => reportRefusal(reporter, "refused", why),
  });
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

function parseArrived(place: Place, data: Uint8Array): Parsed<readonly ArrivedFrame[]> {
  const { kind } = place;
  switch (kind) {
    case "path":
      return arrived(parsePeerFrame(data), (frame) => [{ kind, frame }]);
    case "service":
      return arrived(parseQuorumAnswer(data), (frame) => [{ kind, frame }]);
    case "switch":
      return arrived(FROM_SWITCH.parse(data), (frames) => frames.map((frame) => ({ kind, frame })));
    default:
      return kind satisfies never;
  }
}

function arrived<Frame>(
  parsed: Parsed<Frame>,
  wrap: (frame: Frame) => readonly ArrivedFrame[],
): Parsed<readonly ArrivedFrame[]> {
  return parsed.ok ? { ok: true, value: wrap(parsed.value) } : parsed;
}

interface Dialled {
  readonly place: Place;
  readonly endpoint: Endpoint;
  readonly from: string | null;
  readonly peer: Pick<Hello, "role" | "name" | "path">;
  readonly queue?: DialQueue | undefined;
}

function dialled({ paths, services, switches, vms, timing }: HostFile): readonly Dialled[] {
  return [
    ...paths.flatMap((path): readonly Dialled[] => {
      const { dial: endpoint, from } = path;
      if (endpoint === null) return [];
      const queue = vms.length === 1 ? undefined : createDialQueue(timing.redial);
      return placesOf(path, vms).map((place) => {
        const peer = { role: "host", name: path.peer, path: pathName(place) } as const;
        return { place, endpoint, from, peer, queue };
      });
    }),
    ...services.map(
      ({ id, dial }): Dialled => ({
        place: { kind: "service", id },
        endpoint: dial,
        from: null,
        peer: { role: "quorum", name: id, path: null },
      }),
    ),
    ...switches.map(
      ({ id, dial }): Dialled => ({
        place: { kind: "switch", id },
        endpoint: dial,
        from: null,
        peer: { role: "switch", name: id, path: null },
      }),
    ),
  ];
}

function isSame(left: Endpoint | null, right: Endpoint): boolean {
  return left !== null && left.address === right.address && left.port === right.port;
}

/** Paths of several peers may share one listener. */
function distinct(endpoints: readonly (Endpoint | null)[]): readonly Endpoint[] {
  const found = new Map<string, Endpoint>();
  for (const endpoint of endpoints) {
    if (endpoint !== null) found.set(`${endpoint.address} ${endpoint.port}`, endpoint);
  }
  return [...found.values()];
}
