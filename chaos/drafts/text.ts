/**
 * Spells recorded text in a request file so that it stays text. Unescaped, a recorded `{{`, `###` or
 * `< file` would be syntax, and could send a file or a variable of the user's machine.
 */
import { type Field, fieldOfName, type Tree, type Value } from "./fields.ts";

/** Recorded text, the name of a variable, or a value that only the private file may hold. */
export type Piece =
  | string
  | { readonly variable: string }
  | { readonly name: string; readonly secret: string };

/** Returns the variable that holds a secret. */
export type Hide = (name: string, secret: string) => string;
export type Fill = (field: Field) => readonly Piece[];

/** An empty variable. It separates characters that would be syntax together. */
export const NOTHING = "{{nothing}}";
export const NOTHING_DEFINED = "@nothing =";

const LINE_LENGTH_MAX = 100;
/** The start of a body's line that is neither a comment, a directive, a script nor a request. */
const PLAIN_START = /^(?![A-Z]{3,10} )(?:\s*[\p{L}\p{N}"[\]}]|\s*\{(?!\{[@\w]*\s*$)|<[?/\w])/u;
const DIRECTIVE_SIGN = /((?:#|\/\/)\s*)@/g;
const UNPRINTABLE = /[^\P{Cc}\n\t]|[\p{Cs}\u2028\u2029\ufffd]/gu;

/** For the value of a variable, in which only `{{` is syntax. */
export function withoutVariables(text: string): string {
  return text.replace(/\{(?=\{)/g, `{${NOTHING}`);
}

/** Neighbouring texts may form syntax together. */
function joined(pieces: readonly Piece[]): readonly Piece[] {
  const all: Piece[] = [];
  for (const piece of pieces) {
    const last = all.at(-1);
    if (typeof piece === "string" && typeof last === "string") all[all.length - 1] = last + piece;
    else all.push(piece);
  }
  return all;
}

function variableOf(piece: Exclude<Piece, string>, hide: Hide): string {
  return "variable" in piece ? piece.variable : hide(piece.name, piece.secret);
}

/** For a header or a body. */
export function plain(pieces: readonly Piece[], hide: Hide): string {
  const spell = (piece: Piece): string =>
    typeof piece === "string"
      ? withoutVariables(piece.replace(/\r\n?/g, "\n").replace(UNPRINTABLE, "?")).replace(
          DIRECTIVE_SIGN,
          `$1${NOTHING}@`,
        )
      : `{{${variableOf(piece, hide)}}}`;
  return joined(pieces).map(spell).join("");
}

export function bodyLines(pieces: readonly Piece[], hide: Hide): readonly string[] {
  const lines = plain(pieces, hide).split("\n");
  return lines.map((line) => (line === "" || PLAIN_START.test(line) ? line : NOTHING + line));
}

/** For a URL or a form. */
export function encoded(pieces: readonly Piece[], hide: Hide): string {
  const spell = (piece: Piece): string => {
    if (typeof piece === "string") return encodeURIComponent(Buffer.from(piece).toString());
    const variable = variableOf(piece, hide);
    return variable === "id" ? "{{id}}" : `{{%${variable}}}`;
  };
  return pieces.map(spell).join("");
}

function inString(text: string): string {
  const spelt = (found: string): string =>
    `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.stringify(text)
    .slice(1, -1)
    .replace(UNPRINTABLE, spelt)
    .replace(/(?<=\{)\{/g, spelt);
}

function ofLeaf(field: Field, fill: Fill): readonly Piece[] {
  const pieces = fill(field).map((piece) => {
    if (typeof piece === "string") return inString(piece);
    return "secret" in piece ? { ...piece, secret: inString(piece.secret) } : piece;
  });
  return field.isNumber ? pieces : ['"', ...pieces, '"'];
}

/** @param indent undefined for one line. Otherwise what does not fit a line gets several. */
function ofTree(tree: Tree, fill: Fill, indent: string | undefined): readonly Piece[] {
  if ("field" in tree) return ofLeaf(tree.field, fill);
  if ("literal" in tree) return [tree.literal];
  const inner = indent === undefined ? undefined : `${indent}  `;
  const items =
    "items" in tree
      ? tree.items.map((item) => ofTree(item, fill, inner))
      : tree.members.map(([key, item]) => [
          ...ofLeaf(fieldOfName(key), fill),
          ": ",
          ...ofTree(item, fill, inner),
        ]);
  const [open = "", close = ""] = "items" in tree ? "[]" : "{}";
  const length = items.flat().reduce((sum, it) => sum + lengthOf(it), 2 * items.length);
  // Only an outer object gets a line for each member, so that a long list stays short.
  const isBroken = inner !== undefined && length > LINE_LENGTH_MAX && inner.length <= 4;
  const separator = isBroken ? `,\n${inner}` : ", ";
  const content = items.flatMap((item, index) => (index === 0 ? item : [separator, ...item]));
  return isBroken
    ? [`${open}\n${inner}`, ...content, `\n${indent}${close}`]
    : [open, ...content, close];
}

function lengthOf(piece: Piece): number {
  if (typeof piece === "string") return piece.length;
  return ("variable" in piece ? piece.variable : piece.name).length;
}

export function piecesOf(value: Value, fill: Fill, mayBreak: boolean): readonly Piece[] {
  return "json" in value ? ofTree(value.json, fill, mayBreak ? "" : undefined) : fill(value);
}

/** The fields of a form, on one line if they fit. */
export function formLines(fields: readonly string[]): readonly string[] {
  const line = fields.join("&");
  return line.length <= LINE_LENGTH_MAX ? [line] : fields.join("\n&").split("\n");
}
