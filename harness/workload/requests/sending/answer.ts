/** What the record keeps of a read's exchange, besides the values of its reply. */
import { isNotFound } from "../../../check/requests/answers.ts";
import type { ReadAnswer } from "../../../record/request-details.ts";
import { withIdMasked } from "../ids.ts";
import { hasErrors, resultsOf, unmatchedRules } from "../syntax/expectations.ts";
import type { Read } from "../syntax/request.ts";
import { renderBytes } from "../syntax/variables.ts";
import type { Exchange } from "./exchange.ts";
import { cleaned, outputOf } from "./quotes.ts";
import type { Reader } from "./reader.ts";

/** An error quotes this much of a reply. */
const BODY_MAX = 120;

/** @param show gives a text of the reply as the record may have it */
export function outlineOf(
  read: Read,
  exchange: Exchange,
  reader: Reader,
  show: (path: string, text: string) => string,
): Omit<ReadAnswer, "values"> {
  const { request, id, values, reply, failure, isLoggedOut } = exchange;
  const { expectation, content, undone } = read;
  // The reply may be that of a setup that had to be sent first.
  if (reply === null || request !== read)
    return { status: null, holds: [], error: reader.hideSecrets(failure?.error ?? "") };
  const { status } = reply;
  const holds = resultsOf(reply, expectation, exchange);
  if (content) holds.push(reply.bytes?.equals(renderBytes(content, id, values)) ?? false);
  // The proof never sees these paths, and a misspelt one would hold under `!=` and `lacks`.
  const isUndone =
    undone !== undefined &&
    unmatchedRules(reply, undone).length === 0 &&
    resultsOf(reply, undone, exchange).every(Boolean);
  const outline = { status, holds, ...(isUndone && { isUndone }) };
  if (failure === null || isNotFound(outline)) return outline;
  const found = expectation.conditions.flatMap(({ field }, index) => {
    if (field === undefined) return [];
    const text = field.read(reply);
    const value = text === undefined ? null : show(field.path, text);
    return { path: field.path, value, isBroken: holds[index + 1] === false };
  });
  const said = withIdMasked(cleaned(outputOf(exchange), reader), id).slice(0, BODY_MAX);
  return {
    ...outline,
    error: said === "" ? failure.error : `${failure.error}: ${said}`,
    ...(found.length > 0 && { found }),
    ...(hasErrors(reply) && { hasErrors: true }),
    ...(isLoggedOut && { isLoggedOut }),
  };
}
