/**
 * Reduces a reply to the paths and values that concern one write, with its id masked and secrets
 * hidden. The order of rows is dropped. Replies for different writes are then mostly alike.
 */
import { createHash } from "node:crypto";
import { CONTAINER, ID_MASK, VARYING } from "../../../check/requests/answers.ts";
import type { ReplyValue } from "../../../record/request-details.ts";
import { HIDDEN } from "../../../support/secrets.ts";
import { withNumbersMasked } from "../ids.ts";
import { hideCredentials, isSecretAt } from "../syntax/credentials.ts";
import type { Values } from "../syntax/variables.ts";
import { type Found, foundInListing, foundOfWrite } from "./own-parts.ts";
import type { SentTexts } from "./sent-texts.ts";
import type { Part } from "./tree.ts";

/** Further values at one path are counted together, unless the write has sent them. */
const DISTINCT_MAX = 20;
const SUM_DECIMALS = 6;
const TEXT_MAX = 80;
const DIGEST_LENGTH = 8;
/** A reply may have megabytes. This much of a value is searched for credentials. */
const SEARCHED_MAX = 2_000;
const REMEMBERED_MAX = 20_000;

export interface Subject {
  readonly id: number;
  /** The values that were generated for the write. */
  readonly drawn?: Values | undefined;
  /** Given for an error: the keys that were asked for. It may repeat those, and have numbers. */
  readonly keys?: readonly string[] | undefined;
}

/** Amounts may vary, and yet add up to the same. Empty unless the path has several. */
function sumAt(path: string, texts: ReadonlyMap<Part["text"], number>): readonly ReplyValue[] {
  const numbers = [...texts].filter(([text]) => /^-?\d+(\.\d+)?$/.test(text ?? ""));
  if (numbers.reduce((all, [, count]) => all + count, 0) < 2) return [];
  const sum = numbers.reduce((all, [text, count]) => all + Number(text) * count, 0);
  return [{ path: `${path}.sum()`, value: `${Number(sum.toFixed(SUM_DECIMALS))}`, count: 1 }];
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
    return this.#valuesOf(foundOfWrite(tree, subject.id), subject);
  }

  /** For a listing: the rows of each of these writes, in their order. */
  ofListing(tree: Part, subjects: readonly Subject[]): readonly (readonly ReplyValue[])[] {
    const byId = foundInListing(
      tree,
      subjects.map(({ id }) => id),
    );
    return subjects.map((subject) => this.#valuesOf(byId.get(subject.id) ?? new Map(), subject));
  }

  /** A text of a reply as the record may have it. */
  textOf(path: string, text: string, subject: Subject): string {
    return isSecretAt(path, text) ? HIDDEN : this.#show(this.#masked(path, text, subject));
  }

  #masked(path: string, text: string, { id, drawn, keys }: Subject): string {
    const masked = this.#sent.masked(path, text, id, drawn);
    if (keys === undefined) return masked;
    return withNumbersMasked(
      masked.replace(/[\w-]+/g, (word) => (keys.includes(word) ? "{{key}}" : word)),
    );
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
    /** By the texts of the write that they contain. */
    const rest = new Map<string, ReplyValue>();
    for (const [text, count] of texts) {
      if (text === undefined || text === null) {
        values.push({ path, value: text === undefined ? CONTAINER : null, count });
        continue;
      }
      const masked = this.#masked(path, text, subject);
      // The lines of a text have its ids.
      const ids = path === "body" ? 0 : count * (masked.split(ID_MASK).length - 1);
      const isSecret = isSecretAt(path, masked);
      const sent = this.#sent
        .within(path, masked)
        .map((it) => (isSecret ? HIDDEN : this.#show(it)));
      // Any other value of an input may be a form's token.
      if (path.endsWith("/input/@value") && ids === 0 && sent.length === 0) continue;
      const traits = { path, ...(sent.length > 0 && { sent }) };
      if (values.length < DISTINCT_MAX || this.#sent.has(path, masked)) {
        const value = isSecret ? HIDDEN : this.#show(masked);
        values.push({ ...traits, value, count, ...(ids > 0 && { ids }) });
        continue;
      }
      const earlier = rest.get(sent.join());
      const allIds = ids + (earlier?.ids ?? 0);
      const sums = { count: count + (earlier?.count ?? 0), ...(allIds > 0 && { ids: allIds }) };
      rest.set(sent.join(), { ...traits, value: VARYING, ...sums });
    }
    values.push(...rest.values());
    values.sort((left, right) => ((left.value ?? "") < (right.value ?? "") ? -1 : 1));
    return isSecretAt(path, "") ? values : [...values, ...sumAt(path, texts)];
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
