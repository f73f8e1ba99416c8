/**
 * Models jitter on one TCP connection for the simulator and the embedded proxy, which carry
 * messages instead of packets. Each packet draws its own delay, and none overtakes another. A
 * message therefore waits for its slowest segment, and for the acknowledgements sent before it.
 * Times are in milliseconds.
 */
import { SEGMENT_BYTES } from "../../record/tcp.ts";
import type { Way } from "./connection.ts";

export interface JitteryPath {
  /** One way, in this direction. */
  readonly delayMs: number;
  /** Each packet's delay varies uniformly by ± this. */
  readonly jitterMs: number;
  /** 0 for no limit. */
  readonly rateKBps: number;
}

interface Direction {
  /** When the latest packet arrives. */
  dueAt: number;
  /** Messages that leave at one instant share their segments. */
  burst: { readonly at: number; readonly bytes: number };
  /** Received, and not yet acknowledged. */
  unackedBytes: number;
  /** Acknowledgements that will leave in this direction, oldest first. */
  readonly acks: { readonly sentAt: number; readonly dueAt: number }[];
}

const OTHER = { forward: "backward", backward: "forward" } as const;

function idleDirection(): Direction {
  return { dueAt: -Infinity, burst: { at: -Infinity, bytes: 0 }, unackedBytes: 0, acks: [] };
}

export class PacketJitter {
  readonly #pathOf: (way: Way) => JitteryPath;
  readonly #random: () => number;
  readonly #directions = { forward: idleDirection(), backward: idleDirection() };

  /** @param random uniform from 0 up to 1 */
  constructor(pathOf: (way: Way) => JitteryPath, random: () => number) {
    this.#pathOf = pathOf;
    this.#random = random;
  }

  /**
   * How much later the message arrives than without jitter. Negative if it is earlier.
   * @param sentAt when its last byte leaves
   */
  offsetOf(way: Way, sentAt: number, bytes: number): number {
    const path = this.#pathOf(way);
    const back = this.#pathOf(OTHER[way]);
    if (path.jitterMs + back.jitterMs === 0) return 0;
    this.#sendAcks(sentAt);
    const own = this.#directions[way];
    const other = this.#directions[OTHER[way]];
    const earlierBytes = own.burst.at === sentAt ? own.burst.bytes : 0;
    const roomBytes = Math.ceil(earlierBytes / SEGMENT_BYTES) * SEGMENT_BYTES - earlierBytes;
    own.burst = { at: sentAt, bytes: earlierBytes + bytes };
    // Data carries the acknowledgement that was being delayed.
    other.unackedBytes = 0;
    for (let left = Math.max(1, bytes) - roomBytes; left > 0; left -= SEGMENT_BYTES) {
      const behindBytes = Math.max(0, left - SEGMENT_BYTES);
      const leftAt = sentAt - (path.rateKBps === 0 ? 0 : behindBytes / path.rateKBps);
      own.dueAt = Math.max(own.dueAt, leftAt + this.#drawDelay(path));
      own.unackedBytes += left - behindBytes;
      // Linux acknowledges at once when more than one segment is outstanding.
      if (own.unackedBytes <= SEGMENT_BYTES) continue;
      own.unackedBytes = 0;
      other.acks.push({ sentAt: own.dueAt, dueAt: own.dueAt + this.#drawDelay(back) });
    }
    return own.dueAt - sentAt - path.delayMs;
  }

  #drawDelay({ delayMs, jitterMs }: JitteryPath): number {
    return Math.max(0, delayMs + jitterMs * (2 * this.#random() - 1));
  }

  #sendAcks(until: number): void {
    for (const direction of Object.values(this.#directions)) {
      const unsent = direction.acks.findIndex(({ sentAt }) => sentAt > until);
      for (const { dueAt } of direction.acks.splice(0, unsent < 0 ? Infinity : unsent))
        direction.dueAt = Math.max(direction.dueAt, dueAt);
    }
  }
}
