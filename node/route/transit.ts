/**
 * Models one direction of the network that clients cross to reach a native guest, an unmodified
 * program on a host. forwarder.ts hands each packet to `send`, and gets it back, in order, once it
 * has crossed every link of the path. As with TCP, a packet is never lost: it waits while there is
 * no path, and starts again on a new one.
 */

/** One direction of a link. Calls `arrived` once `size` bytes have crossed it, possibly at once. */
export type Hop = (size: number, arrived: () => void) => void;

interface Packet {
  readonly size: number;
  readonly deliver: () => void;
  hasArrived: boolean;
}

export class Transit {
  /** Oldest first. */
  #inFlight: Packet[] = [];
  #path: readonly Hop[] | null = null;

  send(size: number, deliver: () => void): void {
    const packet = { size, deliver, hasArrived: false };
    this.#inFlight.push(packet);
    if (this.#path !== null) this.#cross(packet, this.#path, 0);
  }

  /** Retransmits what is in flight, since the old path may never deliver it. */
  setPath(path: readonly Hop[] | null): void {
    if (path === this.#path) return;
    this.#path = path;
    if (path === null) return;
    const missing = this.#inFlight.filter(({ hasArrived }) => !hasArrived);
    for (const packet of missing) this.#cross(packet, path, 0);
  }

  /** Drops the packets in flight. */
  clear(): void {
    this.#inFlight = [];
  }

  #cross(packet: Packet, path: readonly Hop[], index: number): void {
    const hop = path[index];
    if (hop !== undefined) {
      hop(packet.size, () => this.#cross(packet, path, index + 1));
      return;
    }
    packet.hasArrived = true;
    while (this.#inFlight[0]?.hasArrived === true) this.#inFlight.shift()?.deliver();
  }
}
