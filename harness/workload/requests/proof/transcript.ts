/**
 * Builds the error that rejects a request file: a user's `.http` file that writes to an application
 * and reads the writes back. `refusal` quotes the HTTP exchanges that show the problem.
 */
import { HarnessError, type HarnessErrorCode } from "../../../support/errors.ts";
import type { Exchange } from "../sending/exchange.ts";
import { clipped, partsOf } from "../sending/quotes.ts";
import type { Reader } from "../sending/reader.ts";
import { SEE_REFERENCE } from "../syntax/mistake.ts";

/** JSON has no spaces at which a terminal report could wrap it. */
const LONG_WORD = /\S{60}(?=\S)/g;

export function refusal(
  reader: Reader,
  why: string,
  exchanges: readonly (Exchange | null)[],
  hint: string,
  code: HarnessErrorCode = "BAD_REQUESTS",
): HarnessError {
  const shown = exchanges
    .flatMap((exchange) => (exchange ? partsOf(exchange, reader) : []))
    .flatMap((text, index) => (text === "" ? [] : `${index % 4 < 2 ? ">" : "<"} ${text}`))
    .map((line) => clipped(line).replace(LONG_WORD, "$&\n"));
  return new HarnessError(code, [why, ...shown].join("\n"), { hint: `${hint} ${SEE_REFERENCE}` });
}
