/**
 * A lane is one direction of one simulated connection (`link.ts`). It delivers items first in,
 * first out, whatever their delays. A cut makes it drop items, or hold them until the heal.
 */
import type { Micros } from "../../record/types.ts";
import type { SimClock } from "./clock.ts";
import type { Draws } from "./draws.ts";

/** A frame in flight. */
export interface Parcel<Frame> {
  /** Decodes the frame at the receiver. Null if its bytes are not a valid frame. */
  readonly open: () => Frame | null;
  /** Its size on the wire, in bytes. */
  readonly size: () => number;
}

export type Item<Frame> =
  /** The transport handshake. An end is up once it receives the other's. */
  | { readonly kind: "greeting" }
  | { readonly kind: "frame"; readonly parcel: Parcel<Frame> }
  | { readonly kind: "close" };

/** What a cut does to a lane. */
export type Flow = "pass" | "drop" | "hold";

export type Lane<Frame> = ReturnType<typeof createLane<Frame>>;

export interface LaneOptions<Frame> {
  readonly clock: SimClock;
  readonly draws: Draws;
  /** Delay of an item that has been sent by this time. */
  readonly delay: (item: Item<Frame>, sentAt: Micros) => Micros;
  /** How long the item keeps the next one from being sent. */
  readonly sending: (item: Item<Frame>) => Micros;
  /** Absent where no packet can be lost. */
  readonly loss?: {
    isActive(): boolean;
    /** Calls `release`, in order, once TCP has got these bytes through. */
    transmit(bytes: number, release: () => void): void;
  };
  readonly arrive: (item: Item<Frame>) => void;
  /** An item was dropped or held. */
  readonly stopped: () => void;
}

interface Queued<Frame> {
  readonly item: Item<Frame>;
  /** When its last byte leaves the sender, and when it arrives. */
  readonly sentAt: Micros;
  readonly at: Micros;
}

/** The items that wait for a retransmission. They are younger than all that are in flight. */
function createUnsent<Frame>(loss: LaneOptions<Frame>["loss"], leave: (item: Item<Frame>) => void) {
  let waiting: { readonly item: Item<Frame> }[] = [];
  return {
    pass(item: Item<Frame>): void {
      if (loss?.isActive() !== true) {
        leave(item);
        return;
      }
      const entry = { item };
      waiting.push(entry);
      loss.transmit(item.kind === "frame" ? item.parcel.size() : 1, () => {
        if (waiting[0] !== entry) return;
        waiting.shift();
        leave(item);
      });
    },
    isEmpty: (): boolean => waiting.length === 0,
    take(): typeof waiting {
      const taken = waiting;
      waiting = [];
      return taken;
    },
  };
}

// biome-ignore lint/complexity/noExcessiveLinesPerFunction: its methods share the lane's state
export function createLane<Frame>(options: LaneOptions<Frame>) {
  const { clock, draws, delay, sending, arrive, stopped } = options;
  let queue: Queued<Frame>[] = [];
  const unsent = createUnsent(options.loss, leave);
  let held: Item<Frame>[] = [];
  let flow: Flow = "pass";
  let isSenderDead = false;
  let lastAt: Micros = 0;
  /** When the last item finishes sending. */
  let sentAt: Micros = 0;

  function leave(item: Item<Frame>): void {
    const now = clock.now();
    const span = sending(item);
    sentAt = span === 0 ? now : Math.max(now, sentAt) + span;
    put(item, sentAt - now + delay(item, sentAt), sentAt);
  }

  function put(item: Item<Frame>, after: Micros, leftAt: Micros): void {
    lastAt = Math.max(lastAt, clock.now() + after);
    queue.push({ item, sentAt: leftAt, at: lastAt });
    clock.at(lastAt, arriveNext);
  }

  function arriveNext(): void {
    // The item that set this timer may have been removed; then the head is not due yet.
    const head = queue[0];
    if (head === undefined || head.at > clock.now()) return;
    queue.shift();
    arrive(head.item);
  }

  /** Removes and returns the items that have not left the sender, and some of the newest others. */
  function takeYoungest(): readonly Item<Frame>[] {
    const drawn = queue.length === 0 ? 0 : draws.below(queue.length + 1);
    const kept = Math.min(drawn, queue.filter((queued) => queued.sentAt <= clock.now()).length);
    const taken = [...queue.slice(kept), ...unsent.take()].map(({ item }) => item);
    queue = queue.slice(0, kept);
    return taken;
  }

  /** Drops the items behind a jam, a retransmission or a rate limit. */
  function dropWaiting(): void {
    const now = clock.now();
    held = [];
    unsent.take();
    if (sentAt <= now) return;
    queue = queue.filter((queued) => queued.sentAt <= now);
    lastAt = queue.at(-1)?.at ?? now;
    sentAt = now;
  }

  function stop(items: readonly Item<Frame>[]): void {
    for (const item of items) {
      stopped();
      if (flow === "hold") held.push(item);
    }
  }

  return {
    send(item: Item<Frame>): void {
      if (flow === "pass") unsent.pass(item);
      else stop([item]);
    },
    /** Starts or ends a cut. A random number of the oldest items in flight still arrive. */
    setFlow(next: Flow): void {
      if (next === flow) return;
      const wasPassing = flow === "pass";
      flow = next;
      if (next === "pass") {
        const released = held;
        held = [];
        for (const item of released) unsent.pass(item);
        return;
      }
      if (next === "drop") held = [];
      if (!wasPassing) return;
      const stoppedItems = takeYoungest();
      stop(isSenderDead ? stoppedItems.filter(({ kind }) => kind === "close") : stoppedItems);
    },
    /** The sender died. Drops what has not left it and some of the newest items, then closes. */
    cutShort(closeAfter: Micros): void {
      isSenderDead = true;
      dropWaiting();
      if (flow !== "pass") {
        stop([{ kind: "close" }]);
        return;
      }
      takeYoungest();
      put({ kind: "close" }, closeAfter, clock.now());
    },
    /** Whether any item has yet to leave the sender. */
    hasWaiting: (): boolean => held.length > 0 || sentAt > clock.now() || !unsent.isEmpty(),
    /** A rate limit was lifted: its backlog is sent at the new speed. */
    reschedule(): void {
      if (sentAt <= clock.now()) return;
      const waiting = queue;
      queue = [];
      lastAt = 0;
      sentAt = 0;
      for (const { item } of waiting) leave(item);
    },
    /** The receiver is gone: nothing arrives any more. */
    clear(): void {
      queue = [];
      unsent.take();
      held = [];
    },
  };
}
