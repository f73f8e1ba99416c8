import { readDuration } from "../../support/input/duration.ts";
import { UsageError } from "../../support/usage-error.ts";

export const START_TIMEOUT = "FAULTLINE_START_TIMEOUT";

/**
 * How long the user allows a process or container to start, in milliseconds.
 *
 * @throws UsageError
 */
export function startTimeoutIn(
  env: Readonly<Record<string, string | undefined>>,
): number | undefined {
  const text = env[START_TIMEOUT] ?? "";
  if (text === "") return undefined;
  const ms = readDuration(text) ?? 0;
  if (ms >= 1 && ms <= 3_600_000) return ms;
  throw new UsageError(
    `${START_TIMEOUT} must be a duration from 1ms to 1h, got ${JSON.stringify(text)}`,
    `Example: ${START_TIMEOUT}=2m`,
  );
}
