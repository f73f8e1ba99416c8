/** Finds the texts that each write of a request file sends, to recognise them in replies. */
import { unescape as decoded } from "node:querystring";
import { ID_MASK } from "../../../check/requests/answers.ts";
import { nextId, withIdMasked } from "../ids.ts";
import { entriesOf, parseJson, textOfValue } from "../syntax/json.ts";
import type { Request } from "../syntax/request.ts";
import { drawValues, type Part, render, renderBytes, type Values } from "../syntax/variables.ts";
import { withTimesMasked } from "../times.ts";

const RANDOM_MASK = "{{random}}";
/** A shorter text may be a part of another by chance. */
const DISTINCTIVE_LENGTH = 8;
/** Takes the place of a short generated value, to find its field. As a number, it fits any JSON. */
const MARKER = "987654321987";
/** Bounds the search inside other values. */
const SEARCHED_MAX = 20;

type Field = readonly [key: string, text: string];

function fieldsOfJson(key: string, value: unknown): readonly Field[] {
  if (typeof value !== "object") return [[key, textOfValue(value) ?? ""]];
  return entriesOf(value).flatMap(([own, it]) =>
    fieldsOfJson(Array.isArray(value) ? key : own, it),
  );
}

function fieldsOfBody(body: string, type: string): readonly Field[] {
  const json = parseJson(body);
  if (json !== undefined) return fieldsOfJson("", json);
  if (/x-www-form-urlencoded/i.test(type)) return [...new URLSearchParams(body)];
  const boundary = /boundary="?([^";]+)/i.exec(type)?.[1];
  if (boundary === undefined) return [["", body]];
  return body.split(`--${boundary}`).map((part): Field => {
    const [head = "", ...content] = part.split("\r\n\r\n");
    return [/\bname="([^"]*)"/.exec(head)?.[1] ?? "", content.join("\r\n\r\n")];
  });
}

/** The rest of a path says where the write goes, and is no data. */
function fieldsOfUrl(url: string, id: number): readonly Field[] {
  const [path = "", query = ""] = url.split("?");
  const steps = path.split("/").filter((step) => step.includes(`${id}`));
  return [...steps.map((step): Field => ["", decoded(step)]), ...new URLSearchParams(query)];
}

const plainKey = (key: string): string => key.toLowerCase().replace(/[^a-z\d]/g, "");

function keyAt(path: string): string {
  return /([\w-]+)[^\w-]*$/.exec(path.replace("/text()", ""))?.[1] ?? "";
}

/** A number or a boolean, such as `attempts: 1`, is the write's only under the write's key. */
function identityOf(key: string, text: string): string {
  const isBare = /^(-?[\d.]+|true|false)$/.test(text);
  return isBare ? `${plainKey(key)}\0${Number(text) || text}` : text;
}

/** Whether a variable gives each write a long value of its own, as `{{$guid}}` does. */
function isRandom(part: Part): boolean {
  const samples = part.from === "dynamic" ? [part.draw(), part.draw(), part.draw()] : [];
  return new Set(samples.filter(({ length }) => length >= DISTINCTIVE_LENGTH)).size === 3;
}

export class SentTexts {
  readonly #random: readonly Part[];
  /** A short generated value is the write's only under one of these keys. */
  readonly #short: readonly Part[];
  readonly #keysOfShort: ReadonlySet<string>;
  readonly #identities: ReadonlySet<string>;
  readonly #searched: readonly string[];

  constructor(writes: readonly Request[]) {
    const parts = writes.flatMap((request) => request.parts);
    const id = nextId();
    const picked = parts.flatMap((part) => ("pick" in part ? [[part, "0"] as const] : []));
    this.#random = parts.filter(isRandom);
    this.#short = parts.filter((part) => part.from === "dynamic" && !this.#random.includes(part));
    const marked = this.#short.map((part) => [part, MARKER] as const);
    const values = new Map([...drawValues(parts), ...picked, ...marked]);
    const sent = writes.flatMap(({ url, headers, body }) => {
      const type = render(headers.find(([name]) => name === "content-type")?.[1] ?? [], id, values);
      const text = renderBytes(body, id, values).toString();
      return [...fieldsOfUrl(render(url, id, values), id), ...fieldsOfBody(text, type)];
    });
    this.#keysOfShort = new Set(
      sent.flatMap(([key, text]) => (text === MARKER ? plainKey(key) : [])),
    );
    const fields = sent
      .map(([key, text]): Field => [key, this.masked(key, text.trim(), id, values)])
      .filter(([, text]) => text !== "" && text !== ID_MASK);
    this.#identities = new Set(fields.map(([key, text]) => identityOf(key, text)));
    const texts = new Set([RANDOM_MASK, ...fields.map(([, text]) => text)]);
    const distinctive = [...texts].filter(
      (it) => it.length >= DISTINCTIVE_LENGTH && /[^\d.]/.test(it),
    );
    this.#searched = distinctive.slice(0, SEARCHED_MAX);
  }

  /** The text without what differs from one write to the next. */
  masked(path: string, text: string, id: number, drawn: Values | undefined): string {
    const isDrawn = this.#short.some((part) => drawn?.get(part) === text);
    if (isDrawn && this.#keysOfShort.has(plainKey(keyAt(path)))) return RANDOM_MASK;
    const values = this.#random.flatMap((part) => drawn?.get(part) ?? []);
    const plain = values.reduce((rest, value) => rest.replaceAll(value, RANDOM_MASK), text);
    return withTimesMasked(withIdMasked(plain, id));
  }

  /** Whether the write has sent exactly this masked value. */
  has(path: string, text: string): boolean {
    return this.#identities.has(identityOf(keyAt(path), text));
  }

  /** The texts of the write that this masked value is, or contains. */
  within(path: string, text: string): readonly string[] {
    return this.has(path, text) ? [text] : this.#searched.filter((sent) => text.includes(sent));
  }
}
