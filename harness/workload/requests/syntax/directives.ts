/**
 * Reads the directives of a `.http` request file, such as `# @expect status 201`. Editors take any
 * line that they do not know for a comment. Here a dropped rule would let a run pass, so a line
 * that nearly is a directive is refused, and so is one whose request is not clear.
 */
import { distance } from "fastest-levenshtein";
import { type Line, mistake } from "./mistake.ts";
import { isRule } from "./rule-grammar.ts";

/** A header or a directive. `text` is its value. */
export interface NamedLine extends Line {
  readonly name: string;
}

/** They change what a run checks, and no editor knows them. */
export const CHECKING = ["expect", "undone", "allow", "ignore", "retry", "total"];
/** They have no value, and change how a request is sent. */
export const FLAGS = ["no-redirect", "no-cookie-jar", "retry"];
/** They only affect an editor. */
const OF_EDITORS = ["no-log", "note"];

/** For each directive, whether a text is its value. That tells a forgotten `@` from prose. */
const VALUES = new Map<string, (text: string) => boolean>([
  ["expect", isRule],
  ["undone", isRule],
  ["allow", (text) => /^(?:duplicates|partial|loss\s*[\d.]+\s*[a-z]*)$/i.test(text)],
  ["ignore", (text) => /^(?:\$[.[]|\w+\.\w)\S*$/.test(text)],
  ["total", (text) => /^\$(?:[.[]\S*)?$/.test(text)],
  ["name", (text) => /^(?:read|write|setup)(?:[-_][\w-]+)?$/i.test(text)],
  ["environment", () => false],
  ...FLAGS.map((name) => [name, (text: string) => text === ""] as const),
]);

const COMMENT = /^\s*(#|\/\/)/;
const COMMENTED_OUT = /^\s*(?:#|\/\/)\s+(?:#|\/\/)/;
const NAME = /^\s*(?:#+|\/{2,})\s*@(name)(?:\s*=|\s)\s*(\S.*)/;
/** `# @host = …` is a variable that was commented out. */
const DIRECTIVE = /^\s*(?:#|\/\/)\s*@([\w-]+)(?=\s|$)(?!\s*=)(.*)/;
/** The marks before a line's first word, that word, and the rest. */
const FIRST_WORD = /^(\W*)([a-z][\w-]*)(.*)/i;
/** A directive behind something else on its line. */
const TRAILING = new RegExp(String.raw`\S\s+(?:#|//)\s*@(${CHECKING.join("|")})\b`);
/** The same inside a comment or a title, and what follows it. */
const EMBEDDED = new RegExp(String.raw`\s@(${CHECKING.join("|")})\b(.*)`);
/** Also matches quoted texts, to skip the marks inside them. */
const REMARK = /"(?:[^"\\]|\\.)*"|'[^']*'|(?<=\s)(?:#|\/\/)(?:\s.*|$)/g;

export const isComment = ({ text }: Line): boolean => COMMENT.test(text);

export function isSupported({ name }: NamedLine): boolean {
  return VALUES.has(name) || OF_EDITORS.includes(name);
}

/** One wrong, missing or extra letter, or the right letters in another order. */
export function isNearly(word: string, wanted: string): boolean {
  const lettersOf = (text: string): string => Array.from(text).sort().join("");
  return distance(word, wanted) <= 1 || lettersOf(word) === lettersOf(wanted);
}

/**
 * The line's directive, without a remark. It may be one that only an editor knows.
 * @throws HarnessError BAD_SCENARIO if the line is nearly one of Faultline's
 */
export function directiveOf(line: Line): NamedLine | undefined {
  if (COMMENTED_OUT.test(line.text)) return undefined;
  const [, name, value = ""] = NAME.exec(line.text) ?? DIRECTIVE.exec(line.text) ?? [];
  const trailing = name === undefined && isComment(line) ? null : TRAILING.exec(line.text);
  if (trailing !== null)
    throw mistake(line, `@${trailing[1]} needs a line of its own`, "Put it above the request.");
  const directive = name === undefined ? undefined : { ...line, name, text: withoutRemark(value) };
  if (directive !== undefined && isSupported(directive)) return directive;
  const meant = meantBy(line);
  if (meant === undefined) return directive;
  const hint = `Start the line with "# @${meant}", followed by a space and any value. To keep it as a comment, start it with "# #".`;
  throw mistake(line, `this line is nearly the directive @${meant}`, hint);
}

function withoutRemark(value: string): string {
  return value.replace(REMARK, (token) => (/^["']/.test(token) ? token : "")).trim();
}

/** The directive that a line resembles. */
function meantBy(line: Line): string | undefined {
  const text = line.text.normalize("NFKC");
  const isInComment = isComment(line);
  const comment = withoutRemark(text.replace(/^[\s#/]*/, ""));
  if (isInComment && comment.startsWith("$") && isRule(comment)) return "expect";
  const [, embedded = "", stated = ""] = (isInComment && EMBEDDED.exec(text)) || [];
  if (VALUES.get(embedded)?.(withoutRemark(stated))) return embedded;
  const [, marks = "", typed = "", rest = ""] = FIRST_WORD.exec(text) ?? [];
  const word = typed.toLowerCase();
  const hasSign = marks.includes("@");
  const isVariable = /^\s*=/.test(rest);
  const value = withoutRemark(rest.replace(/^\s*:|\*\/\s*$/g, ""));
  const near =
    [...VALUES.keys()].find((name) => isNearly(word, name)) ??
    CHECKING.find((name) => word.startsWith(name));
  if (isInComment && hasSign && !isVariable) return near ?? (isRule(value) ? "expect" : undefined);
  if (isInComment && near !== undefined && /^\$[.[]/.test(value)) return near;
  if (isInComment && hasSign) return VALUES.has(word) ? word : undefined;
  // Any other line is prose or a body, unless it also has the directive's value.
  if (!isInComment && (!hasSign || isVariable || /["'<[{]/.test(marks))) return undefined;
  return VALUES.get(word)?.(value) ? word : undefined;
}

/** Whether it applies to one request, so that its place in the file matters. */
export function isOfOneRequest({ name }: NamedLine): boolean {
  return VALUES.has(name) && name !== "environment";
}
