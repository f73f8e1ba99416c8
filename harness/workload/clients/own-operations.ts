/**
 * Opens sessions for a workload that defines operations of its own, such as a bank transfer. It
 * either composes them from calls of the system's client (`invoke`), or brings its own client
 * (`connect`). Callers use `dialFor`, which also handles workloads that do neither.
 */
import { ABORTED } from "../../record/types.ts";
import {
  type Clock,
  type DialOptions,
  type Endpoint,
  type SystemSession,
  TIMEOUT_MS,
} from "../../rig/connection.ts";
import { messageOf } from "../../support/errors.ts";
import type {
  Call,
  Ending,
  SystemClient,
  WorkloadDefinition,
  WorkloadOptions,
} from "../contract.ts";
import { checkArguments, toJson } from "../history/choice.ts";
import { verified } from "./driver-session.ts";

export interface Owner {
  readonly definition: WorkloadDefinition;
  readonly options: WorkloadOptions;
  readonly clock: Clock;
  /** The workload broke its contract. */
  readonly onMisuse: (message: string) => void;
}

export function hasOwnOperations(definition: WorkloadDefinition): boolean {
  return definition.invoke !== undefined || definition.connect !== undefined;
}

/** The returned session performs the workload's operations, whoever defines them. */
export function dialFor(owner: Owner, endpoint: Endpoint, dial: DialOptions): SystemSession {
  const { definition, options, onMisuse } = owner;
  const connect = definition.connect?.bind(definition);
  if (connect !== undefined) {
    return endpoint.dial({
      ...dial,
      driver: {
        connect: async ({ address, port }) =>
          verified(connect({ address, port }, options), async () => undefined),
        isRefusal: (error) => definition.isRefusal?.(error),
        onMisuse,
      },
    });
  }
  if (definition.invoke === undefined) return endpoint.dial(dial);
  return invokingSession(owner, endpoint, dial);
}

/** What a call of the system's client rejects with. */
class CallFailed extends Error {
  readonly kind: "fail" | "info";

  constructor({ kind, error }: Exclude<Ending, { kind: "ok" }>) {
    super(error);
    this.kind = kind;
  }
}

interface Progress {
  isOver: boolean;
  /** Calls that changed something, or may have. */
  effects: number;
}

/** Runs the workload's `invoke`, which may make several calls of the system's client. */
function invokingSession(owner: Owner, endpoint: Endpoint, dial: DialOptions): SystemSession {
  const { definition, options, clock, onMisuse } = owner;
  const session = endpoint.dial(dial);
  const pending = new Set<(ending: Ending) => void>();
  const perform = async (call: Call, progress: Progress): Promise<Ending> => {
    const methods = endpoint.operations.map((method) => [
      method,
      (...args: readonly unknown[]) => callOn(session, clock, progress, method, args),
    ]);
    try {
      const client = Object.fromEntries(methods) as SystemClient;
      return { kind: "ok", value: toJson(await definition.invoke?.(client, call, options)) };
    } catch (error: unknown) {
      if (error instanceof CallFailed)
        return { kind: progress.effects === 0 ? error.kind : "info", error: error.message };
      if (!(error instanceof Error) || definition.isRefusal?.(error) !== true) throw error;
      return { kind: "fail", error: `${ABORTED}: ${error.message}` };
    }
  };
  return {
    get node() {
      return session.node;
    },
    isOpen: () => session.isOpen(),
    invoke(_method, [call], done) {
      const progress: Progress = { isOver: false, effects: 0 };
      const end = (ending: Ending): void => {
        progress.isOver = true;
        if (pending.delete(end)) done(ending);
      };
      pending.add(end);
      const timeoutMs = dial.timeoutMs ?? TIMEOUT_MS;
      clock.after(timeoutMs * 1_000, () => end({ kind: "info", error: "TIMEOUT" }));
      perform(call as Call, progress).then(end, (error: unknown) => {
        onMisuse(`invoke() threw: ${messageOf(error)}`);
        end({ kind: "info", error: messageOf(error) });
      });
      clock.awaitPromises?.();
    },
    close() {
      session.close();
      for (const end of [...pending]) end({ kind: "info", error: "CLOSED" });
    },
  };
}

function callOn(
  session: SystemSession,
  clock: Clock,
  progress: Progress,
  method: string,
  args: readonly unknown[],
): Promise<unknown> {
  checkArguments(method, args);
  const result = new Promise((resolve, reject) => {
    if (progress.isOver) throw new CallFailed({ kind: "fail", error: "TIMEOUT" });
    const effect = method === "read" || method === "list" ? 0 : 1;
    progress.effects += effect;
    session.invoke(method, args, (ending) => {
      const isMismatch = method === "cas" && ending.kind === "ok" && ending.value === false;
      if (ending.kind === "fail" || isMismatch) progress.effects -= effect;
      if (ending.kind === "ok") resolve(ending.value);
      else reject(new CallFailed(ending));
      clock.awaitPromises?.();
    });
  });
  // The workload may give up on a call without awaiting it.
  result.catch(() => undefined);
  return result;
}
