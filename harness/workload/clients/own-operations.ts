/** Sessions for the operations that a workload defines, through its `invoke` or `connect`. */
import { ABORTED } from "../../record/types.ts";
import {
  type Clock,
  type DialOptions,
  type Endpoint,
  type SystemSession,
  TIMEOUT_MS,
} from "../../rig/connection.ts";
import { messageOf } from "../../support/errors.ts";
import { checkArguments, toJson } from "../choice.ts";
import type {
  Call,
  Ending,
  SystemClient,
  WorkloadDefinition,
  WorkloadOptions,
} from "../contract.ts";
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
  const session = endpoint.dial(dial);
  if (definition.invoke === undefined) return session;
  return new InvokingSession(owner, session, endpoint, dial.timeoutMs ?? TIMEOUT_MS);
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
class InvokingSession implements SystemSession {
  readonly #owner: Owner;
  readonly #session: SystemSession;
  readonly #endpoint: Endpoint;
  readonly #timeoutMs: number;
  readonly #pending = new Set<(ending: Ending) => void>();

  constructor(owner: Owner, session: SystemSession, endpoint: Endpoint, timeoutMs: number) {
    this.#owner = owner;
    this.#session = session;
    this.#endpoint = endpoint;
    this.#timeoutMs = timeoutMs;
  }

  get node(): string | undefined {
    return this.#session.node;
  }

  isOpen(): boolean {
    return this.#session.isOpen();
  }

  invoke(_method: string, [call]: readonly unknown[], done: (ending: Ending) => void): void {
    const { definition, options, clock, onMisuse } = this.#owner;
    const progress: Progress = { isOver: false, effects: 0 };
    const end = (ending: Ending): void => {
      progress.isOver = true;
      if (this.#pending.delete(end)) done(ending);
    };
    this.#pending.add(end);
    clock.after(this.#timeoutMs * 1_000, () => end({ kind: "info", error: "TIMEOUT" }));
    const perform = async (): Promise<Ending> => {
      try {
        const result = await definition.invoke?.(this.#client(progress), call as Call, options);
        return { kind: "ok", value: toJson(result) };
      } catch (error: unknown) {
        if (error instanceof CallFailed)
          return { kind: progress.effects === 0 ? error.kind : "info", error: error.message };
        if (!(error instanceof Error) || definition.isRefusal?.(error) !== true) throw error;
        return { kind: "fail", error: `${ABORTED}: ${error.message}` };
      }
    };
    perform().then(end, (error: unknown) => {
      onMisuse(`invoke() threw: ${messageOf(error)}`);
      end({ kind: "info", error: messageOf(error) });
    });
    clock.awaitPromises?.();
  }

  close(): void {
    this.#session.close();
    for (const end of [...this.#pending]) end({ kind: "info", error: "CLOSED" });
  }

  #client(progress: Progress): SystemClient {
    const methods = this.#endpoint.operations.map((method) => [
      method,
      (...args: readonly unknown[]) => this.#call(method, args, progress),
    ]);
    return Object.fromEntries(methods) as SystemClient;
  }

  #call(method: string, args: readonly unknown[], progress: Progress): Promise<unknown> {
    checkArguments(method, args);
    const result = new Promise((resolve, reject) => {
      if (progress.isOver) throw new CallFailed({ kind: "fail", error: "TIMEOUT" });
      const effect = method === "read" || method === "list" ? 0 : 1;
      progress.effects += effect;
      this.#session.invoke(method, args, (ending) => {
        const isMismatch = method === "cas" && ending.kind === "ok" && ending.value === false;
        if (ending.kind === "fail" || isMismatch) progress.effects -= effect;
        if (ending.kind === "ok") resolve(ending.value);
        else reject(new CallFailed(ending));
        this.#owner.clock.awaitPromises?.();
      });
    });
    // The workload may give up on a call without awaiting it.
    result.catch(() => undefined);
    return result;
  }
}
