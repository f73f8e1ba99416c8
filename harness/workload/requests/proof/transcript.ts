/**
 * Builds the error that rejects a request file: a user's `.http` file that writes to an application
 * and reads the writes back. `refusal` quotes the HTTP exchanges that show the problem.
 */
import { HarnessError, type HarnessErrorCode } from "../../../support/errors.ts";
import { textOf } from "../../history/reply-excerpt.ts";
import type { Exchange } from "../sending/exchange.ts";
import { clipped, partsOf } from "../sending/quotes.ts";
import type { Reader } from "../sending/reader.ts";

const SEE_REFERENCE = "See docs/reference/http-files.md.";
/** JSON has no spaces at which a terminal report could wrap it. */
const LONG_WORD = /\S{60}(?=\S)/g;

/** An error page opens with markup, and has its message further down. */
function withPageText(exchange: Exchange, reader: Reader): Exchange {
  const { reply } = exchange;
  if (reply === null || reply.status < 400) return exchange;
  return { ...exchange, reply: { ...reply, body: textOf(reader.hideSecrets(reply.body)) } };
}

export function refusal(
  reader: Reader,
  why: string,
  exchanges: readonly (Exchange | null)[],
  hint: string,
  code: HarnessErrorCode = "BAD_REQUESTS",
): HarnessError {
  const shown = exchanges
    .flatMap((exchange) => (exchange ? partsOf(withPageText(exchange, reader), reader) : []))
    .flatMap((text, index) => (text === "" ? [] : `${index % 4 < 2 ? ">" : "<"} ${text}`))
    .map((line) => clipped(line).replace(LONG_WORD, "$&\n"));
  return new HarnessError(code, [why, ...shown].join("\n"), { hint: `${hint} ${SEE_REFERENCE}` });
}
