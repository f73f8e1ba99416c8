/**
 * The `.http` format of VS Code's REST Client and of JetBrains. `parseSyntax` splits a file into
 * blocks, and refuses only a directive that would be lost. `parseRequest` then reads each block
 * that will be sent, so a request that is ignored may use any feature of its editor.
 */
import {
  directiveOf,
  FLAGS,
  isComment,
  isOfOneRequest,
  isSupported,
  type NamedLine,
} from "./directives.ts";
import { type Line, mistake } from "./mistake.ts";
import { type Script, takeScripts } from "./scripts.ts";

/** The text of one request, between two lines with `###`. */
export interface Block {
  /** Its place in the file, from 0. */
  readonly index: number;
  /** From `# @name`. */
  readonly names: readonly Line[];
  /** What follows `###`. JetBrains takes it as the name. */
  readonly title: string;
  readonly start: Line;
  /** The headers and the body, with the comments among them. */
  readonly rest: readonly Line[];
  readonly directives: readonly NamedLine[];
  readonly scripts: readonly Script[];
}

/** A line such as `@host = shop`. `text` is its value. */
export interface Definition extends Line {
  /** The index of the first block that follows it. */
  readonly before: number;
}

export interface Syntax {
  readonly blocks: readonly Block[];
  readonly variables: ReadonlyMap<string, readonly Definition[]>;
  /** From `# @environment`, anywhere in the file. */
  readonly environment: Line | undefined;
}

export interface RawRequest {
  readonly flags: readonly string[];
  readonly method: string;
  readonly url: Line;
  readonly headers: readonly NamedLine[];
  readonly body: readonly Line[];
  /** Comments inside the body. The editors do not send them either. */
  readonly dropped: readonly Line[];
}

const SEPARATOR = /^\s*#{3,}(?!\s*@name\b)(.*)/;
const VARIABLE = /^\s*@([^\s=]+)\s*=(.*)/;
const METHOD =
  /^(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS|PROPFIND|PROPPATCH|MKCOL|MKCALENDAR|REPORT|SEARCH|COPY|MOVE|LOCK|UNLOCK)\s+/i;
const COMMAND = /^\s*(COUNT|EXEC)(?:\s+(.*))?$/i;
const HEADER = /^\s*([\w!$%&'*+.^`|~-]+)\s*:(.*)/;
/** Tells an editor where to save a reply, or where it saved one. */
const RESPONSE_FILE = /^(?:>>!?|<>)\s/;

export function parseSyntax(text: string, file: string): Syntax {
  const blocks: Block[] = [];
  const variables = new Map<string, Definition[]>();
  let environment: Line | undefined;
  const sections = sectionsOf(text, file);
  const last = sections.findLast(({ lines }) => lines.some(isOfRequest));
  for (const section of sections) {
    const { scripts, lines, marked } = partsOf(section.lines);
    const first = lines.findIndex(isOfRequest);
    const end = lines.findLastIndex(isOfRequest) + 1;
    const index = blocks.length;
    for (const [place, line] of lines.entries()) {
      const [, name, value = ""] = VARIABLE.exec(line.text) ?? [];
      if (name === undefined || (place > first && place < end)) continue;
      const before = first >= 0 && place >= end ? index + 1 : index;
      const definition = { ...line, text: value.trim(), before };
      variables.set(name, [...(variables.get(name) ?? []), definition]);
    }
    const directives = marked.flatMap((line) => directiveOf(line) ?? []);
    refuseMisplaced(marked, section === last);
    for (const line of directives.filter(({ name }) => name === "environment")) {
      environment ??= line;
      if (line.text !== environment.text)
        throw mistake(line, `${environment.at} already chooses an environment`, "Keep one line.");
    }
    const [start, ...rest] = lines.slice(first, end);
    if (start === undefined) continue;
    const names = directives.filter(({ name, text }) => name === "name" && text !== "");
    blocks.push({ index, names, title: section.title, start, rest, directives, scripts });
  }
  return { blocks, variables, environment };
}

/**
 * Takes out what only an editor acts on, unless it is in a shell command.
 * @returns `marked` are the lines among which directives are looked for
 */
function partsOf(all: readonly Line[]): { scripts: Script[]; lines: Line[]; marked: Line[] } {
  const { scripts, others } = takeScripts(all);
  const lines = others.filter((line) => !RESPONSE_FILE.test(line.text));
  const start = lines.find(isOfRequest);
  if (start === undefined || !isCommand({ start })) return { scripts, lines, marked: lines };
  const head = takeScripts(all.slice(0, all.indexOf(start) + 1));
  const body = all.slice(all.indexOf(start) + 1);
  const marked = body.filter((line) => !isComment(line) || line.text.includes("@"));
  return {
    scripts: head.scripts,
    lines: [...head.others, ...body],
    marked: [...head.others, ...marked],
  };
}

/** Whether it is a `COUNT` or an `EXEC`. */
export function isCommand({ start }: Pick<Block, "start">): boolean {
  return COMMAND.test(start.text);
}

function sectionsOf(text: string, file: string): readonly { title: string; lines: Line[] }[] {
  const sections = [{ title: "", lines: [] as Line[] }];
  for (const [index, content] of text.split(/\r\n?|\n/).entries()) {
    const title = SEPARATOR.exec(content)?.[1]?.trim();
    if (/^\s*###/.test(content)) sections.push({ title: title ?? "", lines: [] });
    // A title with `@retry` is kept as a line, to be refused like other near misses.
    if (title === undefined || title.includes("@"))
      sections.at(-1)?.lines.push({ text: content, at: `${file}:${index + 1}` });
  }
  return sections;
}

const isBlank = ({ text }: Line): boolean => text.trim() === "";

function isOfRequest(line: Line): boolean {
  return !isBlank(line) && !isComment(line) && !VARIABLE.test(line.text);
}

/**
 * Refuses a directive that may be meant for the request after the next `###`.
 * @param lines those between two lines with `###`
 * @param isLast no request follows them
 */
function refuseMisplaced(lines: readonly Line[], isLast: boolean): void {
  const first = lines.findIndex(isOfRequest);
  const hint = "Put it below the ### of its request, and above the line with the URL.";
  for (const [place, line] of lines.entries()) {
    const directive = directiveOf(line);
    if (directive === undefined || !isOfOneRequest(directive)) continue;
    const below = lines.slice(place + 1);
    if (first < 0 && !below.some(isCommentedOutRequest))
      throw mistake(line, `this @${directive.name} belongs to no request`, hint);
    if (first < 0 || place < first || isLast) continue;
    if (lines.slice(first, place).some(isBlank) || below.every(isComment))
      throw mistake(line, `this @${directive.name} stands between two requests`, hint);
  }
}

function isCommentedOutRequest({ text }: Line): boolean {
  return /^\s*(?:#|\/\/)\s*(?:(?:[A-Z]+\s+)?(?:https?:\/\/|\{\{)|[A-Z]+\s+\/)/.test(text);
}

/** @throws HarnessError BAD_SCENARIO with the line of what is not supported */
export function parseRequest(block: Block): RawRequest {
  const { start } = block;
  const flags = flagsOf(block);
  if (isCommand(block)) return parseCommand(block, flags);
  const blank = block.rest.findIndex(isBlank);
  const head = block.rest
    .slice(0, blank < 0 ? undefined : blank)
    .filter((line) => !isComment(line));
  let target = start.text.trim();
  while (continuesUrl(target, head[0]?.text ?? "")) target += head.shift()?.text.trim();
  const [prefix = "", method = "GET"] = METHOD.exec(target) ?? [];
  const script = /^<\s+(\S+\.js)$/.exec(start.text.trim())?.[1];
  if (script !== undefined) {
    const hint = "Remove this line, and define its variables with lines such as @key = {{$guid}}.";
    throw mistake(start, `the script in ${script} is neither read nor run`, hint);
  }
  if (prefix === "" && /^([a-z]+|<)(\s|$)/i.test(target))
    throw mistake(start, "expected a request such as POST http://shop:8080/orders");
  if (/\sHTTP\/[23]/i.test(target)) throw mistake(start, "only HTTP/1.1 is supported");
  const address = target.slice(prefix.length).replace(/\sHTTP\/[\d.]+$/i, "");
  const url = { ...start, text: address.trim() };
  const headers = head.map(headerOf);

  const tail = blank < 0 ? [] : block.rest.slice(blank);
  const body = tail.filter((line) => !isComment(line));
  refuseSecond(body, /^[A-Z]{3,10} +(https?:\/\/|\{\{)|^(COUNT|EXEC) +[\w.-]+( +\/\S*)?\s*$/);
  while (body[0] !== undefined && isBlank(body[0])) body.shift();
  const dropped = tail.filter(isComment);
  return { flags, method: method.toUpperCase(), url, headers, body, dropped };
}

function parseCommand({ start, rest }: Block, flags: readonly string[]): RawRequest {
  const [, method = "", target = ""] = COMMAND.exec(start.text) ?? [];
  const body = rest.slice(Math.max(0, rest.findIndex(isOfRequest)));
  refuseSecond(body, /^[A-Z]{3,10} +https?:\/\/|^(COUNT|EXEC) +[\w.-]+( +\/\S*)?\s*$/);
  const handler = body.find(({ text }) => /^\s*>\s*\{%/.test(text));
  if (handler !== undefined) {
    const hint = "Use its output directly, as in {{setup.response.body}}.";
    throw mistake(handler, "a command cannot have a script", hint);
  }
  const url = { ...start, text: target.trim() };
  return { flags, method: method.toUpperCase(), url, headers: [], body, dropped: [] };
}

function refuseSecond(body: readonly Line[], start: RegExp): void {
  const second = body.find(({ text }) => start.test(text));
  if (second !== undefined) throw mistake(second, "a line with ### must come before this request");
}

function continuesUrl(url: string, line: string): boolean {
  return /^\s*[?&]|^\s+\//.test(line) || (/[?&]$/.test(url) && /^\s+[^\s:=]+=/.test(line));
}

function flagsOf({ names: [, secondName], directives }: Block): readonly string[] {
  if (secondName !== undefined) {
    const hint = "Put a line with ### between two requests.";
    throw mistake(secondName, "a request has one name", hint);
  }
  const unknown = directives.find((directive) => !isSupported(directive));
  if (unknown !== undefined) throw mistake(unknown, `@${unknown.name} is not supported`);
  const flag = directives.find(({ name, text }) => FLAGS.includes(name) && text !== "");
  if (flag !== undefined)
    throw mistake(flag, `@${flag.name} takes no value`, `Write # @${flag.name} alone.`);
  return directives.map(({ name }) => name).filter((name) => FLAGS.includes(name));
}

function headerOf(line: Line): NamedLine {
  const [, name, value = ""] = HEADER.exec(line.text) ?? [];
  if (name !== undefined) return { ...line, name, text: value.trim() };
  throw mistake(line, "expected a header", "Put an empty line before the body.");
}
