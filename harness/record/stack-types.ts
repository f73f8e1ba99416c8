/**
 * The parts of a verdict that only a run on a stack has: the services of a user's compose file.
 * types.ts exports them too.
 */

/** A link between two services, or from the clients, that carried traffic before the faults. */
export interface Call {
  readonly from: string;
  readonly to: string;
  /** False: it had only background traffic. */
  readonly isExercised: boolean;
  /** The round trips that one client request adds on this link. */
  readonly roundTrips: number;
}

/** What a system in containers adds to a verdict. */
export interface StackFigures {
  /** Present for a native guest. The connections are those of its own clients. */
  readonly guest?: { readonly isEmulated: boolean; readonly resetConnections: number };
  readonly calls?: readonly Call[];
  /** The failed requests from the first fault on, the commonest first. */
  readonly failures?: readonly { readonly status: string; readonly count: number }[];
  /** The faults on which no request depended, such as `crash-host of cron`. */
  readonly notExercised?: readonly string[];
  /** The services that the harness started after a crash, because Docker would not. */
  readonly withoutPolicy?: readonly string[];
  readonly crashes?: readonly Crash[];
}

/** A service that ended by itself after the first fault. */
export interface Crash {
  readonly service: string;
  readonly count: number;
  /** Of its first exit. Null after SIGKILL. */
  readonly status: number | null;
  /** From its log before that exit, with secrets hidden. */
  readonly lines: readonly string[];
}

/** The verdict of a run with only one part of a fault, such as the `address` of a replacement. */
export interface PartResult {
  readonly part: string;
  readonly verdict: "pass" | "fail" | "unknown" | "broken";
}

/** A compose file's run failed on used containers, but not when repeated on fresh ones. */
export interface Intermittent {
  /** The earlier runs on those containers, as `<fault>/<service>`. */
  readonly after: readonly string[];
}
