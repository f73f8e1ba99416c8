/** A line of a `.http` request file with its position, and the error that points at one. */
import { HarnessError } from "../../../support/errors.ts";

const SEE_REFERENCE = "See docs/reference/http-syntax.md.";

export interface Line {
  readonly text: string;
  /** `requests.http:12` */
  readonly at: string;
}

export function mistake({ at }: Pick<Line, "at">, why: string, hint = SEE_REFERENCE): HarnessError {
  return new HarnessError("BAD_SCENARIO", `${at}: ${why}`, { hint });
}
