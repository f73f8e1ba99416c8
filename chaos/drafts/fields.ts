/** Splits a recorded request into fields: the single values that a draft keeps or replaces. */
import { unescape as decoded } from "node:querystring";
import { isFields } from "../../harness/record/parse.ts";
import { parseExactJson } from "../../harness/support/input/exact-json.ts";
import { isSecretName } from "../../harness/workload/requests/syntax/credentials.ts";
import type { Entry, FormPart } from "./har.ts";

export interface Field {
  readonly place: "path" | "query" | "header" | "body" | "file" | "name";
  /** Of a path's segment, the segment before it. */
  readonly name: string;
  readonly value: string;
  /** The keys that lead to it in JSON, and `password` for what a page asks for as one. */
  readonly keys: readonly string[];
  readonly isNumber: boolean;
}

/** JSON whose strings and numbers are fields. */
export type Tree =
  | { readonly field: Field }
  | { readonly literal: string }
  | { readonly items: readonly Tree[] }
  | { readonly members: readonly (readonly [string, Tree])[] };

/** The value of a form's field may be JSON too. */
export type Value = Field | { readonly json: Tree };

export interface Part extends Pick<FormPart, "name" | "contentType"> {
  /** Of an upload, the name of its file. */
  readonly value: Value;
}

export type Body =
  | { readonly kind: "none" | "binary" }
  | { readonly kind: "text"; readonly value: Value }
  | { readonly kind: "form" | "multipart"; readonly parts: readonly Part[] };

export interface Message {
  readonly segments: readonly Field[];
  readonly query: readonly Field[];
  readonly headers: readonly Field[];
  readonly body: Body;
  /** All of them. */
  readonly fields: readonly Field[];
}

/** What a browser, a proxy or a tracer adds, and what a draft writes itself. */
const NOT_OF_APPLICATION =
  /^(:|sec-|if-|accept|content-(type|length|encoding)|proxy-|x-forwarded-|x-b3-|x-datadog-|(host|cookie|user-agent|connection|keep-alive|origin|referer|cache-control|pragma|priority|dnt|te|expect|transfer-encoding|upgrade-insecure-requests|traceparent|tracestate|sentry-trace|baggage|forwarded|alt-used|x-request-type)$)/;
const HEADER_NAME = /^[a-z][\w.-]*$/;
/** Holds the digits of a number that a double would round. */
const EXACT = "\0exact";
const DEPTH_MAX = 32;

/** Undefined unless the text is an object or an array. */
export function jsonIn(text: string): object | undefined {
  if (!/^\s*[[{]/.test(text)) return undefined;
  try {
    return parseExactJson(text, (digits) => ({ [EXACT]: digits })) as object;
  } catch {
    return undefined;
  }
}

/** The strings and numbers of JSON, in its order. */
export function* leavesOf(
  json: unknown,
  depthMax = DEPTH_MAX,
  keys: readonly string[] = [],
): Generator<Field> {
  const leaf = leafOf(json, keys, "");
  if (leaf !== undefined) yield leaf;
  if (leaf !== undefined || typeof json !== "object" || keys.length >= depthMax) return;
  for (const [key, child] of Object.entries(json ?? {}))
    yield* leavesOf(child, depthMax, [...keys, key]);
}

function leafOf(json: unknown, keys: readonly string[], outer: string): Field | undefined {
  const value = isFields(json) ? json[EXACT] : json;
  if (typeof value !== "string" && typeof value !== "number") return undefined;
  const name = keys.findLast((key) => !/^\d+$/.test(key)) ?? outer;
  return { place: "body", name, value: String(value), keys, isNumber: typeof json !== "string" };
}

/** A `value` beside the `name`, `key` or `type` of a secret takes that as its key. */
function keyIn(owner: object, key: string, passwords: Entry["passwords"]): string {
  if (passwords.has(key)) return "password";
  if (key !== "value" || !isFields(owner)) return key;
  const labels = [owner["name"], owner["key"], owner["type"]].filter(
    (it) => typeof it === "string",
  );
  return labels.find(isSecretName) ?? key;
}

function treeOf(
  json: unknown,
  outer: string,
  passwords: Entry["passwords"],
  keys: readonly string[] = [],
): Tree {
  const field = leafOf(json, keys, outer);
  if (field !== undefined) return { field };
  if (typeof json !== "object" || json === null) return { literal: String(json) };
  if (keys.length >= DEPTH_MAX) return { literal: "null" };
  const members = Object.entries(json).map(
    ([key, child]) =>
      [key, treeOf(child, outer, passwords, [...keys, keyIn(json, key, passwords)])] as const,
  );
  return Array.isArray(json) ? { items: members.map(([, item]) => item) } : { members };
}

function fieldsIn(value: Value | Tree): readonly Field[] {
  if ("place" in value) return [value];
  if ("json" in value) return fieldsIn(value.json);
  if ("field" in value) return [value.field];
  if ("items" in value) return value.items.flatMap(fieldsIn);
  return "members" in value ? value.members.flatMap(([, tree]) => fieldsIn(tree)) : [];
}

function fieldOf(place: Field["place"], name: string, value: string): Field {
  return { place, name, value, keys: [], isNumber: false };
}

/** The name of a field or a member may be a secret too. */
export function fieldOfName(name: string): Field {
  return fieldOf("name", "", name);
}

function bodyOf({ type, body, parts, passwords }: Entry): Body {
  const parseValue = (name: string, text: string): Value => {
    if (passwords.has(name)) return { ...fieldOf("body", name, text), keys: ["password"] };
    const json = jsonIn(text);
    return json === undefined
      ? fieldOf("body", name, text)
      : { json: treeOf(json, name, passwords) };
  };
  if (parts.length > 0) {
    const fields = parts.map(({ name, value, fileName, contentType }) => ({
      name,
      contentType,
      value: fileName === undefined ? parseValue(name, value) : fieldOf("file", name, fileName),
    }));
    return { kind: "multipart", parts: fields };
  }
  if (body === "") return { kind: "none" };
  const isBinary = /^(image|audio|video)\/|octet-stream|pdf|zip/i.test(type);
  if (body === undefined || isBinary || body.includes("\0")) return { kind: "binary" };
  if (!/x-www-form-urlencoded/i.test(type) || jsonIn(body) !== undefined)
    return { kind: "text", value: parseValue("body", body) };
  const pairs = [...new URLSearchParams(body)];
  return {
    kind: "form",
    parts: pairs.map(([name, text]) => ({ name, value: parseValue(name, text) })),
  };
}

export function segmentsOf({ pathname }: URL): readonly Field[] {
  const texts = pathname
    .split("/")
    .slice(1)
    .map((text) => decoded(text));
  return texts.map((text, index) => fieldOf("path", texts[index - 1] ?? "", text));
}

export function messageOf(entry: Entry): Message {
  const segments = segmentsOf(entry.url);
  const query = [...entry.url.searchParams].map(([name, value]) => fieldOf("query", name, value));
  const headers = [...entry.headers]
    .filter(([name]) => HEADER_NAME.test(name) && !NOT_OF_APPLICATION.test(name))
    .map(([name, value]) => fieldOf("header", name, value));
  const body = bodyOf(entry);
  const inParts = "parts" in body ? body.parts.map(({ value }) => value) : [];
  const inBody = ("value" in body ? [body.value] : inParts).flatMap(fieldsIn);
  return { segments, query, headers, body, fields: [...segments, ...query, ...headers, ...inBody] };
}
