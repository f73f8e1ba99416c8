/**
 * Defines one kind of request that a running cluster serves: a schema for its arguments, and a
 * handler. requests.ts lists all of them.
 */

import * as v from "valibot";
import type { LiveContext } from "./context.ts";
import { unknownRequest } from "./control/control.ts";

/** One kind of request to a live cluster. Its arguments and its answer travel as JSON. */
export interface Request<Args, Answer> {
  readonly args: v.GenericSchema<Args, unknown>;
  handle(context: LiveContext, args: unknown): Promise<Answer>;
}

export const NO_ARGS = v.strictObject({});
/** The fields of a scenario step. The handler validates them. */
export const STEP_FIELDS = v.record(v.string(), v.unknown());

/** Handlers run concurrently: wrap changes to the cluster in `context.exclusive`. */
export function defineRequest<Args, Parsed, Answer>(
  args: v.GenericSchema<Args, Parsed>,
  handle: (context: LiveContext, args: Parsed) => Answer | Promise<Answer>,
): Request<Args, Answer> {
  return {
    args,
    async handle(context, given) {
      const parsed = v.safeParse(args, given);
      if (!parsed.success) throw unknownRequest(parsed.issues[0].message);
      return handle(context, parsed.output);
    },
  };
}
