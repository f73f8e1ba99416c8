/**
 * Builds the error that rejects a request file: a user's `.http` file that writes to an application
 * and reads the writes back. `refusal` quotes the HTTP exchanges that show the problem, and hides
 * their secrets.
 */
import { HarnessError, type HarnessErrorCode } from "../../../support/errors.ts";
import { HIDDEN } from "../../../support/secrets.ts";
import type { Exchange } from "../sending/application.ts";
import type { Reader } from "../sending/reader.ts";
import { hasErrors } from "../syntax/expectations.ts";
import { mapLeaves, parseJson } from "../syntax/json.ts";
import { SEE_REFERENCE } from "../syntax/mistake.ts";
import { render } from "../syntax/variables.ts";

/** Characters shown of each quoted line. They fill five lines of a terminal. */
const SHOWN_MAX = 400;
/** JSON has no spaces at which a terminal report could wrap it. */
const LONG_WORD = /\S{60}(?=\S)/g;

export function refusal(
  reader: Reader,
  why: string,
  exchanges: readonly (Exchange | null)[],
  hint: string,
  code: HarnessErrorCode = "BAD_REQUESTS",
): HarnessError {
  const shown = exchanges.flatMap((exchange) => (exchange ? linesOf(exchange, reader) : []));
  return new HarnessError(code, [why, ...shown].join("\n"), { hint: `${hint} ${SEE_REFERENCE}` });
}

/** Leaves out headers and the body of a setup, which may spell out a password. */
function linesOf({ request, id, values, reply, failure }: Exchange, reader: Reader): string[] {
  const isSetup = reader.application.file.setup.includes(request);
  const secret = request.parts.filter(({ from }) => from === "environment" || from === "setup");
  const masked = new Map([...values, ...secret.map((part) => [part, HIDDEN] as const)]);
  const { status, headers, body = "" } = reply ?? {};
  const isSecret = isSetup && (status ?? 0) < 400 && !hasErrors(body);
  const location = isSetup || !headers?.location ? "" : ` Location: ${headers.location}`;
  const lines = [
    `> ${request.method} ${render(request.url, id, masked).replace(/\/\/[^/]*@/, "//")}`,
    `> ${isSetup ? "" : render(request.body, id, masked)}`,
    `< ${status ?? failure?.error}${location}`,
    `< ${isSecret && body !== "" ? mapLeaves(parseJson(body) ?? "", () => HIDDEN) : body}`,
  ];
  return lines
    .map((line) => reader.hideSecrets(line).replace(/\s+/g, " ").trim())
    .filter(({ length }) => length > 1)
    .map((line) => (line.length > SHOWN_MAX ? `${line.slice(0, SHOWN_MAX)}…` : line))
    .map((line) => line.replace(LONG_WORD, "$&\n"));
}
