/**
 * Traces each value of a recorded request to the earlier request that gave it: a key in the reply to
 * a write, a name that a write has chosen, or a token in any reply.
 */
import { type Field, jsonIn, leavesOf, type Message, messageOf, segmentsOf } from "./fields.ts";
import type { Entry } from "./har.ts";
import { maySave } from "./origins.ts";
import { cookiesSetBy, pathOf, placeIn, placeInPage } from "./replies.ts";
import { keyInUrl, linksBeside } from "./url-keys.ts";
import {
  isCredential,
  isDate,
  isKeyLike,
  isKeyName,
  isNamedText,
  isOpaque,
  isPassword,
  isUuid,
  nounsOf,
  singularOf,
} from "./words.ts";

/**
 * `key` and `token`: `place` is in the source's reply. `cookie`: it is the cookie's name. `name`: the
 * source has sent the value itself.
 */
export interface Link {
  readonly kind: "key" | "token" | "cookie" | "name";
  readonly source: Entry;
  readonly place: string;
  /** The end of the field's value. A header may have a word such as `Bearer` before it. */
  readonly value: string;
  /** Of a key that only a page shows: the write beside whose text it stands. */
  readonly maker?: Entry;
}

/** The start of a URL that the reply to a write has given, as in its header `Location`. */
export interface Address extends Link {
  /** How many segments of the path it holds. */
  readonly length: number;
}

export interface Traced extends Message {
  readonly entry: Entry;
  readonly links: ReadonlyMap<Field, Link>;
  readonly address: Address | undefined;
}

/** The key of a new object is near the top of its reply. */
const KEY_DEPTH_MAX = 3;
const INDEXED_MAX = 200;
/** A token is looked for in this many replies at the start, and as many before its use. */
const SEARCHED = 200;
/** A new object's link is looked for after this many writes, in as many pages after each. */
const LISTED_MAX = 20;
const TEXTS_MAX = 3;
const ADDRESS_NAME = /^(redirect\w*|location|url|href|self)$/i;
const IN_LOCATION = "headers.Location.";
const GRAPHQL_QUERY = /"query"\s*:\s*"(?:\s|\\n)*(?:query\b|\{)/;
export const BODY_LENGTH_MAX = 65_536;

export function isWrite(entry: Entry): boolean {
  return maySave(entry) && !GRAPHQL_QUERY.test(entry.body ?? "");
}

export function isTooLong({ body = "", parts }: Entry): boolean {
  return parts.reduce((sum, { value }) => sum + value.length, body.length) > BODY_LENGTH_MAX;
}

/** The values of its cookies, and its token. */
function loginsSentBy({ headers }: Entry): readonly string[] {
  const cookies = headers.get("cookie")?.match(/(?<=(?:^|[;\n])[^=;\n]*=)[^;\n]+/g) ?? [];
  return [...cookies, ...(headers.get("authorization")?.split(" ").slice(-1) ?? [])];
}

function append<Item>(lists: Map<string, Item[]>, key: string, item: Item): void {
  const list = lists.get(key) ?? [];
  list.push(item);
  lists.set(key, list);
}

export class Tracer {
  /** The application's requests that succeeded. */
  readonly entries: readonly Entry[];
  /** The passwords, cookies and tokens that they have sent or been given. */
  readonly secrets = new Set<string>();
  /** By their value. */
  readonly #keys = new Map<string, Link[]>();
  readonly #names = new Map<string, Link[]>();
  /** By their path, without a final slash. */
  readonly #addresses = new Map<string, Link>();
  /** The texts that the user has typed into each form. */
  readonly #texts = new Map<Entry, readonly string[]>();
  readonly #traced = new Map<Entry, Traced>();

  constructor(entries: readonly Entry[]) {
    this.entries = entries;
    const visited = new Set<string>();
    for (const entry of entries) {
      visited.add(entry.url.pathname.replace(/\/$/, ""));
      const logins = [...cookiesSetBy(entry).map(([, value]) => value), ...loginsSentBy(entry)];
      for (const value of logins.filter(isOpaque)) this.secrets.add(value);
      if (!isWrite(entry) || isTooLong(entry)) continue;
      this.#indexRequest(entry);
      this.#indexReply(entry, visited);
    }
  }

  #indexRequest(source: Entry): void {
    const { fields, segments } = messageOf(source);
    const created = this.createsItsUrl(source) ? segments.at(-1) : undefined;
    const texts = fields.filter(isNamedText).map(({ value }) => value);
    if (source.status >= 300 || source.isPage) this.#texts.set(source, texts.slice(0, TEXTS_MAX));
    for (const field of fields.slice(0, INDEXED_MAX)) {
      const { value, place } = field;
      if (isPassword(field)) this.secrets.add(value);
      const isOwnKey = place === "body" && isUuid(value) && !this.#keys.has(value);
      const isName = isNamedText(field) && field.keys.length <= KEY_DEPTH_MAX && !/\s/.test(value);
      if (isName || isOwnKey || field === created)
        append(this.#names, value, { kind: "name", source, place: "", value });
    }
  }

  /**
   * Whether the user has chosen the end of its path, as for a file or a wiki's page. That page has
   * the name in its title, and its form leads back to it.
   */
  createsItsUrl(write: Entry): boolean {
    const { method, status, url, replyHeaders } = write;
    if (method === "PUT") return status === 201;
    if (replyHeaders.get("location")?.endsWith(url.pathname) !== true) return false;
    const name = segmentsOf(url).at(-1)?.value ?? "";
    const visits = this.entries.filter((entry) => entry.url.pathname === url.pathname);
    const [first = write] = visits;
    const title = /<title>([^<]*)/i.exec(first.reply)?.[1] ?? "";
    return visits.find(isWrite) === write && title.includes(name) && !this.wasGiven(name, first);
  }

  #indexReply(source: Entry, visited: ReadonlySet<string>): void {
    const addAddress = (value: string, place: string): void => {
      if (!/^(https?:\/)?\/[^?#]*$/.test(value) || !URL.canParse(value, source.url.href)) return;
      const path = new URL(value, source.url).pathname.replace(/\/$/, "");
      if (visited.has(path) || this.#addresses.has(path)) return;
      this.#addresses.set(path, { kind: "key", source, place, value });
    };
    const location = source.replyHeaders.get("location") ?? "";
    addAddress(location, "headers.Location");
    const key = keyInUrl(location);
    const isNew = key && ![...visited].some((path) => path.includes(`/${key.owner}/${key.value}`));
    if (isNew) {
      const { value, pattern } = key;
      append(this.#keys, value, { kind: "key", source, place: IN_LOCATION + pattern, value });
    }
    // A reply also repeats the key of the object's parent. Equal numbers may be of two tables.
    const given = segmentsOf(source.url).flatMap(({ value }) => (/\D/.test(value) ? value : []));
    let count = 0;
    for (const leaf of leavesOf(jsonIn(source.reply), KEY_DEPTH_MAX)) {
      count += 1;
      if (count > INDEXED_MAX) return;
      const { name, value } = leaf;
      if (isCredential(leaf) && isOpaque(value)) this.secrets.add(value);
      const place = isKeyName(name) || ADDRESS_NAME.test(name) ? pathOf(leaf.keys) : undefined;
      if (place === undefined || value === "" || given.includes(value)) continue;
      if (isKeyName(name)) append(this.#keys, value, { kind: "key", source, place, value });
      else addAddress(value, place);
    }
  }

  /** The write that has made what the field names. */
  makerOf(field: Field, user: Entry): Link | undefined {
    const { place, name, value } = field;
    const isEarlier = ({ source }: Link): boolean => source.index < user.index;
    const named = this.#names.get(value)?.find(isEarlier);
    const keys = (this.#keys.get(value) ?? []).filter(isEarlier);
    const isPlain = /^\d{1,9}$/.test(value);
    const [first] = keys;
    if (named !== undefined && named.source.index <= (first ?? named).source.index) return named;
    if (!isPlain)
      return place === "path" || isKeyLike(value) || isKeyName(name) ? first : undefined;
    if (place !== "path" && !isKeyName(name)) return undefined;
    // Each table has a row 1, so the names must agree too.
    return keys.find((key) => thingsOf(field, user).includes(thingOf(key)));
  }

  /** The earliest form whose text a later page shows beside a new link with that key. */
  #listedKeyOf(field: Field, user: Entry): Link | undefined {
    const { place, name, value } = field;
    if (!isKeyLike(value) || (place !== "path" && !isKeyName(name))) return undefined;
    const pages = this.entries.filter((it) => it.isPage && !isWrite(it) && it.index < user.index);
    const forms = [...this.#texts].filter(([{ index }]) => index < user.index);
    for (const [maker, texts] of forms.slice(-LISTED_MAX)) {
      const later = pages.filter(({ index }) => index > maker.index).slice(0, LISTED_MAX);
      for (const text of texts) {
        const source = later.find(({ reply }) => reply.includes(text) && reply.includes(value));
        const key = linksBeside(source?.reply ?? "", text, value).find(
          ({ pattern, owner }) =>
            (isOpaque(value) || thingsOf(field, user).includes(thingIn([owner]))) &&
            !this.wasGiven(pattern.replace("*", value), maker),
        );
        if (source && key)
          return { kind: "key", source, place: `body.${key.pattern}`, value, maker };
      }
    }
    return undefined;
  }

  trace(entry: Entry): Traced {
    const known = this.#traced.get(entry);
    if (known !== undefined) return known;
    const message = messageOf(entry);
    const links = new Map<Field, Link>();
    for (const field of message.fields) {
      const link = isPassword(field) ? undefined : this.#linkOf(field, entry);
      if (link !== undefined) links.set(field, link);
    }
    const address = this.#addressOf(entry, message, links);
    for (const segment of message.segments.slice(0, address?.length ?? 0)) links.delete(segment);
    const traced = { ...message, entry, links, address };
    this.#traced.set(entry, traced);
    return traced;
  }

  /** Whether a reply before this request has the value. Otherwise the client has made it up. */
  wasGiven(value: string, user: Entry): boolean {
    return this.#searchedBefore(user).some(({ reply }) => reply.includes(value));
  }

  /** Whether the page before this request has the value in a field or as a choice. */
  wasOffered(value: string, user: Entry): boolean {
    return this.#pageBefore(user)?.reply.includes(`value="${value}"`) === true;
  }

  #pageBefore(user: Entry): Entry | undefined {
    return this.entries.findLast(
      ({ index, isPage, reply }) => index < user.index && isPage && reply !== "",
    );
  }

  #linkOf(field: Field, user: Entry): Link | undefined {
    const { place, name } = field;
    const value = place === "header" ? field.value.replace(/^[A-Za-z]+ +/, "") : field.value;
    if (value === "") return undefined;
    const made = this.makerOf(field, user) ?? this.#listedKeyOf(field, user);
    if (made !== undefined) return made;
    if (isOpaque(value) || (isCredential(field) && value.length >= 8))
      return this.#tokenOf(value, user);
    // A form may hold the key of an object that its page has made, or the time of its last change.
    const isOfPage = isKeyName(name) || isDate(value);
    if (place !== "body" || !isOfPage || field.keys.length > 0 || value === "0") return undefined;
    const source = this.#pageBefore(user);
    const input = source && placeInPage(source.reply, value, name);
    return source && input ? { kind: "token", source, place: input, value } : undefined;
  }

  /** The earliest reply needs the fewest other requests before it. */
  #tokenOf(value: string, user: Entry): Link | undefined {
    const searched = this.#searchedBefore(user);
    for (const source of searched) {
      const place = placeIn(source, value);
      if (place !== undefined) return { kind: "token", source, place, value };
    }
    for (const source of searched) {
      const [place] = cookiesSetBy(source).find((cookie) => cookie[1] === value) ?? [];
      if (place !== undefined) return { kind: "cookie", source, place, value };
    }
    return undefined;
  }

  #searchedBefore(user: Entry): readonly Entry[] {
    const earlier = this.entries.filter(
      ({ index, reply, replyHeaders }) =>
        index < user.index && (reply !== "" || replyHeaders.has("set-cookie")),
    );
    return earlier.filter((_, place) => place < SEARCHED || place >= earlier.length - SEARCHED);
  }

  /** The longest given address that the URL starts with, if it holds a key that no JSON gives. */
  #addressOf(user: Entry, { segments }: Message, links: Traced["links"]): Address | undefined {
    const texts = user.url.pathname.split("/");
    const isOfJson = (link?: Link): boolean => link?.place.startsWith("body.$") === true;
    for (let length = segments.length; length > 0; length -= 1) {
      const link = this.#addresses.get(texts.slice(0, length + 1).join("/"));
      const isNeeded = segments
        .slice(0, length)
        .some((segment) => isKeyLike(segment.value) && !isOfJson(links.get(segment)));
      if (link !== undefined && link.source.index < user.index && isNeeded)
        return { ...link, length };
    }
    return undefined;
  }
}

/** What a key is the key of: `project` for `$.project.id`, or for `$.id` of `POST /projects`. */
function thingOf({ source, place }: Link): string {
  const path = segmentsOf(source.url).map(({ value }) => (isKeyLike(value) ? "" : value));
  return thingIn([...path, place.replace(/\*.*/, "")]);
}

function thingIn(names: readonly string[]): string {
  const isNoun = (word: string): boolean =>
    !isKeyName(word) && !/^(body|data|result|new|create|add|edit|view|show)$/.test(word);
  return singularOf(names.flatMap(nounsOf).findLast(isNoun) ?? "");
}

/** What a field may be the key of. */
function thingsOf({ name }: Field, user: Entry): readonly string[] {
  const thing = thingIn([name]);
  return thing === "" ? nounsOf(user.url.pathname).map(singularOf) : [thing];
}
