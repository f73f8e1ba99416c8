/** What the client keeps of one write, while it is sent and afterwards. */
import type { Part, Values } from "../syntax/variables.ts";
import type { Exchange } from "./exchange.ts";

/** What is needed to read one write back. */
export interface Write extends Pick<Exchange, "id" | "picked" | "drawn" | "doubt"> {
  /** It was not acknowledged. */
  readonly isOpen?: boolean;
  /** It is open, and its last request has not arrived. */
  readonly isCut?: boolean;
  /** It is open, and its client keeps retrying it. */
  readonly isRetried?: boolean;
  /** When it was acknowledged. */
  readonly atMs?: number;
  /** See `Submission`. */
  readonly log?: readonly Exchange[];
}

/** A write on its way. A retry continues at the request that failed, with the same values. */
export interface Submission {
  readonly id: number;
  readonly drawn: Values;
  readonly picked: Map<Part, string>;
  /** How many of its requests have succeeded. */
  done: number;
  /** Its last request may have reached the application. */
  mayBeComplete: boolean;
  /** Its exchanges with the start of each reply. Of a request's retries, only the last is kept. */
  readonly log: Exchange[];
}
