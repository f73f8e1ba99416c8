/** Finds the texts that each write of a request file sends, to recognise them in replies. */
import { unescape as decoded } from "node:querystring";
import { ID_MASK } from "../../../check/requests/answers.ts";
import { nextId, withIdMasked } from "../ids.ts";
import { entriesOf, parseJson, textOfValue } from "../syntax/json.ts";
import type { Request } from "../syntax/request.ts";
import { drawValues, type Part, render, renderBytes, type Values } from "../syntax/variables.ts";

const RANDOM_MASK = "{{random}}";
/** A shorter text may be a part of another by chance. */
const DISTINCTIVE_LENGTH = 8;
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

/** A number or a boolean, such as `attempts: 1`, is the write's only under the write's key. */
function identityOf(key: string, text: string): string {
  const isBare = /^(-?[\d.]+|true|false)$/.test(text);
  return isBare ? `${key.toLowerCase().replace(/[^a-z\d]/g, "")}\0${Number(text) || text}` : text;
}

/** Whether a variable gives each write a long value of its own, as `{{$guid}}` does. */
function isRandom(part: Part): boolean {
  const samples = part.from === "dynamic" ? [part.draw(), part.draw(), part.draw()] : [];
  return new Set(samples.filter(({ length }) => length >= DISTINCTIVE_LENGTH)).size === 3;
}

export class SentTexts {
  readonly #random: readonly Part[];
  readonly #identities: ReadonlySet<string>;
  readonly #searched: readonly string[];

  constructor(writes: readonly Request[]) {
    const parts = writes.flatMap((request) => request.parts);
    const id = nextId();
    const picked = parts.flatMap((part) => ("pick" in part ? [[part, "0"] as const] : []));
    const values = new Map([...drawValues(parts), ...picked]);
    this.#random = parts.filter(isRandom);
    const fields = writes
      .flatMap(({ url, headers, body }) => {
        const type = render(
          headers.find(([name]) => name === "content-type")?.[1] ?? [],
          id,
          values,
        );
        const text = renderBytes(body, id, values).toString();
        return [...fieldsOfUrl(render(url, id, values), id), ...fieldsOfBody(text, type)];
      })
      .map(([key, text]): Field => [key, this.masked(text.trim(), id, values)])
      .filter(([, text]) => text !== "" && text !== ID_MASK);
    this.#identities = new Set(fields.map(([key, text]) => identityOf(key, text)));
    const texts = new Set([RANDOM_MASK, ...fields.map(([, text]) => text)]);
    const distinctive = [...texts].filter(
      (it) => it.length >= DISTINCTIVE_LENGTH && /[^\d.]/.test(it),
    );
    this.#searched = distinctive.slice(0, SEARCHED_MAX);
  }

  /** The text without what differs from one write to the next. */
  masked(text: string, id: number, drawn: Values | undefined): string {
    const values = this.#random.flatMap((part) => drawn?.get(part) ?? []);
    const plain = values.reduce((rest, value) => rest.replaceAll(value, RANDOM_MASK), text);
    return withIdMasked(plain, id);
  }

  /** Whether the write has sent exactly this masked value. */
  has(path: string, text: string): boolean {
    const key = /([\w-]+)[^\w-]*$/.exec(path)?.[1] ?? "";
    return this.#identities.has(identityOf(key, text));
  }

  /** The texts of the write that this masked value is, or contains. */
  within(path: string, text: string): readonly string[] {
    return this.has(path, text) ? [text] : this.#searched.filter((sent) => text.includes(sent));
  }
}
