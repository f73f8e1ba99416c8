/** Reads a reply as a tree, whether it is JSON, XML, HTML or text, and notes whose ids each part has. */
import { Parser } from "htmlparser2";
import { stepOfTable } from "../../../check/requests/tables.ts";
import type { HttpReply } from "../../clients/http.ts";
import type { Look, Row } from "../commands/look.ts";
import { idsIn } from "../ids.ts";
import { isSecretName } from "../syntax/credentials.ts";
import { jsonOf, textOfValue } from "../syntax/json.ts";

export interface Part {
  /** What it adds to the path of its parent. */
  readonly step: string;
  /** Null for an empty value. Undefined for an object, an array or an element. */
  readonly text: string | null | undefined;
  readonly children: readonly Part[];
  /** It is one of its parent's rows, and no field. */
  readonly isRow: boolean;
  /** The writes that it or any of its children names. */
  readonly ids: ReadonlySet<number>;
}

/** An object with more keys is a collection, whose keys are no part of a path. */
const FIELDS_MAX = 200;
/** A deeper part counts as one value. */
const DEPTH_MAX = 100;
/** Of a longer text, only the lines with an id are rows. */
const LINES_MAX = 1_000;
const NO_IDS: ReadonlySet<number> = new Set();
const NO_PARTS: readonly Part[] = [];

function idsOf(text: string): ReadonlySet<number> {
  const ids = idsIn(text);
  return ids.length === 0 ? NO_IDS : new Set(ids);
}

/** A text that names several writes gives one part for each word with an id. */
function leaves(step: string, whole: string, isRow: boolean): readonly Part[] {
  const text = /[^\0\s]/.test(whole) ? whole.trim() : null;
  const ids = idsOf(whole);
  if (ids.size < 2) return [{ step, text, children: NO_PARTS, isRow, ids }];
  return whole
    .split(/[^\w%\\-]+/)
    .map((word) => ({ step, text: word, children: NO_PARTS, isRow: true, ids: idsOf(word) }))
    .filter((word) => word.ids.size > 0);
}

function container(step: string, children: readonly Part[], isRow: boolean): Part {
  const named = children.filter(({ ids }) => ids.size > 0);
  const ids = named.length > 1 ? new Set(named.flatMap((it) => [...it.ids])) : named[0]?.ids;
  return { step, text: undefined, children, isRow, ids: ids ?? NO_IDS };
}

/** A `value` beside the `name` of a secret gets that name, so that it is hidden. */
export function stepOfKey(key: string, owner: object = {}): string {
  const name = key === "value" && "name" in owner ? String(owner.name) : "";
  const step = isSecretName(name) ? name : key;
  return /^[a-z_][\w-]*$/i.test(step) ? `.${step}` : `[${JSON.stringify(step)}]`;
}

function ofJson(step: string, value: unknown, isRow: boolean, depth: number): readonly Part[] {
  if (typeof value !== "object" || value === null)
    return leaves(step, textOfValue(value) ?? "", isRow);
  if (depth > DEPTH_MAX) return leaves(step, JSON.stringify(value), isRow);
  if (Array.isArray(value))
    return [
      container(
        step,
        value.flatMap((row) => ofJson("[*]", row, true, depth + 1)),
        isRow,
      ),
    ];
  const fields = Object.entries(value);
  const children = fields.flatMap(([key, field]) => {
    if (fields.length <= FIELDS_MAX && idsOf(key).size === 0)
      return ofJson(stepOfKey(key, value), field, false, depth + 1);
    const entry = [...leaves(".key", key, false), ...ofJson(".value", field, false, depth + 1)];
    return container("[*]", entry, true);
  });
  return [container(step, children, isRow)];
}

/** In HTML, attributes are mostly style, so only those with an id count, and an input's `value`. */
function ofMarkup(body: string, xmlMode: boolean): readonly Part[] {
  const root = { step: "", children: [] as Part[] };
  const open = [root];
  let ignoredDepth = 0;
  let text = "";
  const add = (parts: readonly Part[]): void => {
    for (const part of parts) open.at(-1)?.children.push(part);
  };
  const endText = (): void => {
    if (text.trim() !== "") add(leaves("/text()", text.replace(/\s+/g, " "), false));
    text = "";
  };
  const parser = new Parser(
    {
      onopentag(name, attributes) {
        endText();
        if (open.length > DEPTH_MAX) ignoredDepth += 1;
        else open.push({ step: `/${name}`, children: [] });
        for (const [key, value] of Object.entries(attributes))
          if (xmlMode || key === "value" || idsOf(value).size > 0)
            add(leaves(`/@${key}`, value, false));
      },
      ontext(piece) {
        text += piece;
      },
      onclosetag() {
        endText();
        const closed = ignoredDepth > 0 ? undefined : open.pop();
        ignoredDepth = Math.max(0, ignoredDepth - 1);
        if (closed !== undefined) add([container(closed.step, closed.children, true)]);
      },
    },
    { recognizeCDATA: true, xmlMode },
  );
  parser.end(body);
  endText();
  return root.children;
}

/** The whole text shows whether a file has changed, and its lines whether a row is there twice. */
function ofText(body: string): readonly Part[] {
  const all = body.split("\n");
  const lines = all.filter((line) =>
    all.length > LINES_MAX ? idsIn(line).length > 0 : line.trim() !== "",
  );
  const children = lines.flatMap((line) => leaves("/line", line, true));
  const [whole] = leaves("body", body, false);
  const part = container("body", children, false);
  return [part.ids.size < 2 ? { ...part, text: whole?.text } : part];
}

export function treeOf(reply: HttpReply): Part {
  const { body, headers } = reply;
  const json = jsonOf(reply);
  const ofBody = (): readonly Part[] => {
    if (json !== undefined) return ofJson("$", json, false, 0);
    const type = headers["content-type"] ?? "";
    const isXml = !/html/i.test(type) && (/[/+]xml\b/i.test(type) || /^\s*<\?xml\s/.test(body));
    return body.trimStart().startsWith("<") ? ofMarkup(body, isXml) : ofText(body);
  };
  const location =
    headers.location === undefined ? [] : leaves("Location", headers.location, false);
  return container("", [...ofBody(), ...location], false);
}

/** The rows of a store that hold an id. Each column is a field, however many there are. */
export function treeOfLook(look: Look, hideSecrets: (text: string) => string): Part {
  const tables = [...look].map(([name, { rowsWithIds }]) => {
    const step = stepOfTable(hideSecrets(name));
    const cellsOf = (row: Row): readonly Part[] =>
      Object.entries(row).flatMap(([key, cell]) => ofJson(stepOfKey(key), cell, false, 1));
    const rows = rowsWithIds.map((row) => container(step, cellsOf(row), true));
    return container("", rows, false);
  });
  return container("", tables, false);
}

/** The length of the longest collection whose rows are about different writes. */
export function rowsIn({ children, ids }: Part): number {
  if (ids.size < 2) return 0;
  const rows = children.filter(({ isRow }) => isRow);
  const own = rows.filter((row) => row.ids.size > 0).length > 1 ? rows.length : 0;
  return children.reduce((most, child) => Math.max(most, rowsIn(child)), own);
}
