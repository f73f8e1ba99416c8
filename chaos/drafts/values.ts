/** Decides what a draft sends for one recorded field: a reference, a secret, or a text with the id. */
import { literalPattern } from "../../harness/support/secrets.ts";
import { inFields } from "../../harness/workload/requests/syntax/credentials.ts";
import type { Field } from "./fields.ts";
import type { Link } from "./links.ts";
import type { Hosts } from "./origins.ts";
import type { Plan, Step } from "./plan.ts";
import type { Piece } from "./text.ts";
import { isCredential, isKeyName, isOpaque, isPassword, isUuid, wordsOf } from "./words.ts";

export interface Context {
  readonly plan: Plan;
  readonly hosts: Hosts;
  /** Those of the whole recording. Another field may repeat one. */
  readonly secrets: ReadonlySet<string>;
}

const ID = { variable: "id" } as const;
/** A shorter secret, or one that is a word, may be a part of any text by chance. */
const UNMISTAKABLE = /^(?![a-z]+$).{8,}$/s;
/** The domain of an address, the extension of a file, or closing tags. */
const ENDING = /@[\w.-]{1,255}$|\.[A-Za-z]\w{1,4}$|(?:<\/[\w:-]+>\s*){1,20}$/;
const LONG_WORD = /[\w.~+=-]{20,}/g;

/** The name of the step that takes a cookie's value out of a reply. */
export function cookieStepOf({ place }: Link): string {
  return `setup_cookie_${wordsOf(place).join("_")}`;
}

export function referenceTo(link: Link, { stepOf }: Plan): Piece {
  if (link.kind === "cookie") return { variable: `${cookieStepOf(link)}.response.body.*` };
  return { variable: `${stepOf(link.source)?.name}.response.${link.place}` };
}

export function fillField(field: Field, step: Step, context: Context): readonly Piece[] {
  const { plan, secrets } = context;
  const { place, name, value } = field;
  if (place === "name") return withoutSecrets(value, context);
  const link = step.links.get(field);
  if (link !== undefined && link.kind !== "name")
    return [value.slice(0, -link.value.length), referenceTo(link, plan)];
  const isOwn = step.takesId && plan.marked.has(value);
  const isKey = isUuid(value) && (place === "path" || isKeyName(name));
  // A request may have a user's name where the password, which equals it, is not meant.
  const isRepeat =
    secrets.has(value) && (isOpaque(value) || (place !== "path" && place !== "header"));
  const isChosen = isOwn || isKey || link !== undefined;
  if (isCredential(field) || isRepeat || (isOpaque(value) && !isChosen)) {
    const [scheme = ""] = name === "authorization" ? (/^[A-Za-z]+ +/.exec(value) ?? []) : [];
    return [scheme, { name: secretNameOf(field), secret: value.slice(scheme.length) }];
  }
  const takesId =
    isOwn && (place !== "path" || link !== undefined || field === step.segments.at(-1));
  if (isUuid(value)) return takesId ? [`${value.slice(0, -12)}aa`, ID] : [value];
  const isToken = isOpaque(value) && /^[A-Za-z\d]+$/.test(value);
  const pieces = isToken ? [{ name: "secret", secret: value }, ""] : withoutSecrets(value, context);
  return takesId ? withId(pieces) : pieces;
}

function secretNameOf(field: Field): string {
  if (isPassword(field)) return "password";
  const words = field.place === "path" ? [] : wordsOf(field.name).filter((word) => word !== "x");
  const name = words.join("_").slice(0, 40);
  return /^(\d.*|id|host\d*|nothing|)$/.test(name) ? "key" : name;
}

/** Also replaces the recorded origins, which an application may redirect to or call. */
function withoutSecrets(text: string, { secrets, hosts }: Context): readonly Piece[] {
  const found = [
    ...[...secrets].filter((secret) => text.includes(secret) && UNMISTAKABLE.test(secret)),
    ...inFields(text),
    ...(text.match(LONG_WORD) ?? []).filter(isOpaque),
    ...hosts.keys(),
  ].sort((one, other) => other.length - one.length);
  const pattern = new RegExp(`(${found.map(literalPattern).join("|")})`);
  return text.split(pattern).map((part, index) => {
    if (index % 2 === 0) return part;
    const host = hosts.get(part);
    return host === undefined ? { name: "secret", secret: part } : { variable: host.variable };
  });
}

/** The value keeps its form: a name gets no character that it may refuse, and markup stays whole. */
function withId(pieces: readonly Piece[]): readonly Piece[] {
  const last = pieces.at(-1);
  const text = typeof last === "string" ? last : "";
  const at = ENDING.exec(text)?.index ?? text.length;
  const start = text.slice(0, at);
  const afterWord = /\d$/.test(start) || start === "" ? "x" : "";
  const separator = /\S\s+\S/.test(start) ? " " : afterWord;
  return [...pieces.slice(0, -1), start + separator, ID, text.slice(at)];
}
