/**
 * What the operations of a request file add to a history (docs/reference/http-files.md). A request
 * file is a user's `.http` file that writes to an application, and finds each write with its reads.
 */
import * as v from "valibot";

/** One read of a request file. */
export interface ReadDescription {
  readonly name: string;
  /** Its file and line. */
  readonly at: string;
  /**
   * How it finds a write. `reply`: by a value of the acknowledgement. `step`: by the reply to an
   * earlier request of the write. `listing`: it returns all writes.
   */
  readonly by: "id" | "reply" | "step" | "listing";
  /** It shows a write of several requests before the last one is sent. */
  readonly isEarly?: true;
  /** It failed the test before the faults, and was not used. */
  readonly isLeftOut?: true;
}

/** What the end of a request file's operation says besides its result. */
export interface RequestDetails {
  /** On the first operation of the read-back: the file's reads. */
  readonly reads?: readonly ReadDescription[];
  /**
   * On the read-back of a write, for each read that was asked: the write's copies in a listing, or
   * how often any other reply has its id. Null if the read gave no answer.
   */
  readonly shown?: Readonly<Record<string, number | null>>;
  /** The reads that have a part of an unacknowledged write: the start of its file, or some rows. */
  readonly partlyShown?: readonly string[];
  /** On a write of several requests: the last one has not reached the application. */
  readonly isCut?: true;
  /** On a listing that keeps failing: the start of its last success, and the next read's end. */
  readonly failedBetween?: readonly [number, number];
  /** On a write of the probe: it was sent this long after its invocation, since others were open. */
  readonly heldUs?: number;
  /** The slots that came meanwhile. They were not sent, and count as waiting for this write. */
  readonly skippedSlots?: number;
}

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const flag = v.exactOptional(v.literal(true));

const readSchema = v.object({
  name: v.string(),
  at: v.string(),
  by: v.picklist(["id", "reply", "step", "listing"]),
  isEarly: flag,
  isLeftOut: flag,
});

export const requestDetailsSchema: v.GenericSchema<RequestDetails> = v.object({
  reads: v.exactOptional(v.array(readSchema)),
  shown: v.exactOptional(v.record(v.string(), v.nullable(count))),
  partlyShown: v.exactOptional(v.array(v.string())),
  isCut: flag,
  failedBetween: v.exactOptional(v.strictTuple([count, count])),
  heldUs: v.exactOptional(count),
  skippedSlots: v.exactOptional(count),
});
