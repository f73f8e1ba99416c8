/**
 * Chooses the recorded requests that a draft needs, and which of them are sent with each write. An
 * update or a deletion creates its subject each time. What that subject belongs to is created once.
 */
import type { Field } from "./fields.ts";
import type { Entry } from "./har.ts";
import { type Kind, kindOf } from "./kinds.ts";
import { isWrite, type Link, type Traced, type Tracer } from "./links.ts";
import { cookiesSetBy } from "./replies.ts";
import { isFreeText, isKeyLike, isKeyName, isNamedText, isUuid } from "./words.ts";

export interface Step extends Traced {
  readonly name: string;
  /** It is sent with each write. Otherwise it is setup. */
  readonly isRepeated: boolean;
  /** Its texts get the id: it is repeated, or a page shows its key beside that id. */
  readonly takesId: boolean;
}

export interface Plan {
  readonly steps: readonly Step[];
  /** The step that stands for a recorded request, in this file or in setup.http. */
  readonly stepOf: (entry: Entry) => Step | undefined;
  /** The recorded values that get the write's id. */
  readonly marked: ReadonlySet<string>;
}

/** A shorter value is a code, such as that of a language. */
const TEXT_LENGTH_MIN = 3;
const READS_SEARCHED = 100;

export class Planner {
  /** The steps of setup.http. */
  readonly shared: Plan;
  readonly #tracer: Tracer;
  readonly #logins: readonly Entry[];

  constructor(tracer: Tracer, logins: readonly Entry[]) {
    this.#tracer = tracer;
    this.#logins = logins;
    const needed = this.#neededBy(logins, () => false);
    const isPageUsed = needed.some(({ entry }) => !logins.includes(entry) && !isWrite(entry));
    const page = tracer.entries.findLast(
      (entry) =>
        entry.index < (logins[0]?.index ?? 0) && entry.isPage && cookiesSetBy(entry).length > 0,
    );
    const all = page === undefined || isPageUsed ? needed : [tracer.trace(page), ...needed];
    const names = new Set<string>();
    const steps = all.map((traced) => {
      const role = isWrite(traced.entry) ? "register" : "login_page";
      const name = unique(`setup_${traced.entry === logins.at(-1) ? "login" : role}`, names);
      return { ...traced, name, isRepeated: false, takesId: false };
    });
    const stepOf = (entry: Entry) => steps.find((step) => step.entry === entry);
    this.shared = { steps, stepOf, marked: new Set() };
  }

  /**
   * The key in an update or a deletion that no recorded reply gives in a way that a draft can use.
   * The request that creates its subject is then unknown.
   */
  looseKeyOf({ entry, verb }: Kind): Field | undefined {
    const { fields, segments, links, address } = this.#tracer.trace(entry);
    const isKey = (field: Field): boolean =>
      field.place === "path"
        ? isKeyLike(field.value) && segments.indexOf(field) >= (address?.length ?? 0)
        : field.name === "id" && field.keys.length <= 1 && field.value !== "";
    const last = fields.findLast(isKey);
    const isMade = last === undefined || isOfWrite(links.get(last));
    return verb === "create" || isMade ? undefined : last;
  }

  /** The write that creates what this one changes, or adds to. */
  subjectOf(kind: Kind): Entry | undefined {
    if (this.looseKeyOf(kind) !== undefined) return undefined;
    const traced = this.#tracer.trace(kind.entry);
    const isOfUrl = ([field]: readonly [Field, Link]): boolean =>
      kind.verb === "create" || field.place === "path" || /^ids?$/i.test(field.name);
    const inUrl = [...traced.links].filter(isOfUrl).map(([, link]) => link);
    const [latest] = [[...inUrl, traced.address], linksOf(traced)].flatMap((links) =>
      links
        .flatMap((link) =>
          link !== undefined && isOfWrite(link) ? (link.maker ?? link.source) : [],
        )
        .filter((source) => this.#sharedStepOf(source) === undefined)
        .sort((one, other) => other.index - one.index),
    );
    return latest;
  }

  /**
   * @param isCautious each write also fetches its pages and creates its parent, since a token or a
   * key may be good for one use only
   */
  plan(kind: Kind, isCautious: boolean): Plan {
    const needed = this.#neededBy([kind.entry], (entry) => this.#sharedStepOf(entry) !== undefined);
    const subject = isCautious || kind.verb !== "create" ? this.subjectOf(kind) : undefined;
    const repeated = new Set([kind.entry, ...this.#historyOf(subject)]);
    const listed = needed.flatMap(linksOf).filter(({ maker }) => maker !== undefined);
    const makers = new Set(listed.map(({ maker }) => maker));
    const pages = needed
      .filter(({ entry }) => isCautious && repeated.has(entry))
      .flatMap(linksOf)
      .filter((link) => link.kind === "token" && !isWrite(link.source));
    for (const { source } of pages) repeated.add(source);
    for (const traced of needed) {
      const shown = listed.flatMap((it) => (it.source === traced.entry ? (it.maker ?? []) : []));
      const sources = [...linksOf(traced).map(({ source }) => source), ...shown];
      if (sources.some((source) => repeated.has(source))) repeated.add(traced.entry);
    }
    const count = needed.filter(({ entry }) => repeated.has(entry)).length;
    const names = new Set(this.shared.steps.map(({ name }) => name));
    const steps = needed.map((traced) => {
      const isRepeated = repeated.has(traced.entry);
      const name = count === 1 && isRepeated ? "write" : this.#nameOf(traced.entry, isRepeated);
      const takesId = isRepeated || makers.has(traced.entry);
      return { ...traced, name: unique(name, names), isRepeated, takesId };
    });
    const writes = steps.filter(({ isRepeated }) => isRepeated);
    const stepOf: Plan["stepOf"] = (entry) =>
      steps.find((step) => step.entry === entry) ?? this.#sharedStepOf(entry);
    const fields = steps.flatMap((step) => (step.takesId ? this.#markedIn(step, stepOf) : []));
    const marked = new Set(fields.map(({ value }) => value));
    const overwrites = kind.verb === "update" && subject === undefined && marked.size > 0;
    const reads = (overwrites ? this.#readsOf(kind.entry, marked) : [])
      .filter((read) => linksOf(read).every(({ source }) => stepOf(source) !== undefined))
      .slice(0, 1)
      .map((read) => ({ ...read, name: "read", isRepeated: true, takesId: true }));
    const setup = steps.filter(({ isRepeated }) => !isRepeated);
    return { steps: [...setup, ...writes, ...reads], stepOf, marked };
  }

  /** A subject that an update has renamed also needs the request that created it. */
  #historyOf(subject: Entry | undefined): readonly Entry[] {
    if (subject === undefined) return [];
    const kind = kindOf(subject, this.#tracer);
    return [subject, ...(kind.verb === "update" ? this.#historyOf(this.subjectOf(kind)) : [])];
  }

  /** A `COUNT` cannot check a value that each write replaces. These requests may show it. */
  #readsOf(write: Entry, marked: ReadonlySet<string>): readonly Traced[] {
    const reads = this.#tracer.entries.filter(
      ({ method, status }) => method === "GET" && status === 200,
    );
    const showing = reads
      .filter(({ index }) => index > write.index)
      .slice(0, READS_SEARCHED)
      .find(({ reply }) => [...marked].some((value) => reply.includes(value)));
    const same = reads.find(({ url }) => url.href === write.url.href);
    return [same, showing].flatMap((entry) => (entry ? this.#tracer.trace(entry) : []));
  }

  #nameOf(entry: Entry, isRepeated: boolean): string {
    const { verb, noun } = kindOf(entry, this.#tracer);
    const role = isRepeated ? verb : noun.replaceAll("-", "_");
    return `${isRepeated ? "write" : "setup"}_${isWrite(entry) ? role : "page"}`;
  }

  /** Each test of a suite may log in again. All of those logins are the one in setup.http. */
  #sharedStepOf(entry: Entry): Step | undefined {
    const login = this.#logins.at(-1);
    const isLogin = login?.method === entry.method && login.url.href === entry.url.href;
    return this.shared.stepOf(isLogin ? login : entry);
  }

  /** These requests and all that they take a value from, in the order of the recording. */
  #neededBy(entries: readonly Entry[], isShared: (entry: Entry) => boolean): readonly Traced[] {
    const needed = new Set(entries);
    // The loop also visits what it adds.
    for (const entry of needed)
      for (const { source, maker = source } of linksOf(this.#tracer.trace(entry)))
        for (const each of [source, maker]) if (!isShared(each)) needed.add(each);
    return [...needed]
      .sort((one, other) => one.index - other.index)
      .map((entry) => this.#tracer.trace(entry));
  }

  /** Each text may have to be unique, so all get the id. The name of the user who logs in stays. */
  #markedIn({ entry, fields, segments, links }: Step, stepOf: Plan["stepOf"]): readonly Field[] {
    if (!isWrite(entry)) return [];
    const ofLogin = this.shared.steps.flatMap((step) => step.fields.map(({ value }) => value));
    const isOwn = (link: Link | undefined): boolean =>
      link === undefined || stepOf(link.source) === undefined;
    const own = fields.filter((field) => isOwn(links.get(field)) && !ofLogin.includes(field.value));
    const named = own.filter(
      (field) => isNamedText(field) && !this.#tracer.wasOffered(field.value, entry),
    );
    const depth = Math.min(...named.map(({ keys }) => keys.length));
    const isSentence = ({ value }: Field): number => Number(/\S \S/.test(value));
    const likeliest = own
      .filter((field) => isFreeText(field) && field.value.length >= TEXT_LENGTH_MIN)
      .filter((field) => !isKeyName(field.name) && !/^(query|operationName)$/.test(field.name))
      .filter((field) => isSentence(field) === 1 || !this.#tracer.wasGiven(field.value, entry))
      .sort((one, other) => isSentence(other) - isSentence(one))
      .slice(0, 1);
    const isCreated = this.#tracer.createsItsUrl(entry);
    return [
      ...(named.length > 0 ? named.filter(({ keys }) => keys.length === depth) : likeliest),
      ...own.filter(({ value }) => isUuid(value) && !this.#tracer.wasGiven(value, entry)),
      ...own.filter((field) => isCreated && field === segments.at(-1)),
    ];
  }
}

function isOfWrite(link: Link | undefined): boolean {
  return link?.kind === "key" || link?.kind === "name";
}

/** A text that only equals an earlier one, such as a title, needs no request before it. */
export function linksOf({ links, address }: Traced): readonly Link[] {
  const needed = [...links].filter(([field, { kind }]) => kind !== "name" || !isNamedText(field));
  return [...needed.map(([, link]) => link), ...(address === undefined ? [] : [address])];
}

/** Adds a number if the name is taken, and takes it. */
export function unique(name: string, taken: Set<string>, separator = ""): string {
  let free = name;
  for (let count = 2; taken.has(free); count += 1) free = `${name}${separator}${count}`;
  taken.add(free);
  return free;
}
