/**
 * Coordinates the reconnecting clients (dialler.ts) of one address. While the address is down, one
 * dials and the others share its result. Otherwise ten VMs would redial a dead peer 1,000 times a
 * second during the failover.
 */

interface Waiting {
  /** Calls `ended` once, when the attempt has a result. */
  readonly dial: (ended: (result: DialResult) => void) => void;
  readonly refused: () => void;
}

export type DialResult = "connected" | "refused" | "unanswered";

/** Runs a dial attempt now, or when its turn comes. */
export type DialQueue = (dialler: Waiting) => void;

export function createDialQueue(redialMs: number): DialQueue {
  const waiting: Waiting[] = [];
  let state: "idle" | "dialling" | Exclude<DialResult, "connected"> = "idle";

  function dialNext(): void {
    const next = waiting.shift();
    state = next === undefined ? "idle" : "dialling";
    next?.dial(ended);
  }

  function ended(result: DialResult): void {
    if (result === "connected") {
      state = "idle";
      for (const { dial } of waiting.splice(0)) dial(() => undefined);
      return;
    }
    state = result;
    if (result === "refused") for (const { refused } of waiting) refused();
    setTimeout(dialNext, redialMs);
  }

  return (dialler) => {
    waiting.push(dialler);
    if (state === "idle") dialNext();
    else if (state === "refused") dialler.refused();
  };
}
