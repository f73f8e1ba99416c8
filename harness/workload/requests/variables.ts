/** The `{{variables}}` of a request file. Each is checked when the file is read. */
import { randomInt, randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { MIB, readTextSync } from "../../support/input/text-file.ts";
import { entriesOf, keysOf, parseJson, textAt } from "./json.ts";
import { type Line, mistake } from "./syntax.ts";

export interface Message {
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly body: string;
}

/** A value of an earlier exchange. */
export interface Reference extends Line {
  readonly from: "setup" | "write";
  pick(exchange: { readonly request: Message; readonly response: Message }): string | undefined;
}

type Variable =
  | Reference
  | { readonly from: "id" }
  | { readonly from: "file" | "environment"; readonly text: string }
  | { readonly from: "dynamic"; draw(): string };

export type Part = Variable & { readonly isEncoded?: boolean };
export type Template = readonly Part[];
export type Values = ReadonlyMap<Part, string>;

export interface Sources {
  readonly variables: ReadonlyMap<string, Line>;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The file's folder. */
  readonly folder: string;
}

const REFERENCE = /^([\w-]+)\.(request|response)\.(body|headers)(?:\.(.+))?$/;
/** Variables that each use the next one twice would otherwise fill the memory. */
const PARTS_MAX = 10_000;

/** @param within the file variables that are being expanded */
export function compile(line: Line, sources: Sources, within: readonly string[] = []): Template {
  const parts: Part[] = [];
  for (const [index, text] of line.text.split(/\{\{(?!\{)(.*?)\}\}/).entries()) {
    if (index % 2 === 0) parts.push({ from: "file", text });
    else parts.push(...expand({ ...line, text: text.trim() }, sources, within));
    if (parts.length > PARTS_MAX) throw mistake(line, "it has too many variables");
  }
  return parts;
}

function expand(use: Line, sources: Sources, within: readonly string[]): Template {
  const { text: name } = use;
  // `@id = 1` only lets an editor send the request.
  if (name === "id") return [{ from: "id" }];
  if (name.startsWith("$")) return [fromEnvironment(use, sources) ?? dynamic(use)];
  if (name.startsWith("%")) {
    const parts = expand({ ...use, text: name.slice(1) }, sources, within);
    return parts.map((part) => ({ ...part, isEncoded: true }));
  }
  if (within.includes(name)) throw mistake(use, `@${name} is defined by itself`);
  const defined = sources.variables.get(name);
  if (defined !== undefined) return compile(defined, sources, [...within, name]);
  if (REFERENCE.test(name)) return [reference(use)];
  const hint = `Replace it with its value, or add a line such as @${name} = value.`;
  throw mistake(use, `{{${name}}} is not defined`, hint);
}

function fromEnvironment(use: Line, { env, folder }: Sources): Part | undefined {
  const [, kind, name = ""] = /^\$(processEnv\s+|dotenv\s+|env\.)([\w.-]+)$/.exec(use.text) ?? [];
  if (kind === undefined) return undefined;
  const [isFile, path] = [kind.startsWith("dotenv"), join(folder, ".env")];
  const content = isFile && existsSync(path) ? readTextSync(path, { maxBytes: MIB }) : "";
  const text = new Map(Object.entries(isFile ? parseEnv(content) : env)).get(name);
  if (typeof text === "string") return { from: "environment", text };
  const where = isFile ? "the file .env beside it" : "the environment";
  throw mistake(use, `${name} is not set in ${where}`, `Set ${name} there.`);
}

function dynamic(use: Line): Part {
  const range =
    /^\$random(?:Int\s+(-?\d{1,14})\s+(-?\d{1,14})|\.integer\((-?\d{1,14}),\s*(-?\d{1,14})\))$/;
  const bounds = range.exec(use.text)?.slice(1).filter(Boolean).map(Number);
  const [min = 0, max = 1_000] = bounds ?? [];
  const draws: readonly (readonly [boolean, () => string | number])[] = [
    [/^\$(guid|uuid|random\.uuid)$/.test(use.text), () => randomUUID()],
    [use.text === "$timestamp", () => Math.floor(Date.now() / 1_000)],
    [/^\$(isoTimestamp|datetime iso8601)$/.test(use.text), () => new Date().toISOString()],
    [use.text === "$randomInt" || (bounds !== undefined && min < max), () => randomInt(min, max)],
  ];
  const draw = draws.find(([isMeant]) => isMeant)?.[1];
  if (draw === undefined) throw mistake(use, `{{${use.text}}} is not supported`);
  return { from: "dynamic", draw: () => String(draw()) };
}

function reference(use: Line): Reference {
  const [, from, side, section, path = "*"] = REFERENCE.exec(use.text) ?? [];
  if (from !== "setup" && from !== "write")
    throw mistake(use, `{{${use.text}}} names "${from}", but only setup and write can be used`);
  const keys = section === "headers" || path === "*" ? [] : keysOf(path);
  if (keys === null)
    throw mistake(use, `the path ${path} is not supported`, "Name one value, as in $.items[0].id.");
  const pick: Reference["pick"] = ({ request, response }) => {
    const { headers, body } = side === "request" ? request : response;
    if (section === "headers")
      return new Map(entriesOf(headers)).get(path.toLowerCase())?.toString();
    return path === "*" ? body : textAt(parseJson(body), keys);
  };
  return { ...use, from, pick };
}

/** @param values those of references, and any others that must not be computed */
export function render(template: Template, id: number, values: Values): string {
  const textOf = (part: Part): string => {
    if (part.from === "id") return String(id);
    return values.get(part) ?? (part.from === "dynamic" ? part.draw() : part.text);
  };
  return template
    .map((it) => (it.isEncoded ? encodeURIComponent(textOf(it)) : textOf(it)))
    .join("");
}
