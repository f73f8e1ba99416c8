/**
 * A simulated network link between two processes. One end, the dialler, reconnects to the other,
 * the listener, until it is connected. Either end can die, and either direction can be cut. Order
 * holds only within one connection and direction.
 *
 * A cut is `refuse` (closes and refuses connections), `blackhole` (drops data) or `jam` (holds data
 * until `mend`). A `greeting` is the transport handshake.
 */
import type { Micros } from "../../record/types.ts";
import type { Carried, Transfer } from "../../rig/bed.ts";
import type { CutKind, Direction, LinkDelay } from "../../rig/rig.ts";
import type { SimClock } from "./clock.ts";
import { type Connection, into, outOf, type Side } from "./connection.ts";
import type { Draws } from "./draws.ts";
import { createLane, type Flow, type Item, type Lane, type Parcel } from "./lane.ts";
import { createSlowness, type Slowness, type Way } from "./slowness.ts";

/** The callbacks of one end. `conn` is unique within the run. */
export interface LinkEnd<In> {
  isAlive(): boolean;
  /** A paused process neither accepts nor dials. */
  isPaused?(): boolean;
  up(conn: number): void;
  down(conn: number): void;
  /** Dialler only: the connection was refused or closed before the handshake. */
  refused?(): void;
  frame(conn: number, frame: In): void;
}

export interface LinkOptions {
  readonly id: string;
  readonly dialler: string;
  readonly listener: string;
  /** The processes whose frames the ends pass on. */
  readonly relayed?: readonly string[];
  readonly clock: SimClock;
  readonly draws: Draws;
  /** Added to every frame's own delay. */
  readonly delayUs: Micros;
  /** Frames have no random delay of their own. */
  readonly isExact?: boolean;
  readonly redialUs: Micros;
  readonly nextConn: () => number;
}

/** A link, independent of its frame types. */
export type AnyLink = Omit<SimLink<never, never>, "attach" | "close" | `send${string}`>;

/** The range of a link's base delay, chosen once per run. */
const BASE_US = { min: 50, max: 400 } as const;
const JITTER_US = 120;
/** The share of frames with extra delay, as on a loaded machine. */
const SLOW = { perMille: 4, maxUs: 4_000 } as const;
const REFUSED_US = { min: 1_000, max: 3_000 } as const;
/** From a process's death to the close at its peer. */
const DEATH_US = { min: 300, max: 3_000 } as const;
const CLOSE_US = { min: 50, max: 1_000 } as const;
/** The handshake timeout. */
const GREETING_MAX_US = 1_000_000;

export class SimLink<Forward, Backward> {
  readonly id: string;
  readonly #options: LinkOptions;
  readonly #clock: SimClock;
  readonly #draws: Draws;
  readonly #baseUs: Micros;
  #dialler: LinkEnd<Backward> | null = null;
  #listener: LinkEnd<Forward> | null = null;
  #connections: Connection<Forward, Backward>[] = [];
  #cut: { readonly kind: CutKind; readonly direction: Direction } | null = null;
  /** The jam may hold frames that were relayed for a process that has died since. */
  #holdsDeadFrames = false;
  #stopped = 0;
  readonly #slow: Slowness;
  /** Actions that wait for a paused end to resume. */
  #deferred: { readonly side: Side; readonly act: () => void }[] = [];
  /** Incremented on each dial and each death of the dialler, to cancel older timers. */
  #turn = 0;

  constructor(options: LinkOptions) {
    this.id = options.id;
    this.#options = options;
    this.#clock = options.clock;
    this.#draws = options.draws;
    this.#slow = createSlowness(options.draws, options.delayUs);
    const ownUs = options.isExact === true ? 0 : options.draws.between(BASE_US.min, BASE_US.max);
    this.#baseUs = options.delayUs + ownUs;
  }

  /** Sets both ends. They are created after the link, because they send over it. */
  attach(dialler: LinkEnd<Backward>, listener: LinkEnd<Forward>): void {
    this.#dialler = dialler;
    this.#listener = listener;
  }

  /** Dropped when that connection is gone. */
  sendForward(conn: number, parcel: Parcel<Forward>): void {
    const found = this.#find(conn);
    if (found?.dialler === "up") found.forward.send({ kind: "frame", parcel });
  }

  sendBackward(conn: number, parcel: Parcel<Backward>): void {
    const found = this.#find(conn);
    if (found?.listener === "up") found.backward.send({ kind: "frame", parcel });
  }

  /** Closes the connection from this end, which then gets `down`. */
  close(side: Side, conn: number): void {
    const found = this.#find(conn);
    if (found === undefined || found[side] !== "up") return;
    outOf(found, side).send({ kind: "close" });
    this.#clock.after(0, () => this.#lose(found, side));
  }

  cut(kind: CutKind, direction: Direction): void {
    const isSame = this.#cut?.kind === kind && this.#cut.direction === direction;
    const isReplaced =
      (this.#cut?.kind === "blackhole" && kind !== "blackhole") ||
      (this.#holdsDeadFrames && !isSame);
    this.#cut = { kind, direction };
    if (isReplaced) this.#closeAll();
    if (kind === "refuse") {
      this.#stopped += this.#connections.length;
      this.#closeAll();
      return;
    }
    for (const connection of this.#connections) this.#applyCut(connection);
  }

  mend(): void {
    const kind = this.#cut?.kind;
    this.#cut = null;
    // Dropped bytes are never resent, so a connection that lost some cannot continue.
    if (kind === "blackhole" || this.#holdsDeadFrames) this.#closeAll();
    else for (const connection of this.#connections) this.#applyCut(connection);
  }

  stopped(): number {
    return this.#stopped;
  }

  /** Added to the link's own delay; its rate holds for each connection and direction. */
  delay(by: LinkDelay, direction: Direction): void {
    this.#slow.set(by, direction);
    if (!this.#slow.isLossy()) for (const { tcp } of this.#connections) tcp.flush();
  }

  undelay(): void {
    this.#slow.clear();
    for (const { forward, backward, tcp } of this.#connections) {
      forward.reschedule();
      backward.reschedule();
      tcp.flush();
    }
  }

  /** Items that waited for the added delay. */
  delayed(): number {
    return this.#slow.felt();
  }

  carried(): Carried {
    return this.#slow.carried();
  }

  charge(sender: string, transfer: Transfer, done: () => void): void {
    const way = this.#sideOf(sender) === "dialler" ? "forward" : "backward";
    this.#slow.charge(this.#clock, way, transfer, done);
  }

  /** Draws the time that a ping would take now. */
  roundTrip(): Micros {
    return this.#delay("forward") + this.#delay("backward");
  }

  /** Closes the connections of a process that has died, and drops what it has not sent. */
  died(process: string): void {
    const isRelayed = this.#options.relayed?.includes(process) === true;
    if (isRelayed && this.#cut?.kind === "jam") this.#holdsDeadFrames = true;
    const side = this.#sideOf(process);
    if (side === null) return;
    this.#deferred = this.#deferred.filter((one) => one.side !== side);
    for (const connection of [...this.#connections]) {
      if (connection[side] === "gone" && !outOf(connection, side).hasWaiting()) continue;
      connection[side] = "gone";
      into(connection, side).clear();
      outOf(connection, side).cutShort(this.#draws.between(DEATH_US.min, DEATH_US.max));
      this.#dropIfOver(connection);
    }
    if (side === "dialler") this.#turn += 1;
  }

  /** The process starts to accept and dial connections. */
  ready(process: string): void {
    if (this.#sideOf(process) === "dialler") this.#dialAfter(0);
  }

  /** The paused process resumes. */
  resumed(process: string): void {
    const side = this.#sideOf(process);
    const due = this.#deferred.filter((one) => one.side === side);
    this.#deferred = this.#deferred.filter((one) => one.side !== side);
    for (const { act } of due) act();
  }

  /** Runs the action now, or when that end resumes. */
  #whenRunning(side: Side, act: () => void): void {
    const end = side === "dialler" ? this.#dialler : this.#listener;
    if (end?.isPaused?.() === true) this.#deferred.push({ side, act });
    else act();
  }

  #sideOf(process: string): Side | null {
    if (process === this.#options.dialler) return "dialler";
    return process === this.#options.listener ? "listener" : null;
  }

  #find(conn: number): Connection<Forward, Backward> | undefined {
    return this.#connections.find(({ id }) => id === conn);
  }

  #delay(way: Way): Micros {
    if (this.#options.isExact === true) return this.#baseUs + this.#slow.added(way);
    const own = this.#baseUs + this.#draws.below(JITTER_US) + this.#slow.added(way);
    return this.#draws.chance(SLOW.perMille) ? own + this.#draws.below(SLOW.maxUs) : own;
  }

  #dialAfter(span: Micros): void {
    this.#turn += 1;
    const turn = this.#turn;
    const dial = (): void => {
      if (turn === this.#turn && this.#dialler?.isAlive() === true) this.#dial(turn);
    };
    this.#clock.after(span, () => this.#whenRunning("dialler", dial));
  }

  #dial(turn: number): void {
    if (this.#cut?.kind === "refuse" || this.#listener?.isAlive() !== true) {
      if (this.#cut !== null) this.#stopped += 1;
      this.#clock.after(this.#draws.between(REFUSED_US.min, REFUSED_US.max), () => {
        if (turn === this.#turn) this.#refuse();
      });
      return;
    }
    const connection = this.#open();
    connection.forward.send({ kind: "greeting" });
    this.#clock.after(GREETING_MAX_US, () => {
      if (connection.dialler !== "waiting") return;
      connection.forward.send({ kind: "close" });
      this.#lose(connection, "dialler");
    });
  }

  #open(): Connection<Forward, Backward> {
    const tcp = this.#slow.connection(this.#clock, this.#baseUs);
    const jitter = this.#slow.packetJitter(this.#baseUs);
    const lane = <Frame>(way: Way, arrive: (item: Item<Frame>) => void): Lane<Frame> =>
      createLane({
        clock: this.#clock,
        draws: this.#draws,
        delay: (item, sentAt) => this.#delay(way) + jitter(way, item, sentAt),
        sending: (item) => this.#slow.sending(way, item),
        loss: {
          isActive: () => this.#slow.isLossy(),
          transmit: (bytes, release) => tcp.send(way, bytes, release),
        },
        stopped: () => {
          this.#stopped += 1;
        },
        arrive,
      });
    const connection: Connection<Forward, Backward> = {
      id: this.#options.nextConn(),
      dialledAt: this.#clock.now(),
      forward: lane("forward", (item) => this.#arriveForward(connection, item)),
      backward: lane("backward", (item) => this.#arriveBackward(connection, item)),
      tcp,
      dialler: "waiting",
      listener: "waiting",
    };
    this.#connections.push(connection);
    this.#applyCut(connection);
    return connection;
  }

  #arriveForward(connection: Connection<Forward, Backward>, item: Item<Forward>): void {
    const listener = this.#listener;
    if (listener === null || connection.listener === "gone") return;
    if (item.kind === "close") this.#lose(connection, "listener");
    else if (item.kind === "greeting") {
      this.#whenRunning("listener", () => this.#accept(connection, listener));
    } else this.#take(connection, "listener", listener, item.parcel);
  }

  #accept(connection: Connection<Forward, Backward>, listener: LinkEnd<Forward>): void {
    // The dialler gave up while the listener was paused.
    if (connection.listener !== "waiting" || connection.dialler === "gone") return;
    if (!listener.isAlive()) {
      connection.listener = "gone";
      connection.backward.send({ kind: "close" });
      return;
    }
    // The dialler is back before its old connection's end was noticed.
    for (const old of [...this.#connections]) {
      if (old !== connection && old.listener === "up") this.#lose(old, "listener");
    }
    connection.listener = "up";
    connection.backward.send({ kind: "greeting" });
    listener.up(connection.id);
  }

  #arriveBackward(connection: Connection<Forward, Backward>, item: Item<Backward>): void {
    const dialler = this.#dialler;
    if (dialler === null || connection.dialler === "gone") return;
    if (item.kind === "close") this.#lose(connection, "dialler");
    else if (item.kind === "greeting") {
      connection.dialler = "up";
      dialler.up(connection.id);
    } else this.#take(connection, "dialler", dialler, item.parcel);
  }

  #take<Frame>(
    connection: Connection<Forward, Backward>,
    side: Side,
    end: LinkEnd<Frame>,
    parcel: Parcel<Frame>,
  ): void {
    const frame = parcel.open();
    if (frame !== null) end.frame(connection.id, frame);
    else this.close(side, connection.id);
  }

  /** Tells one end that the connection is over. A dialler then reconnects. */
  #lose(connection: Connection<Forward, Backward>, side: Side): void {
    const before = connection[side];
    if (before === "gone") return;
    connection[side] = "gone";
    into(connection, side).clear();
    this.#dropIfOver(connection);
    if (side === "listener") {
      if (before === "up" && this.#listener?.isAlive() === true) this.#listener.down(connection.id);
      return;
    }
    if (this.#dialler?.isAlive() !== true) return;
    if (before === "up") this.#dialler.down(connection.id);
    else this.#dialler.refused?.();
    // Redial at once after a long-lived connection breaks; otherwise wait for the redial interval.
    const isShort = this.#clock.now() - connection.dialledAt < this.#options.redialUs;
    this.#dialAfter(before === "up" && !isShort ? 0 : this.#options.redialUs);
  }

  #refuse(): void {
    this.#dialler?.refused?.();
    this.#dialAfter(this.#options.redialUs);
  }

  #closeAll(): void {
    this.#holdsDeadFrames = false;
    for (const connection of [...this.#connections]) {
      connection.forward.clear();
      connection.backward.clear();
      for (const side of ["dialler", "listener"] as const) {
        this.#clock.after(this.#draws.between(CLOSE_US.min, CLOSE_US.max), () =>
          this.#lose(connection, side),
        );
      }
    }
  }

  #applyCut(connection: Connection<Forward, Backward>): void {
    connection.forward.setFlow(this.#flowOf("forward"));
    connection.backward.setFlow(this.#flowOf("backward"));
  }

  #flowOf(direction: "forward" | "backward"): Flow {
    const cut = this.#cut;
    if (cut === null || cut.kind === "refuse") return "pass";
    if (cut.direction !== "both" && cut.direction !== direction) return "pass";
    return cut.kind === "jam" ? "hold" : "drop";
  }

  #dropIfOver(connection: Connection<Forward, Backward>): void {
    if (connection.dialler !== "gone" || connection.listener === "up") return;
    if (connection.listener === "waiting") connection.forward.clear();
    this.#connections = this.#connections.filter((other) => other !== connection);
  }
}
