import { outcomeOf } from "./choice.ts";
import { createConnection, type Target } from "./connection.ts";
import type { LoadClient } from "./generator.ts";
import type { Recorder } from "./recorder.ts";

/**
 * A client with one operation in flight and a pause after each. Connection attempts do not count as
 * operations.
 */
export interface ClosedLoopClient {
  /** Stops invoking operations and lets the one in flight finish. */
  stop(): void;
  /** An in-flight operation ends immediately as lost. */
  close(): void;
}

export interface ClosedLoopOptions {
  readonly target: Target;
  readonly recorder: Recorder;
  readonly load: LoadClient;
  readonly thinkMs: number;
  readonly isFaultWindow: () => boolean;
}

export function startClient(options: ClosedLoopOptions): ClosedLoopClient {
  const { target, recorder, load, thinkMs, isFaultWindow } = options;
  const slot = recorder.slot();
  let isStopped = false;
  let isWaitingForConnection = true;
  let thinking: NodeJS.Timeout | null = null;
  const connection = createConnection(target, {
    opened() {
      if (isWaitingForConnection) go();
    },
  });

  function go(): void {
    isWaitingForConnection = !connection.isOpen();
    if (isStopped || isWaitingForConnection) return;
    slot.start(load.next(isFaultWindow()), connection, (ending) => {
      load.ended(outcomeOf(ending));
      thinking = setTimeout(go, thinkMs);
    });
  }

  return {
    stop() {
      isStopped = true;
      if (thinking !== null) clearTimeout(thinking);
    },
    close: () => connection.close(),
  };
}
