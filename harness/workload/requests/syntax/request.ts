/**
 * Compiles one request of a `.http` file into templates (`compileRequest`), and fills them with
 * values to give the headers and body to send (`renderMessage`).
 */
import { resolve } from "node:path";
import type { ReadDescription } from "../../../record/request-details.ts";
import { messageOf } from "../../../support/errors.ts";
import { addSecret } from "../../../support/secrets.ts";
import type { HttpRequest } from "../../clients/http.ts";
import type { AllowedName } from "./allowances.ts";
import { type Command, compileCommand } from "./commands.ts";
import { type Expectation, ofCommand, parseExpectation, rulesOf } from "./expectations.ts";
import { type Line, mistake } from "./mistake.ts";
import { type Block, isCommand, parseRequest, type RawRequest } from "./syntax.ts";
import {
  Compiler,
  render,
  renderBytes,
  type Sources,
  type Template,
  type Values,
} from "./variables.ts";

export interface Request extends Pick<RawRequest, "method" | "flags"> {
  readonly block: Block;
  /** Its file and line. */
  readonly at: string;
  /** Present for a `COUNT` or an `EXEC`. `url` is then the rest of its first line. */
  readonly command?: Command;
  readonly url: Template;
  readonly headers: readonly (readonly [name: string, value: Template])[];
  readonly body: Template;
  /** All template parts of the URL, the headers, the body and the rules. */
  readonly parts: Template;
  readonly expectation: Expectation;
  /** From `# @undone`, which only a read has. A reply that meets all of it counts as absent. */
  readonly undone: Expectation | undefined;
  /** The texts of those lines. */
  readonly undoneRules: readonly string[];
  /** From `# @expect body == < ./file`. A reply shows a write if it has these bytes. */
  readonly content: Template | undefined;
  /** The texts of its rules: those of `expectation`, and then that of `content`. */
  readonly rules: readonly string[];
  /** Notes for the user on the parts of the request that are not sent or not run. */
  readonly notes: readonly string[];
}

/** Until the proof, one that states an invariant counts as a listing. */
export interface Read
  extends Request,
    Pick<ReadDescription, "name" | "by" | "allows" | "totals" | "ignores"> {
  /** What it takes from a write, also through the earlier reads whose replies it uses. */
  readonly ownParts: Template;
  readonly allowedNames: readonly AllowedName[];
  readonly ignoredNames: readonly AllowedName[];
}

const SAME_BYTES = /^body\s+==\s+(<\s.*)/;
/** In the 207 of such a request, a part with 404 is only a property that is not set. */
const QUERIES = ["GET", "PROPFIND", "REPORT", "SEARCH"];

export const DEFAULT_HEADERS = { accept: "*/*", "user-agent": "faultline" };

/** @throws HarnessError BAD_SCENARIO */
export function compileRequest(block: Block, sources: Sources): Request {
  const raw = parseRequest(block);
  const compiler = new Compiler(sources, block);
  const sent = isCommand(block)
    ? { headers: [], ...compileCommand(block, withScript(raw, sources), compiler, sources) }
    : compileHttp(raw, compiler, sources);
  const message = [...sent.url, ...sent.headers.flatMap(([, value]) => value), ...sent.body];
  const { method, flags } = raw;
  const rules = compileRules(block, method, compiler, sources);
  const conditions = [...rules.expectation.conditions, ...(rules.undone?.conditions ?? [])];
  const random = conditions.find(({ parts }) =>
    parts.some((part) => part.from === "dynamic" && !message.includes(part)),
  );
  if (random !== undefined) {
    const hint = "Use a value that was sent, as in {{write.request.body.$.key}}.";
    throw mistake(random, "this rule has a generated value that its request does not send", hint);
  }
  const parts = [...message, ...conditions.flatMap((condition) => condition.parts)];
  const notes = notesOn(block, raw);
  return { block, at: raw.url.at, method, flags, ...sent, parts, ...rules, notes };
}

/** A command that is only `< ./file` is that file. Among other lines, `<` is the shell's. */
function withScript(raw: RawRequest, sources: Sources): RawRequest {
  const [line, second] = raw.body;
  const include = line && !second ? parseInclude(line.text, sources.folder) : undefined;
  if (line === undefined || include === undefined) return raw;
  const texts = contentOf(line, include.file, sources).toString().split(/\r?\n/);
  return { ...raw, body: texts.map((text) => ({ ...line, text })) };
}

function compileHttp(
  raw: RawRequest,
  compiler: Compiler,
  sources: Sources,
): Pick<Request, "url" | "headers" | "body"> {
  const header = (wanted: string): Line | undefined =>
    raw.headers.find(({ name }) => name.toLowerCase() === wanted);
  const login = header("authorization");
  if (login !== undefined && /^(digest|aws|cognito|ntlm|negotiate)\s+[^\s=]+\s/i.test(login.text))
    throw mistake(login, "of the editors' logins, only Basic is supported");
  const kind = header("x-request-type");
  if (kind?.text.toLowerCase() === "graphql")
    throw mistake(kind, "GraphQL requests are not supported", 'Send {"query": "…"} as JSON.');
  const host = header("host");
  const address = host !== undefined && raw.url.text.startsWith("/") ? compiler.compile(host) : [];
  const url = [...address, ...compiler.compile(raw.url)];
  const headers = raw.headers.map(
    (line) => [line.name.toLowerCase(), compiler.compile(line)] as const,
  );
  const type = render(headers.find(([name]) => name === "content-type")?.[1] ?? [], 0, new Map());
  return { url, headers, body: compileBody(raw.body, type, compiler, sources) };
}

function compileRules(
  block: Block,
  method: string,
  compiler: Compiler,
  sources: Sources,
): Pick<Request, "expectation" | "content" | "rules" | "undone" | "undoneRules"> {
  const isRead = sources.roles.reads.includes(block);
  const isChange = sources.roles.writes.includes(block) && !QUERIES.includes(method);
  const lines = block.directives.filter(({ name }) => name === "expect");
  const [sameBytes, second] = lines.filter(({ text }) => SAME_BYTES.test(text));
  if (second !== undefined) throw mistake(second, "a reply can equal only one file");
  const others = lines.filter((rule) => rule !== sameBytes);
  const parse = (rules: readonly Line[], isOfChange = false): Expectation =>
    isCommand(block) ? ofCommand(rules, compiler) : parseExpectation(rules, compiler, isOfChange);
  const expectation = parse(others, isChange);
  const content = sameBytes && compileContent(sameBytes, compiler, sources);
  if (sameBytes !== undefined && !isRead)
    throw mistake(sameBytes, "only a read can require the bytes of a file");
  const undoneLines = block.directives.filter(({ name }) => name === "undone");
  const [firstUndone] = undoneLines;
  if (firstUndone !== undefined && !isRead)
    throw mistake(firstUndone, "@undone applies only to a read", "Put it above the read.");
  return {
    expectation,
    content,
    rules: [...rulesOf(expectation), ...(sameBytes ? [sameBytes.text] : [])],
    undone: firstUndone && parse(undoneLines),
    undoneRules: undoneLines.map(({ text }) => text),
  };
}

function compileContent(rule: Line, compiler: Compiler, sources: Sources): Template {
  const line = { ...rule, text: SAME_BYTES.exec(rule.text)?.[1] ?? "" };
  const content = included(line, compiler, sources) ?? [];
  if (content.every(({ from }) => ["file", "environment", "bytes", "id"].includes(from)))
    return content;
  throw mistake(rule, "the file has a variable that changes, so no reply can equal it");
}

function notesOn({ scripts }: Block, { dropped }: RawRequest): readonly string[] {
  const notes = dropped
    .slice(0, 1)
    .map(({ at }) => `${at}: a line of a body that starts with # or // is a comment, and not sent`);
  for (const { at, file, isPartlySkipped, variables } of scripts) {
    if (file !== undefined) notes.push(`${at}: the script in ${file} is neither read nor run`);
    else if (isPartlySkipped)
      notes.push(`${at}: the script is not run, so its assertions are skipped`);
    if (variables.has("id"))
      notes.push(`${at}: {{id}} is the id of a write; give the script's variable another name`);
  }
  return notes;
}

/** The lines as they are sent, with their line ends. */
function compileBody(
  lines: readonly Line[],
  type: string,
  compiler: Compiler,
  sources: Sources,
): Template {
  const isForm = /x-www-form-urlencoded/i.test(type);
  const newline = /^multipart\//i.test(type) ? "\r\n" : isForm ? "" : "\n";
  return lines.flatMap((line, index) => {
    const text = isForm ? line.text.trim().replace(/ ?([=&]) ?/g, "$1") : line.text;
    const isEnded = index < lines.length - 1 || /^multipart\/|ndjson/i.test(type);
    const parts = included(line, compiler, sources) ?? compiler.compile({ ...line, text });
    return isEnded ? [...parts, { from: "file", text: newline } as const] : parts;
  });
}

/** The file that a line `< ./file` names. Undefined for any other line. */
export function parseInclude(
  text: string,
  folder: string,
): { readonly file: string; readonly encoding: string } | undefined {
  const [, encoding = "", path] = /^<(?:@(\w*))?\s+(\S.*)/.exec(text) ?? [];
  if (path === undefined) return undefined;
  return { file: resolve(folder, path.trim().replaceAll("\\", "/")), encoding };
}

/** The content of `< ./file`. Undefined for any other line. */
function included(line: Line, compiler: Compiler, sources: Sources): Template | undefined {
  const include = parseInclude(line.text, sources.folder);
  if (include === undefined) return undefined;
  const content = contentOf(line, include.file, sources);
  const isUtf8 = /^(utf8)?$/.test(include.encoding);
  if (typeof content === "string" && isUtf8) return compiler.compile({ ...line, text: content });
  // Text in another encoding would go out with its variables unfilled.
  const isOtherText = !content.includes("\0") && /\{\{[ -z]+\}\}/.test(content.toString());
  if (typeof content === "string" || isOtherText || line.text.startsWith("<@"))
    throw mistake(line, "only files of UTF-8 text can have variables", "Save the file as UTF-8.");
  return [{ from: "bytes", text: `[${content.length} bytes]`, bytes: content }];
}

function contentOf(line: Line, file: string, { inputs }: Sources): string | Buffer {
  try {
    return inputs.content(file);
  } catch (error: unknown) {
    throw mistake(line, messageOf(error));
  }
}

export type Outgoing = Omit<HttpRequest, "url">;

export function renderMessage(request: Request, id: number, values: Values): Outgoing {
  const own = new Map<string, string>();
  for (const [name, template] of request.headers) {
    // A token that is a whole body may end with a newline.
    const all = [own.get(name) ?? [], render(template, id, values).trim()].flat();
    own.set(name, all.join(name === "cookie" ? "; " : ", "));
  }
  own.delete("content-length");
  const [, user, password] =
    /^basic +([^\s:]+)[ :](.*)/i.exec(own.get("authorization") ?? "") ?? [];
  if (user !== undefined) {
    const login = Buffer.from(`${user}:${password}`).toString("base64");
    addSecret(login);
    own.set("authorization", `Basic ${login}`);
  }
  const headers = { ...DEFAULT_HEADERS, ...Object.fromEntries(own) };
  const { method, body, content } = request;
  const isBinary = body.some(({ from }) => from === "bytes");
  return {
    method,
    headers,
    body: render(body, id, values),
    ...(isBinary && { bytes: renderBytes(body, id, values) }),
    ...(content && { needsBytes: true }),
  };
}

/** A URL without a scheme is `http`. One that is only a path is relative to `base`. */
export function urlOf(text: string, base?: string): URL | null {
  const full = /^\/|^[a-z]+:\/\//i.test(text) ? text : `http://${text}`;
  const url = URL.canParse(full, base) ? new URL(full, base) : null;
  return url !== null && /^https?:$/.test(url.protocol) ? url : null;
}
