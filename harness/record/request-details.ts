/**
 * What the operations of a request file add to a history (docs/reference/record.md). A request file
 * is a user's `.http` file that writes to an application, and finds each write with one or more
 * reads.
 */
import * as v from "valibot";

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const readSchema = v.object({
  name: v.string(),
  /** Its file and line. */
  at: v.string(),
  /** `reply`: by a value of the reply that acknowledges a write. `listing`: it returns all writes. */
  by: v.picklist(["id", "reply", "listing"]),
  /** It shows a write of several requests before the last one is sent. */
  isEarly: v.optional(v.literal(true)),
  /** It failed the test before the faults, and was not used. */
  isLeftOut: v.optional(v.literal(true)),
});

export const requestDetailsSchema = v.object({
  /** On the first operation of the read-back: the file's reads. */
  reads: v.optional(v.array(readSchema)),
  /**
   * On the read-back of a write, for each read that was asked: the write's copies in a listing, or
   * how often any other reply has its id. Null if the read gave no answer.
   */
  shown: v.optional(v.record(v.string(), v.nullable(count))),
  /** On a write of several requests: the last one has not reached the application. */
  isCut: v.optional(v.literal(true)),
  /** On a listing that keeps failing: the start of its last success, and the next read's end. */
  failedBetween: v.optional(v.tuple([count, count])),
});

export type ReadDescription = v.InferOutput<typeof readSchema>;
export type RequestDetails = v.InferOutput<typeof requestDetailsSchema>;
