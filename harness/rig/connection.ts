/**
 * The interfaces through which a workload's clients reach the system under test: a clock, and
 * connections. They are the same in the simulator and with real servers.
 */
import type { Socket } from "node:net";
import type { EventFields } from "../record/event-fields.ts";
import type { RequestDetails } from "../record/request-details.ts";
import type { Json, Micros } from "../record/types.ts";
import type { Services } from "./services.ts";

/** `body` is the start of the HTTP reply that reported the failure. */
export type Ending = { readonly details?: RequestDetails } & (
  | { readonly kind: "ok"; readonly value: Json }
  /** Definitely did not happen. */
  | { readonly kind: "fail"; readonly error: string; readonly body?: string }
  /** Indeterminate: may have happened, or may still happen. */
  | { readonly kind: "info"; readonly error: string; readonly body?: string }
);

/** An IP address or host name, and a TCP port. */
export interface Address {
  readonly address: string;
  readonly port: number;
}

/** Real or virtual time. */
export interface Clock {
  /** In real time the clients can lag, and the history records by how much. */
  readonly isReal: boolean;
  readonly now: () => Micros;
  /** Cannot be cancelled, so `act` must check whether it is still wanted. */
  after(span: Micros, act: () => void): void;
  /** Lets time pass until the condition holds. False if the deadline came first. */
  until(condition: () => boolean, deadline: Micros): Promise<boolean>;
  /** Virtual time must not move on before the pending promise callbacks have run. */
  awaitPromises?(): void;
}

/** A connection that reconnects by itself, times calls out, and never retries one. */
export interface SystemSession {
  /** The node that it connects to. Absent where a switch decides that. */
  readonly node?: string | undefined;
  /** Replaces `node` where calls go to different nodes. */
  nodeFor?(method: string): string | undefined;
  /** Why the last attempt to connect failed, if the client knows. */
  readonly connectError?: string | undefined;
  isOpen(): boolean;
  /**
   * Calls a method of the client (see `SystemClient`), `ping`, or `touch`: a write of a key
   * that expires, where the system has such keys.
   * @param done called once, asynchronously; with `info` if the connection is not open
   */
  invoke(method: string, args: readonly unknown[], done: (ending: Ending) => void): void;
  /** Closes permanently. Calls in flight end immediately as `info`. */
  close(): void;
}

/** The error of a call that was not sent. */
export function notConnected(cause?: string): string {
  return cause === undefined ? "NOT_CONNECTED" : `NOT_CONNECTED: ${cause}`;
}

export interface DialOptions {
  /** Called after each successful connect. */
  readonly opened?: () => void;
  /** Default `TIMEOUT_MS`. */
  readonly timeoutMs?: number | undefined;
  /** The index of a load client. A system may spread these over its nodes. */
  readonly client?: number;
  /** It performs the final reads, for which a client may have a stronger `readBack`. */
  readonly isReadBack?: boolean;
  /** False closes each HTTP connection after its reply. An idle one blocks a server without threads. */
  readonly keepAlive?: boolean;
  /** Replaces the system's own client. */
  readonly driver?: SessionDriver<Address>;
}

/** Opens promise-based clients, whose methods a session calls by name. */
export interface SessionDriver<Where> {
  /** Resolves when the connection is known to work. */
  connect(where: Where): Promise<{ close(): unknown }>;
  readonly nodeOf?: (where: Where) => string;
  /** Only `true` makes an error a definite failure. */
  isRefusal?(error: Error): boolean | undefined;
  /** The client broke its contract, so the history cannot be trusted. */
  readonly onMisuse: (message: string) => void;
}

/** Where the clients of one site reach one VM, or a whole system. */
export interface Endpoint {
  /** The methods of its client. */
  readonly operations: readonly string[];
  readonly pace: Pace;
  readonly dial: (options?: DialOptions) => SystemSession;
  /** Where a client should connect now. Absent in the simulator. */
  address?(): Address;
  /** When the system last replied to any client. Absent if nothing observes all of them. */
  readonly lastReplyAt?: (() => Micros) | undefined;
  /** Opens the connections of an HTTP workload, if its host is not on this machine's network. */
  readonly tunnel?: ((to: Address) => Socket) | undefined;
  /** Present if the system is a compose file, or a part of one. */
  readonly services?: Services | undefined;
  /** Present if the servers and their data may outlive the run. */
  readonly deployment?: ReusableDeployment | undefined;
}

/** The running servers behind an endpoint. */
export interface ReusableDeployment {
  /** The same object in every run that uses these servers. */
  readonly identity: object;
  /** Hides the system's own secrets. It would not recognize one that has been cut or wrapped. */
  readonly redact?: (text: string) => string;
  /** Starts another copy of the system, with data of its own. The caller must stop it. */
  startCopy?(): Promise<Pick<Endpoint, "tunnel" | "services"> & { stop(): Promise<unknown> }>;
  /** For the comparison of its capacity with that copy's (workload/requests/read-back/slots.ts). */
  readonly slots?: {
    /** How many requests it may get at once. 0 if the comparison does not apply. */
    clients(): number;
    report(found: EventFields["capacity"]): void;
  };
}

/** How the fixed-rate client (the probe) and the final reads use an endpoint. */
export interface Pace {
  readonly connections: number;
  /** Most reads in flight on one connection. */
  readonly window: number;
  /** Delay before a failed read is repeated. */
  readonly retryMs: number;
}

/** How long a client waits for a reply, unless the scenario sets `load.timeoutMs`. */
export const TIMEOUT_MS = 2_000;
