/**
 * Reduces a reply to the paths and values that concern one write, with its id masked and secrets
 * hidden. The order of rows is dropped. Replies for different writes are then mostly alike.
 */
import { createHash } from "node:crypto";
import { CONTAINER, ID_MASK, VARYING } from "../../../check/requests/answers.ts";
import type { ReplyValue } from "../../../record/request-details.ts";
import { HIDDEN } from "../../../support/secrets.ts";
import { hideCredentials, isSecretName } from "../syntax/credentials.ts";
import type { Values } from "../syntax/variables.ts";
import type { SentTexts } from "./sent-texts.ts";
import type { Part } from "./tree.ts";

/** Further values at one path are counted together, unless the write has sent them. */
const DISTINCT_MAX = 20;
const TEXT_MAX = 80;
const DIGEST_LENGTH = 8;
/** A reply may have megabytes. This much of a value is searched for credentials. */
const SEARCHED_MAX = 2_000;
const REMEMBERED_MAX = 20_000;

export interface Subject {
  readonly id: number;
  /** The values that were generated for the write. */
  readonly drawn?: Values | undefined;
  /** Further texts that differ from one write to the next, such as its key in an error. */
  readonly keys?: readonly string[];
}

/** How often each path has each text. */
type Found = Map<string, Map<string | null | undefined, number>>;

function note(found: Found, path: string, text: Part["text"]): void {
  const texts = found.get(path) ?? new Map<Part["text"], number>();
  found.set(path, texts);
  texts.set(text, (texts.get(text) ?? 0) + 1);
}

/** Adds a part, without its rows and values about other writes. */
function collect(part: Part, outer: string, id: number, found: Found): void {
  const { step, text, children, isRow, ids } = part;
  if (ids.size > 0 && !ids.has(id) && (isRow || text !== undefined)) return;
  const path = outer + step;
  if (path !== "") note(found, path, text);
  for (const child of children) collect(child, path, id, found);
}

/** Adds each row of a listing to the write that it is about. */
function deal(part: Part, outer: string, byId: ReadonlyMap<number, Found>): void {
  const { step, children, isRow, ids } = part;
  const [id] = ids;
  if (id === undefined) return;
  if (children.length > 0 && (ids.size > 1 || !isRow)) {
    for (const child of children) deal(child, outer + step, byId);
    return;
  }
  for (const own of ids) {
    const found = byId.get(own);
    if (found !== undefined) collect(part, outer, own, found);
  }
}

export class Reduction {
  readonly #sent: SentTexts;
  readonly #hideSecrets: (text: string) => string;
  readonly #shown = new Map<string, string>();

  constructor(sent: SentTexts, hideSecrets: (text: string) => string) {
    this.#sent = sent;
    this.#hideSecrets = hideSecrets;
  }

  /** For a reply about one write. */
  ofWrite(tree: Part, subject: Subject): readonly ReplyValue[] {
    const found: Found = new Map();
    collect(tree, "", subject.id, found);
    return this.#valuesOf(found, subject);
  }

  /** For a listing: the rows of each of these writes, in their order. */
  ofListing(tree: Part, subjects: readonly Subject[]): readonly (readonly ReplyValue[])[] {
    const byId = new Map(subjects.map(({ id }): [number, Found] => [id, new Map()]));
    deal(tree, "", byId);
    return subjects.map((subject) => this.#valuesOf(byId.get(subject.id) ?? new Map(), subject));
  }

  /** A text of a reply as the record may have it. */
  textOf(path: string, text: string, subject: Subject): string {
    return isSecretName(path) ? HIDDEN : this.#show(this.#masked(text, subject));
  }

  #masked(text: string, { id, drawn, keys = [] }: Subject): string {
    const masked = this.#sent.masked(text, id, drawn);
    if (keys.length === 0) return masked;
    return masked.replace(/[\w-]+/g, (word) => (keys.includes(word) ? "{{key}}" : word));
  }

  #valuesOf(found: Found, subject: Subject): readonly ReplyValue[] {
    return [...found].flatMap(([path, texts]) => this.#valuesAt(path, texts, subject));
  }

  #valuesAt(
    rawPath: string,
    texts: ReadonlyMap<Part["text"], number>,
    subject: Subject,
  ): readonly ReplyValue[] {
    const path = this.#show(rawPath, Number.POSITIVE_INFINITY);
    const values: ReplyValue[] = [];
    const rest = { count: 0, ids: 0 };
    for (const [text, count] of texts) {
      if (text === undefined || text === null) {
        values.push({ path, value: text === undefined ? CONTAINER : null, count });
        continue;
      }
      const masked = this.#masked(text, subject);
      // The lines of a text have its ids.
      const ids = path === "body" ? 0 : count * (masked.split(ID_MASK).length - 1);
      if (values.length < DISTINCT_MAX || this.#sent.has(path, masked))
        values.push({ path, count, ...this.#describe(path, masked), ...(ids > 0 && { ids }) });
      else Object.assign(rest, { count: rest.count + count, ids: rest.ids + ids });
    }
    const { count, ids } = rest;
    if (count > 0) values.push({ path, value: VARYING, count, ...(ids > 0 && { ids }) });
    return values.sort((left, right) => ((left.value ?? "") < (right.value ?? "") ? -1 : 1));
  }

  #describe(path: string, masked: string): Pick<ReplyValue, "value" | "sent"> {
    if (isSecretName(path.replaceAll("[*]", ""))) return { value: HIDDEN };
    const sent = this.#sent.within(path, masked).map((text) => this.#show(text));
    return { value: this.#show(masked), ...(sent.length > 0 && { sent }) };
  }

  /** Without secrets. A long text ends in its digest. */
  #show(text: string, lengthMax = TEXT_MAX): string {
    const known = this.#shown.get(text);
    if (known !== undefined) return known;
    const plain = this.#hideSecrets(text);
    const start = hideCredentials(plain.slice(0, SEARCHED_MAX));
    const digest = (): string =>
      createHash("sha256").update(plain).digest("hex").slice(0, DIGEST_LENGTH);
    // A slice of a string would keep all of it in memory.
    const shown = Buffer.from(
      plain.length <= lengthMax ? start : `${start.slice(0, lengthMax)}… #${digest()}`,
    ).toString();
    if (this.#shown.size >= REMEMBERED_MAX) this.#shown.clear();
    if (text.length <= SEARCHED_MAX) this.#shown.set(text, shown);
    return shown;
  }
}
