/** Quotes the HTTP exchanges of a `.http` request file in a few lines, with their secrets hidden. */
import type { QuotedExchange } from "../../../record/story.ts";
import { HIDDEN } from "../../../support/secrets.ts";
import { hideCredentials, isSecretAt, isSecretName } from "../syntax/credentials.ts";
import { brokenFields, hasErrors, isSuccess } from "../syntax/expectations.ts";
import { jsonOf, mapLeaves } from "../syntax/json.ts";
import type { Request } from "../syntax/request.ts";
import { nameOf } from "../syntax/roles.ts";
import { type Part, render } from "../syntax/variables.ts";
import type { Exchange } from "./exchange.ts";
import type { Reader } from "./reader.ts";

/** Characters of each quoted line. They fill five lines of a terminal. */
const SHOWN_MAX = 400;
/** A long reply is quoted from this many characters before the write's id. */
const LEAD = 60;

/** A reply may have megabytes. This much around the id is searched for credentials. */
const SEARCHED_MAX = 16_000;

/** One line without secrets. It is still far longer than a quote. */
export function cleaned(text: string, reader: Reader, id?: number): string {
  const whole = reader.hideSecrets(text);
  const start = Math.max(0, (id === undefined ? 0 : whole.indexOf(`${id}`)) - SEARCHED_MAX / 2);
  return hideCredentials(whole.slice(start, start + SEARCHED_MAX))
    .replace(/\s+/g, " ")
    .trim();
}

export function clipped(line: string): string {
  return line.length > SHOWN_MAX ? `${line.slice(0, SHOWN_MAX)}…` : line;
}

function isSecret(part: Part): boolean {
  return "pick" in part ? isSecretName(part.path) : part.from === "environment";
}

/** The method and the URL as the file has them, such as `PUT http://app/orders/{{id}}`. */
export function lineOf({ method, url }: Request, reader: Reader): string {
  const texts = url.map((part) => {
    if (part.from === "file") return part.text;
    return part.from === "id" ? "{{id}}" : "…";
  });
  return clipped(cleaned(`${method} ${texts.join("").replace(/\/\/[^/]*@/, "//")}`, reader));
}

/** The value of an option or a variable in a script. A quoted one may have further ones inside. */
const OPTION_VALUE =
  /(?:(?<=\s)(?:-\w\s*|--[\w-]+[=\s])|\w=)(?="([^"]{4,})"|'([^']{4,})'|([^\s"';|&()<>]{4,}))/g;

/**
 * The body of the reply. A command's output counts only if it has failed, and then lacks the values
 * of the command's options and variables.
 */
export function outputOf({ request: { command }, reply }: Exchange): string {
  const { body = "", exitStatus } = reply ?? {};
  if (command?.kind !== "exec") return body;
  if (!exitStatus) return "";
  return [...command.script.matchAll(OPTION_VALUE)].reduce(
    (text, [, ...value]) => text.replaceAll(value.join(""), HIDDEN),
    body,
  );
}

/**
 * The request's line and body, and the reply's. Leaves out headers, and the body of a setup or a
 * command, which may spell out a password.
 */
export function partsOf(
  exchange: Exchange,
  reader: Reader,
  aroundId?: number,
): readonly [target: string, sent: string, status: string, received: string] {
  const { request, id, values, reply, failure } = exchange;
  const isSetup = reader.application.file.setup.includes(request);
  const secrets = request.parts.filter(isSecret).map((part) => [part, HIDDEN] as const);
  const masked = new Map([...values, ...secrets]);
  const { status, exitStatus, headers, body = "", bytes } = reply ?? {};
  const message = reply ?? { body };
  const hidesValues = isSetup && (status ?? 0) < 400 && !hasErrors(message) && body !== "";
  const location = isSetup || !headers?.location ? "" : ` Location: ${headers.location}`;
  const isFile = bytes !== undefined && isSuccess(status ?? 0);
  const text = hidesValues ? mapLeaves(jsonOf(message) ?? "", () => HIDDEN) : outputOf(exchange);
  const clean = (line: string): string => cleaned(line, reader);
  return [
    clean(`${request.method} ${render(request.url, id, masked).replace(/\/\/[^/]*@/, "//")}`),
    clean(isSetup || request.command ? "" : render(request.body, id, masked)),
    exitStatus === undefined
      ? clean(`${status ?? failure?.error}${location}`)
      : `exit status ${exitStatus}${text === "" ? "" : ":"}`,
    // A crash may leave a file with its length, and only zeros in it.
    isFile || /^\0+$/.test(text)
      ? describeBytes(bytes ?? Buffer.from(text))
      : cleaned(text, reader, aroundId),
  ];
}

function describeBytes(bytes: Buffer): string {
  const isZeros = bytes.length > 0 && bytes.every((byte) => byte === 0);
  return `[${bytes.length} bytes${isZeros ? " of zeros" : ""}]`;
}

/** The path and the start of each value that breaks an `@expect`. */
function valuesAgainstRules(
  exchange: Exchange,
  reader: Reader,
): readonly (readonly [string, string])[] {
  const { request, reply } = exchange;
  const broken = reply === null ? [] : brokenFields(reply, request.expectation, exchange);
  return broken.map(([path, value]) => [
    path,
    isSecretAt(path, value) ? HIDDEN : cleaned(value, reader).slice(0, LEAD),
  ]);
}

/** @param id a long reply is quoted around it. Default: from its start */
export function quote(exchange: Exchange, reader: Reader, id?: number): QuotedExchange {
  const { request, reply } = exchange;
  const [target, sent, status, received] = partsOf(exchange, reader, id);
  // The value that a rule tests may be beyond the end of the quote.
  const broken =
    received.length > LEAD || request.command ? valuesAgainstRules(exchange, reader) : [];
  const found = broken.map(([path, value]) => `(${path} is ${value})`);
  const body = id === undefined || received.length <= LEAD * 2 ? received : around(received, id);
  const line =
    reply === null
      ? `no reply (${status})`
      : [status, ...found, body || (reply.body === "" ? "[empty]" : [])].flat().join(" ");
  const name = nameOf(request.block);
  return {
    name,
    at: request.at,
    request: clipped(`${target} ${sent}`.trim()),
    reply: clipped(line),
  };
}

function around(text: string, id: number): string {
  const index = text.indexOf(`${id}`);
  if (index < 0) return `[without the id] ${text}`;
  return index <= LEAD ? text : `…${text.slice(index - LEAD / 2)}`;
}
