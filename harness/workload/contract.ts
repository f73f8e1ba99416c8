/**
 * The public contracts of workloads and clients. A workload generates operations, a client performs
 * them, and checkers judge the history. See docs/guides/extending.md.
 */

import type { Checker } from "../check/checker.ts";
import type { MemberPort, PublishedPort } from "../docker/file/published.ts";
import type { Json } from "../record/types.ts";
import type { Address, Ending } from "../rig/connection.ts";
import type { Random } from "./random/forked-random.ts";

export type { Address, Ending };

export type WorkloadOptions = Readonly<Record<string, string | number>>;

/** Generates operations, performs them and supplies the checkers for their history. */
export interface WorkloadDefinition {
  /** Lower-case letters, digits and `-`. */
  readonly name: string;
  /** One line for `faultline list`. */
  readonly summary?: string;
  /** Methods that the system's client must have besides `read` and `write`. */
  readonly needs?: readonly string[];
  /** A default for each option. A list gives the allowed values, the default first. */
  readonly options?: Readonly<Record<string, string | number | readonly string[]>>;
  /** Called once for each VM. Take every random choice from `client.random`. */
  generator(context: GeneratorContext): OperationGenerator;
  /**
   * Performs an operation with the system's client, and resolves to its result. Without `invoke`
   * and `connect`, `f` names a key-value method of the client, and the built-in checkers apply.
   */
  invoke?(client: SystemClient, call: Call, options: WorkloadOptions): Promise<unknown>;
  /** Opens the workload's own client, instead of `invoke`. The simulator cannot run one. */
  connect?(address: Address, options: WorkloadOptions): OwnClient | Promise<OwnClient>;
  /** True if the error proves that an operation had no effect. */
  isRefusal?(error: Error): boolean;
  /** They get this workload's operations, without the writes that only measure downtime. */
  readonly checkers?: readonly Checker[];
}

/** The settings of a run, as a workload's `generator` gets them. */
export interface GeneratorContext {
  /** The defaults, overridden by `--workload-option`. */
  readonly options: WorkloadOptions;
  /** The methods that the system's client has. */
  readonly operations: readonly string[];
  readonly seed: number;
  /** The number of clients at the start. An open loop adds more while replies are late. */
  readonly clients: number;
  /** The size that written values should have. */
  readonly valueBytes: number;
  /** How many keys should exist at once. The default guest has little memory. */
  readonly keysMax: number;
  /** Put it before every key. It separates VMs and sites, and is usually empty. */
  readonly prefix: string;
}

/** Chooses the operations that the clients perform. */
export interface OperationGenerator {
  /** Operations to perform in order before the clients start. Each is retried until it succeeds. */
  setUp?(): readonly Call[];
  /** A client's next operation. A client has one operation in flight. */
  next(client: ClientState): Call;
  /** Called with the outcome of each operation that `next` returned. */
  ended?(client: ClientState, ending: Ending): void;
  /** The pause after a client's operation. Default: `usualMs`. An open loop has no pauses. */
  pauseMs?(client: ClientState, usualMs: number): number;
  /** Operations to perform after the faults. Each is retried until it succeeds. */
  finalReads?(): readonly Call[];
}

/** One load client, as a generator sees it. */
export interface ClientState {
  /** Counts from 0. */
  readonly index: number;
  /** Seeded for this client, so that a replay makes the same choices. */
  readonly random: Random;
  /** True from the first fault on. */
  readonly isFaultWindow: boolean;
}

/** An operation to perform, as the history records it. */
export interface Call {
  /** The operation, such as `read`, `write` or one of the workload's own. */
  readonly f: string;
  /** Operations on different keys are checked separately. */
  readonly key?: string;
  /** The argument, such as the value to write. */
  readonly value?: Json;
  /** For `cas`: the value to replace, or null if the key must be absent. */
  readonly expected?: string | null;
  /** Whether an operation of the workload's own changes data. Divergence counts those that do. */
  readonly isWrite?: boolean;
  /** Default `load`. Durability is checked against `readback` operations. */
  readonly role?: "load" | "readback";
}

export interface OwnClient {
  /** Calls may overlap. None may be retried: a repeated write would corrupt the history. */
  invoke(call: Call): Promise<unknown>;
  close(): unknown;
}

/**
 * Holds the tables of the built-in clients and workloads, apart from the application's. Tables that
 * may be on a server without schemas are also named `faultline_*`. The schema is not `faultline`,
 * because PostgreSQL puts the schema that is named after a role first in that role's search path.
 */
export const OWN_SCHEMA = "faultline_data";

export type Isolation = "serializable" | "repeatable-read" | "read-committed";
export type Row = readonly (string | number | null)[];
export type SqlDialect = "postgres" | "mysql";

/** Statements run in the order of the calls. If one fails, the whole transaction fails. */
export type TransactionBody<Result> = (
  query: (statement: string) => Promise<readonly Row[]>,
  dialect: SqlDialect,
) => Promise<Result>;

/**
 * The methods that the client of a system, or of a guest (the application in a protected VM), can
 * offer. Only `read` and `write` are required.
 */
export interface SystemClient {
  /** Null for a missing key. */
  read(key: string): Promise<string | null>;
  /** Resolves when the system has acknowledged the write. */
  write(key: string, value: string): Promise<unknown>;
  /** Writes only if the key holds `expected`, and resolves to whether it did. Null: no such key. */
  cas(key: string, expected: string | null, value: string): Promise<boolean>;
  /** Adds the value to the end of the key's list. */
  append(key: string, value: string): Promise<unknown>;
  /** Empty for a missing key. */
  list(key: string): Promise<readonly string[]>;
  delete(key: string): Promise<unknown>;
  /**
   * Runs the statements as one transaction, and resolves to the rows of the last. With `schema`, a
   * server that has schemas looks for tables only there.
   */
  sql(
    statements: readonly string[],
    isolation?: Isolation,
    schema?: string,
  ): Promise<readonly Row[]>;
  /** As `sql`, but `body` sends the statements and sees the rows of each. It commits at the end. */
  transaction<Result>(
    body: TransactionBody<Result>,
    isolation?: Isolation,
    schema?: string,
  ): Promise<Result>;
  /** Runs SQL on the client's own connection, where a transaction can stay open between calls. */
  execute(sql: string): Promise<readonly Row[]>;
}

/** A connection to a system or guest. Calls overlap, and none may be retried. */
export interface Client
  extends Pick<SystemClient, "read" | "write">,
    Partial<Omit<SystemClient, "read" | "write">> {
  close(): unknown;
}

/** How to talk to a guest that has its own client library. */
export interface ClientDriver {
  /** Opens a connection. After an error the harness closes it and opens another. */
  connect(address: Address, settings: Json): Client | Promise<Client>;
  /** True if the error proves that a call had no effect. All other errors are indeterminate. */
  isRefusal?(error: Error): boolean;
}

/** Where the clients find a guest's driver. It is plain data, since they run in another process. */
export type GuestClient = ClientProtocol & {
  /** Present for a compose service. Requests then reach the other services by their names. */
  readonly application?: {
    readonly published: readonly PublishedPort[];
    readonly memberPorts?: readonly MemberPort[];
    /** How long the first good reply may take. */
    readonly startMs: number;
  };
};

type ClientProtocol =
  /** The guest speaks RESP, in one of the dialects of ./clients/dialects.ts. */
  | { readonly dialect: "kv" | "sqlite" | "uncached" }
  | {
      /** Absolute path of a module that exports a `ClientDriver`. */
      readonly module: string;
      /** Default `default`. */
      readonly export?: string;
      /** Methods of its client besides `read` and `write`. Null: a workload must bring a client. */
      readonly operations?: readonly string[] | null;
      readonly settings?: Json;
    };
