/** What the client keeps of one write, while it is sent and afterwards. */
import type { WriteProgress } from "../../../record/request-details.ts";
import type { RequestFile } from "../syntax/file.ts";
import type { Part, Values } from "../syntax/variables.ts";
import type { Exchange } from "./exchange.ts";

/** What is needed to read one write back. */
export interface Write extends Pick<Exchange, "id" | "picked" | "drawn" | "doubt"> {
  /** Absent if all of its requests were acknowledged. */
  readonly progress?: WriteProgress | undefined;
  /** One of its requests has failed. */
  readonly isOpen?: boolean;
  /** It is open, and its client keeps retrying it. */
  readonly isRetried?: boolean;
  /** When it was acknowledged. */
  readonly atMs?: number;
  /** See `Submission`. */
  readonly log?: readonly Exchange[];
}

/** How many of its requests were acknowledged. */
export function stageOf({ progress }: Write, { writes }: RequestFile): number {
  return progress?.acknowledged ?? writes.length;
}

/** A write on its way. A retry continues at the request that failed, with the same values. */
export interface Submission {
  readonly id: number;
  readonly drawn: Values;
  readonly picked: Map<Part, string>;
  /** How many of its requests have succeeded. */
  done: number;
  /** How many may have reached the application. */
  sent: number;
  /** Its exchanges with the start of each reply. Of a request's retries, only the last is kept. */
  readonly log: Exchange[];
}
