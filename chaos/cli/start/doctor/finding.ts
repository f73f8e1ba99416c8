import { HarnessError } from "../../../../harness/support/errors.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";

/** The result of one prerequisite check, which `faultline doctor` prints as one line. */
export interface Finding {
  readonly name: string;
  /** `warn`: only some runs need it, or timings may be unreliable. */
  readonly state: "ok" | "warn" | "missing";
  readonly found: string;
  /** What to do; null: nothing. */
  readonly hint: string | null;
}

export interface OptionalFinding extends Finding {
  readonly state: "ok" | "warn";
}

/** @param look returns what it found, or throws a HarnessError */
export async function findOptional(
  name: string,
  look: () => Promise<string>,
): Promise<OptionalFinding> {
  try {
    return { name, state: "ok", found: await look(), hint: null };
  } catch (error: unknown) {
    if (!(error instanceof HarnessError || error instanceof UsageError)) throw error;
    return { name, state: "warn", found: error.message, hint: error.hint };
  }
}
