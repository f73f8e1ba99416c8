/** Reads a request file, and gives each of its requests a role. See docs/reference/http-files.md. */
import { basename, dirname, resolve } from "node:path";
import { messageOf } from "../../support/errors.ts";
import { MIB, readTextSync } from "../../support/input/text-file.ts";
import { addSecret } from "../../support/secrets.ts";
import { type Line, mistake, parseSyntax, type RawRequest } from "./syntax.ts";
import { compile, render, type Sources, type Template } from "./variables.ts";

export interface Request extends Pick<RawRequest, "method" | "flags"> {
  /** Its file and line. */
  readonly at: string;
  readonly url: Template;
  readonly headers: readonly (readonly [name: string, value: Template])[];
  readonly body: Template;
  /** Of the URL, the headers and the body. */
  readonly parts: Template;
}

export interface RequestFile {
  readonly setup: Request | undefined;
  /** Without a read, it is only measured, and need not write anything. */
  readonly write: Request;
  readonly read: Request | undefined;
  /** The read uses nothing of a write, so it must return them all. */
  readonly isListing: boolean;
  /** Where requests may go, each with its first line. That of the write comes first. */
  readonly origins: readonly Line[];
}

const ROLES = ["setup", "write", "read"];
const NAMES_HINT = "Name the requests with # @name setup, # @name write and # @name read.";
const SIZE = { maxBytes: MIB };

export function isRequestFile(workload = ""): boolean {
  return /\.(http|rest)$/i.test(workload) && !workload.includes("://");
}

const loaded = new Map<string, RequestFile>();

/**
 * Reads a file once. Call it only with what the user typed.
 * @param path absolute
 * @throws HarnessError BAD_SCENARIO with the line of the mistake; UsageError if it is unreadable
 */
export function requestFileAt(path: string): RequestFile {
  // biome-ignore lint/style/noProcessEnv: the file names variables of the user's environment
  const file = loaded.get(path) ?? parseRequestFile(readTextSync(path, SIZE), path, process.env);
  loaded.set(path, file);
  return file;
}

export function parseRequestFile(text: string, path: string, env: Sources["env"]): RequestFile {
  const { requests, variables } = parseSyntax(text, basename(path));
  const roles = rolesOf(requests);
  const sources = { variables, env, folder: dirname(path) };
  const [setup, write, read] = ROLES.map((role, index) => {
    const raw = roles.get(role);
    const earlier = ROLES.slice(0, index).filter((it) => roles.has(it));
    return raw && requestOf(raw, sources, earlier);
  });
  if (write === undefined)
    throw mistake({ at: `${basename(path)}:1` }, "the file has no request", NAMES_HINT);
  const uses = ({ parts }: Request, source: string): boolean =>
    parts.some((it) => it.from === source);
  if (read !== undefined && !uses(write, "id"))
    throw mistake(write, "the write must send {{id}}, by which the read finds it");
  const all = [write, setup ?? [], read ?? []].flat();
  const origins = all.flatMap((it) => originOf(it, it === read));
  for (const part of all.flatMap(({ parts }) => parts)) {
    // Records name the services, so an address is no secret.
    if (part.from === "environment" && !origins.some((it) => it.text.includes(part.text)))
      addSecret(part.text);
  }
  const isListing = read !== undefined && !uses(read, "id") && !uses(read, "write");
  return { setup, write, read, isListing, origins };
}

/** The only request besides a setup is the write, whether or not it has that name. */
function rolesOf(requests: readonly RawRequest[]): ReadonlyMap<string, RawRequest> {
  const nameOf = ({ name, title }: RawRequest): string => name?.text ?? title.toLowerCase();
  const others = requests.filter((it) => nameOf(it) !== "setup");
  const roles = new Map<string, RawRequest>();
  for (const request of requests) {
    const isOnly = requests.length === 1 || (others.length === 1 && others[0] === request);
    const role = isOnly ? "write" : nameOf(request);
    const line = request.name ?? request.url;
    const why = request.name ? `"${role}" is not setup, write or read` : "the request has no name";
    if (!ROLES.includes(role)) throw mistake(line, why, NAMES_HINT);
    if (roles.has(role)) throw mistake(line, `there is already a request named ${role}`);
    roles.set(role, request);
  }
  return roles;
}

/** @param earlier the requests whose values it may use */
function requestOf(raw: RawRequest, sources: Sources, earlier: readonly string[]): Request {
  const header = (name: string) => raw.headers.find((it) => it.name.toLowerCase() === name);
  const [host, login, kind] = ["host", "authorization", "x-request-type"].map(header);
  if (login !== undefined && /^(digest|aws|cognito|ntlm|negotiate)\s+[^\s=]+\s/i.test(login.text))
    throw mistake(login, "of the editors' logins, only Basic is supported");
  if (kind?.text.toLowerCase() === "graphql")
    throw mistake(kind, "GraphQL requests are not supported", 'Send {"query": "…"} as JSON.');
  const address = host !== undefined && raw.url.text.startsWith("/") ? compile(host, sources) : [];
  const url = [...address, ...compile(raw.url, sources)];
  const headers = raw.headers.map((it) => [it.name.toLowerCase(), compile(it, sources)] as const);
  const body = bodyOf(raw.body, header("content-type")?.text ?? "", sources);
  const parts = [...url, ...headers.flatMap(([, value]) => value), ...body];
  for (const part of parts) {
    if ("pick" in part && !earlier.includes(part.from))
      throw mistake(part, `{{${part.text}}} needs an earlier request named ${part.from}`);
  }
  return { at: raw.url.at, method: raw.method, flags: raw.flags, url, headers, body, parts };
}

function bodyOf(lines: readonly Line[], type: string, sources: Sources): Template {
  const isForm = /x-www-form-urlencoded/i.test(type);
  const newline = /^multipart\//i.test(type) ? "\r\n" : isForm ? "" : "\n";
  return lines.flatMap((line, index) => {
    const text = isForm ? line.text.trim().replace(/ ?([=&]) ?/g, "$1") : line.text;
    const isEnded = index < lines.length - 1 || /^multipart\/|ndjson/i.test(type);
    const content = included(line, sources.folder) ?? text;
    return compile({ ...line, text: content + (isEnded ? newline : "") }, sources);
  });
}

/** The text of `< ./file`. Undefined for any other line. */
function included(line: Line, folder: string): string | undefined {
  const [, encoding, path] = /^<(?:@(\w*))?\s+(\S.*)/.exec(line.text) ?? [];
  if (path === undefined) return undefined;
  try {
    const text = readTextSync(resolve(folder, path.trim()), SIZE);
    if (/^(utf8)?$/.test(encoding ?? "") && !/[\0\ufffd]/.test(text)) return text;
    throw new Error("only files of UTF-8 text can be sent");
  } catch (error: unknown) {
    throw mistake(line, messageOf(error));
  }
}

/** A URL without a scheme is `http`. One that is only a path is relative to `base`. */
export function urlOf(text: string, base?: string): URL | null {
  const full = /^\/|^[a-z]+:\/\//i.test(text) ? text : `http://${text}`;
  const url = URL.canParse(full, base) ? new URL(full, base) : null;
  return url !== null && /^https?:$/.test(url.protocol) ? url : null;
}

/** @param mayFollow the whole URL may be one that the write returned */
function originOf({ url, at }: Request, mayFollow: boolean): readonly Line[] {
  const end = url.findIndex(({ from }) => from !== "file" && from !== "environment");
  const start = render(end < 0 ? url : url.slice(0, end), 0, new Map());
  if (start === "" && mayFollow) return [];
  const origin = urlOf(start)?.origin;
  if (origin !== undefined) return [{ text: origin, at }];
  throw mistake({ at }, "the URL must start like http://shop:8080/");
}
