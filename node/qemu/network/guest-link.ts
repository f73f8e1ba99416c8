/** The link between a host and its VM. It passes frames, and time, only while the guest runs. */
import { TICK_MS } from "./retransmission.ts";
import { frameOf, receiveFrame } from "./station.ts";
import { Tcp, type TcpOptions, type TcpState } from "./tcp.ts";

interface Options extends Omit<TcpOptions, "transmit"> {
  readonly send: (frames: readonly Buffer[]) => void;
  /** Called once for each of the first few outside targets that the guest calls. */
  readonly onRefused: (target: string) => void;
}

const TARGETS_MAX = 10;

export class GuestLink {
  readonly tcp: Tcp;
  readonly #send: Options["send"];
  readonly #onRefused: Options["onRefused"];
  readonly #refused = new Set<string>();
  readonly #frames: Buffer[] = [];
  /** Up to when TCP has counted the guest's time. Null while the guest is stopped. */
  #countedTo: number | null = null;

  constructor({ send, onRefused, ...options }: Options, saved?: TcpState) {
    const transmit: TcpOptions["transmit"] = (segment) => this.#frames.push(frameOf(segment));
    this.#send = send;
    this.#onRefused = onRefused;
    this.tcp = new Tcp({ ...options, transmit }, saved);
  }

  resume(): void {
    this.#countedTo = performance.now();
    this.transmit();
  }

  pause(): void {
    this.#countTime();
    this.#countedTo = null;
  }

  receive(frames: readonly Buffer[]): void {
    this.#countTime();
    for (const frame of frames) {
      const segment = receiveFrame(
        frame,
        (reply) => this.#frames.push(reply),
        (target) => this.#noteRefusal(target),
      );
      if (segment !== null) this.tcp.receive(segment);
    }
  }

  /** Sends whatever is due. Call it at least once in `TICK_MS`. */
  transmit(): void {
    if (this.#countedTo === null) return;
    this.#countTime();
    this.tcp.transmit();
    this.#send(this.#frames.splice(0));
  }

  #noteRefusal(target: string): void {
    if (this.#refused.has(target) || this.#refused.size === TARGETS_MAX) return;
    this.#refused.add(target);
    this.#onRefused(target);
  }

  #countTime(): void {
    if (this.#countedTo === null) return;
    const now = performance.now();
    // A longer gap is a stall of the host, which has not read the guest's replies meanwhile.
    this.tcp.tick(Math.min(TICK_MS, now - this.#countedTo));
    this.#countedTo = now;
  }
}
