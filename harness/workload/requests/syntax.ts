/** Splits a file in the `.http` format of VS Code's REST Client and JetBrains into its requests. */
import { HarnessError } from "../../support/errors.ts";

export const SEE_REFERENCE = "See docs/reference/http-files.md.";

export interface Line {
  readonly text: string;
  /** `requests.http:12` */
  readonly at: string;
}

export interface RawRequest {
  /** From `# @name`. */
  readonly name: Line | undefined;
  /** What follows `###`. JetBrains takes it as the name. */
  readonly title: string;
  readonly flags: readonly string[];
  readonly method: string;
  readonly url: Line;
  readonly headers: readonly (Line & { readonly name: string })[];
  readonly body: readonly Line[];
}

export interface Syntax {
  readonly requests: readonly RawRequest[];
  readonly variables: ReadonlyMap<string, Line>;
}

export function mistake({ at }: Pick<Line, "at">, why: string, hint = SEE_REFERENCE): HarnessError {
  return new HarnessError("BAD_SCENARIO", `${at}: ${why}`, { hint });
}

const SEPARATOR = /^\s*#{3,}(?!\s*@name\b)(.*)/;
const COMMENT = /^\s*(#|\/\/)/;
const NAME = /^\s*(?:#+|\/{2,})\s*@name(?:\s*=|\s)\s*(\S.*)/;
/** `# @host = …` is a variable that was commented out. */
const FLAG = /^\s*(?:#|\/\/)\s*@([\w-]+)(?=\s|$)(?!\s*=)/;
/** The last two only affect the editor. */
const FLAGS = ["no-redirect", "no-cookie-jar", "no-log", "note"];
const VARIABLE = /^\s*@([^\s=]+)\s*=(.*)/;
const METHOD = /^(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)\s+/i;
const HEADER = /^\s*([\w!$%&'*+.^`|~-]+)\s*:(.*)/;
/** The last two forms are those of httpYac. */
const SCRIPT = /^\s*(?:[<>]\s*\{%|>\s+\S+\.js\s*$|\{\{[@\w]*\s*$|\?\? )/;
const OUTPUT = /^(?:>>!?|<>)\s/;

/** @throws HarnessError BAD_SCENARIO with the line of what is not supported */
export function parseSyntax(text: string, file: string): Syntax {
  const blocks = [{ title: "", lines: [] as Line[] }];
  for (const [index, content] of text.split(/\r\n?|\n/).entries()) {
    const line = { text: content, at: `${file}:${index + 1}` };
    const hint = "Use a reply's value directly, as in {{setup.response.body.$.token}}.";
    if (SCRIPT.test(content)) throw mistake(line, "scripts are not supported", hint);
    if (OUTPUT.test(content)) throw mistake(line, "response files are not supported");
    const title = SEPARATOR.exec(content)?.[1]?.trim();
    if (/^\s*###/.test(content)) blocks.push({ title: title ?? "", lines: [] });
    if (title === undefined) blocks.at(-1)?.lines.push(line);
  }
  const variables = new Map<string, Line>();
  const requests = blocks.flatMap(({ title, lines }) => {
    const code = lines.filter((it) => !COMMENT.test(it.text));
    const isRequest = (it: Line): boolean => it.text.trim() !== "" && !VARIABLE.test(it.text);
    const first = code.findIndex(isRequest);
    const count = code.findLastIndex(isRequest) + 1 - Math.max(first, 0);
    const [start, ...rest] = code.splice(first, count);
    for (const line of code) define(variables, line);
    return start === undefined ? [] : { title, ...directivesOf(lines), ...requestOf(start, rest) };
  });
  return { requests, variables };
}

/** The two editors disagree on which of two definitions applies. */
function define(variables: Map<string, Line>, { text, at }: Line): void {
  const [, name, value = ""] = VARIABLE.exec(text) ?? [];
  if (name === undefined) return;
  const earlier = variables.get(name);
  if (earlier !== undefined && earlier.text !== value.trim() && name !== "id")
    throw mistake({ at }, `@${name} already has another value, from ${earlier.at}`);
  variables.set(name, { text: value.trim(), at });
}

function directivesOf(lines: readonly Line[]): Pick<RawRequest, "name" | "flags"> {
  const flags: string[] = [];
  let name: Line | undefined;
  for (const line of lines) {
    const [given, flag] = [NAME.exec(line.text)?.[1], FLAG.exec(line.text)?.[1]];
    if (given !== undefined && name !== undefined)
      throw mistake(line, "a request has one name", "Put a line with ### between two requests.");
    if (given !== undefined) name = { ...line, text: given.trim() };
    else if (flag !== undefined && FLAGS.includes(flag)) flags.push(flag);
    else if (flag !== undefined) throw mistake(line, `@${flag} is not supported`);
  }
  return { name, flags };
}

function requestOf(start: Line, rest: Line[]): Omit<RawRequest, "name" | "flags" | "title"> {
  let target = start.text.trim();
  while (/^\s*[?&]|^\s+\//.test(rest[0]?.text ?? "")) target += rest.shift()?.text.trim();
  const [prefix = "", method = "GET"] = METHOD.exec(target) ?? [];
  if (prefix === "" && /^([a-z]+|<)(\s|$)/i.test(target))
    throw mistake(start, "expected a request such as POST http://shop:8080/orders");
  if (/\sHTTP\/[23]/i.test(target)) throw mistake(start, "only HTTP/1.1 is supported");
  const address = target.slice(prefix.length).replace(/\sHTTP\/[\d.]+$/i, "");
  const url = { ...start, text: address.trim() };
  const blank = rest.findIndex(({ text }) => text.trim() === "");
  const headers = rest.splice(0, blank < 0 ? rest.length : blank).map((line) => {
    const [, name, value = ""] = HEADER.exec(line.text) ?? [];
    if (name !== undefined) return { ...line, name, text: value.trim() };
    throw mistake(line, "expected a header", "Put an empty line before the body.");
  });
  const second = rest.find(({ text }) => /^[A-Z]{3,7} +(https?:\/\/|\{\{)/.test(text));
  if (second !== undefined) throw mistake(second, "a line with ### must come before this request");
  while (rest[0]?.text.trim() === "") rest.shift();
  return { method: method.toUpperCase(), url, headers, body: rest };
}
