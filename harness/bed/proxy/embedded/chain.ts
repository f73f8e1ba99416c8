/**
 * One direction of a connection in the embedded proxy, Faultline's stand-in for Toxiproxy. Data
 * flows from one socket through a chain of toxics (Toxiproxy's term for faults such as latency) to
 * the other socket. Toxics can be added, changed and removed while data flows.
 */
import type { Socket } from "node:net";
import { type Chunk, createStage, passing, type Sink, type Stage } from "./stages.ts";
import type { Toxic } from "./toxic.ts";

/**
 * Buffer limit in bytes. Above it reading pauses, so data backs up in the kernel and then at the
 * sender. The limit for a chain with a delay matches Toxiproxy's.
 */
const HELD_MAX = { plain: 64 * 1_024, delayed: 32 * 1_024 * 1_024 };

/** Passes each read, and then the end of the stream as 0 bytes, to `release`, in order. */
export type Gate = (bytes: number, release: (at: number) => void) => void;

/** A toxic's position in the chain. The first position has no toxic and passes everything. */
class Place implements Sink {
  readonly toxic: Toxic | null;
  next: Sink;
  /** The end of the stream has reached this position. */
  isEnded = false;
  stage: Stage;

  constructor(toxic: Toxic | null, next: Sink) {
    this.toxic = toxic;
    this.next = next;
    this.stage = this.#begin();
  }

  take(chunk: Chunk): void {
    this.stage.take(chunk);
  }

  finish(): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.stage.finish();
  }

  /** Restarts with the toxic's current attributes and a new toxicity draw, as Toxiproxy does. */
  restart(): void {
    this.stage.flush();
    this.stage = this.#begin();
    if (this.isEnded) this.stage.finish();
  }

  #begin(): Stage {
    const { toxic } = this;
    const next: Sink = {
      take: (chunk) => this.next.take(chunk),
      finish: () => this.next.finish(),
    };
    const isActive = toxic !== null && Math.random() < toxic.toxicity;
    return isActive ? createStage(toxic.type, toxic.attributes, next) : passing(next);
  }
}

export class Chain {
  readonly #source: Socket;
  readonly #target: Socket;
  readonly #first: Place;
  readonly #writer: Sink;
  readonly #places: Place[];
  /** Bytes that wait at the gate. */
  #gated = 0;

  /**
   * @param close closes the target once its writes have drained. It closes both directions, since
   * half-open connections are not kept.
   */
  constructor(source: Socket, target: Socket, close: (socket: Socket) => void, gate: Gate) {
    this.#source = source;
    this.#target = target;
    this.#writer = {
      take: ({ data }) => {
        if (!target.writable) return;
        target.write(data);
        // Small chunks never fill the socket, so no `drain` event would follow.
        this.#balance();
      },
      finish() {
        if (target.writable) close(target);
      },
    };
    this.#first = new Place(null, this.#writer);
    this.#places = [this.#first];
    source.on("data", (data: Buffer) => {
      this.#gated += data.length;
      gate(data.length, (at) => {
        this.#gated -= data.length;
        this.#first.take({ data, at });
      });
      this.#balance();
    });
    const finish = (): void => gate(0, () => this.#first.finish());
    source.once("end", finish).once("close", finish);
    target.on("drain", () => this.#balance());
  }

  /** The toxic applies to data that arrives from now on. */
  add(toxic: Toxic): void {
    const last = this.#places.at(-1) ?? this.#first;
    const place = new Place(toxic, this.#writer);
    this.#places.push(place);
    last.next = place;
    last.restart();
    this.#balance();
  }

  /** Applies the toxic's changed attributes. */
  update(toxic: Toxic): void {
    this.#places.find((place) => place.toxic === toxic)?.restart();
    this.#balance();
  }

  remove(toxic: Toxic): void {
    const at = this.#places.findIndex((place) => place.toxic === toxic);
    const place = this.#places[at];
    const before = this.#places[at - 1];
    if (place === undefined || before === undefined) return;
    place.stage.flush();
    this.#places.splice(at, 1);
    before.next = place.next;
    // A stream cannot continue after dropped bytes, so removing a `timeout` closes it.
    if (toxic.type === "timeout" || place.isEnded) place.next.finish();
    else before.restart();
    this.#balance();
  }

  #balance(): void {
    const isDelayed = this.#places.some(({ toxic }) => toxic?.type === "latency");
    const inStages = this.#places.reduce((sum, { stage }) => sum + stage.held, this.#gated);
    const isFull =
      inStages + this.#target.writableLength > HELD_MAX[isDelayed ? "delayed" : "plain"];
    if (isFull) this.#source.pause();
    else if (this.#source.isPaused()) this.#source.resume();
  }
}
