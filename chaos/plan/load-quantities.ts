/** The ranges of the load settings. They are apart from the schemas, so that `--help` stays fast. */
import { duration, quantity, wholeNumber } from "../../harness/support/input/quantities.ts";

export const LOAD_QUANTITIES = {
  rate: quantity({
    read: (text) => (/^\d+(\.\d+)?(\/s)?$/.test(text) ? Number.parseFloat(text) : null),
    min: 1,
    max: 10_000,
    expected: "operations a second, from 1 to 10000",
  }),
  /** A shorter value could not be unique. The default guest stores at most 32 KiB. */
  valueBytes: wholeNumber(16, 32_768),
  timeoutMs: duration({ min: 10, max: 60_000 }),
  /** Of an HTTP response. */
  status: wholeNumber(200, 599),
} as const;
