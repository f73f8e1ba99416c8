/**
 * Extracts the scripts of a `.http` request file. None is ever run. A call of `client.global.set`
 * that only copies a value of the reply is parsed, because that is how JetBrains users pass on a
 * token.
 */
import type { Line } from "./mistake.ts";

/** A place in a reply. `path` is a header's name, a JSONPath, or `*` for the whole body. */
export interface ReplyField {
  readonly section: "body" | "headers";
  readonly path: string;
}

/** The pieces whose concatenation a script assigns. Null if only running it would tell. */
export type Assigned = readonly (string | ReplyField)[] | null;

export interface Script {
  readonly at: string;
  /** The path in `> ./handler.js`. That file is not read. */
  readonly file: string | undefined;
  readonly variables: ReadonlyMap<string, Assigned>;
  /** It also does something else, such as an assertion. */
  readonly isPartlySkipped: boolean;
}

/** The first and last lines of a script of JetBrains, and of httpYac. */
const BRACKETS = [
  { opens: /^\s*[<>]\s*\{%/, closes: /%\}\s*$/ },
  { opens: /^\s*\{\{[@\w]*\s*$/, closes: /^\s*\}\}\s*$/ },
  // A script in a file, and an assertion of httpYac.
  { opens: /^\s*(?:>\s+\S+\.js\s*$|\?\? )/, closes: /$/ },
] as const;

/** Separates the scripts of one request from its other lines. */
export function takeScripts(lines: readonly Line[]): { scripts: Script[]; others: Line[] } {
  const scripts: Script[] = [];
  const others: Line[] = [];
  let next = 0;
  for (const [index, line] of lines.entries()) {
    if (index < next) continue;
    const closes = BRACKETS.find(({ opens }) => opens.test(line.text))?.closes;
    if (closes === undefined) {
      others.push(line);
      continue;
    }
    const last = lines.findIndex(({ text }, place) => place >= index && closes.test(text));
    next = last < 0 ? lines.length : last + 1;
    const texts = lines.slice(index, next).map(({ text }) => text);
    scripts.push(readScript(line.at, texts.join("\n")));
  }
  return { scripts, others };
}

const STRING = String.raw`"[^"\\\n]*"|'[^'\\\n]*'`;
const COMMENT = new RegExp(String.raw`(${STRING})|//.*|/\*[\s\S]*?\*/`, "g");
const SET = /(?:client\.global|request\.variables)\.set\(\s*["'`]([^"'`]+)["'`]\s*,([^;\n]*)/g;
const DECLARATION = /\b(?:const|let|var)\s+(\w+)\s*=([^;\n]*)/g;
const TERM = new RegExp(`(?:${STRING}|[^+])+`, "g");
const LITERAL = new RegExp(`^(?:${STRING})$`);
const BODY = new RegExp(String.raw`^response\.body((?:\.[\w$]+|\[(?:\d+|${STRING})\])*)$`);
const JSON_PATH = /^jsonPath\(response\.body,\s*["'](.+)["']\)$/;
const HEADER = /^response\.headers\.valueOf\(\s*["']([\w-]+)["']\s*\)$/;

function readScript(at: string, text: string): Script {
  const code = text.replace(/^\s*[<>]\s*\{%|%\}\s*$/g, "").replace(COMMENT, "$1");
  const locals = new Map<string, string>();
  for (const [, name = "", value = ""] of code.matchAll(DECLARATION)) {
    const assignments = code.match(new RegExp(String.raw`\b${name}\s*\+?=(?!=)`, "g"));
    if (assignments?.length === 1) locals.set(name, expanded(value, locals));
  }
  const variables = new Map<string, Assigned>();
  for (const [, name = "", rest = ""] of code.matchAll(SET)) {
    const terms = argumentOf(rest)?.match(TERM) ?? [];
    const pieces = terms.flatMap((term) => pieceOf(expanded(term, locals)) ?? []);
    const isRead = pieces.length > 0 && pieces.length === terms.length && !isSum(pieces);
    variables.set(name, isRead && !variables.has(name) ? pieces : null);
  }
  const remainder = code.replace(SET, "").replace(DECLARATION, "");
  const file = /^\s*>\s+(\S+\.js)\s*$/.exec(text)?.[1];
  return { at, file, variables, isPartlySkipped: /\w/.test(remainder) };
}

/** Without a string among them, `+` may add numbers. */
function isSum(pieces: NonNullable<Assigned>): boolean {
  return pieces.length > 1 && pieces.every((piece) => typeof piece !== "string");
}

/** The text before the parenthesis that ends the call. */
function argumentOf(rest: string): string | undefined {
  let depth = 0;
  for (const { 0: token, index } of rest.matchAll(new RegExp(`${STRING}|[()]`, "g"))) {
    depth += Number(token === "(") - Number(token === ")");
    if (depth < 0) return rest.slice(0, index);
  }
  return undefined;
}

/** Replaces a local variable with its value, and removes what does not change a value's text. */
function expanded(term: string, locals: ReadonlyMap<string, string>): string {
  return term
    .trim()
    .replace(/^\w+/, (name) => locals.get(name) ?? name)
    .replace("JSON.parse(response.body)", "response.body")
    .replace(/\.toString\(\)$/, "")
    .replaceAll("?.[", "[")
    .replaceAll("?.", ".");
}

function pieceOf(term: string): string | ReplyField | undefined {
  if (LITERAL.test(term)) return term.slice(1, -1);
  const header = HEADER.exec(term)?.[1];
  if (header !== undefined) return { section: "headers", path: header };
  const steps = BODY.exec(term)?.[1];
  if (steps !== undefined) return { section: "body", path: steps === "" ? "*" : `$${steps}` };
  const path = JSON_PATH.exec(term)?.[1];
  return path === undefined ? undefined : { section: "body", path };
}
