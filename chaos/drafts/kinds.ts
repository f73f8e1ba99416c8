/** Sorts the writes of a recording into the login, and kinds: a method and a path without its keys. */
import { isLoginPage } from "../../harness/workload/requests/syntax/redirects.ts";
import { type Field, messageOf, segmentsOf } from "./fields.ts";
import type { Entry } from "./har.ts";
import { isTooLong, isWrite, type Tracer } from "./links.ts";
import { isCredential, isKeyLike, isPassword, nounsOf, singularOf } from "./words.ts";

export type Verb = "create" | "update" | "delete";

export interface Kind {
  /** Such as `PATCH /notes/*`. It holds no key and no secret. */
  readonly label: string;
  readonly verb: Verb;
  /** What it writes, such as `issue-title`. */
  readonly noun: string;
  readonly entry: Entry;
}

export interface Sorted {
  /** The login, after the requests that create its user. Empty if the recording has none. */
  readonly logins: readonly Entry[];
  /** The first request of each other kind. */
  readonly kinds: readonly Kind[];
}

/** The fields that choose what a request to a single address does. */
const ACTION = /^(action|_action|_method|op|cmd|method|operationName|intent)$/;
const MUTATION = /^\s*mutation\b[^{]*\{\s*(\w+)/;
const DELETING = /^(delete|remove|destroy|del|trash)$/;
const UPDATING = /^(update|edit|rename|set|put|patch|settings|preferences)$/;
const CREATING = /^(new|create|add|insert|upload)$/;
const REGISTERING = /regist|sign[-_]?up|install|setup/i;
const ISSUING = /auth|session|token/i;
const OF_SESSION = /log[-_]?(out|off)|sign[-_]?out|(auth|token)\W?refresh|refresh\W?token/i;
const NOUN_LENGTH_MAX = 40;

/** A form with several buttons sends the name of the one that was pressed. */
function isButton({ place, name, value, keys }: Field): boolean {
  const isVerb = [DELETING, CREATING].some((verb) => verb.test(name));
  return place === "body" && keys.length === 0 && isVerb && value.toLowerCase().includes(name);
}

function actionOf(fields: readonly Field[]): readonly string[] {
  const mutation = fields.find(({ name, value }) => name === "query" && MUTATION.test(value));
  const chosen = fields.find(
    (field) =>
      field.place !== "path" &&
      field.keys.length <= 1 &&
      ACTION.test(field.name) &&
      /^[A-Za-z._-]{1,40}$/.test(field.value) &&
      !isCredential(field),
  );
  const button = fields.find(isButton)?.name ?? "";
  const action = MUTATION.exec(mutation?.value ?? "")?.[1] ?? chosen?.value ?? "";
  return [...new Set([action, button].flatMap(nounsOf))];
}

export function kindOf(entry: Entry, tracer: Tracer): Kind {
  const fields = isTooLong(entry) ? [] : messageOf(entry).fields;
  const segments = segmentsOf(entry.url);
  const isNew = tracer.createsItsUrl(entry);
  const isKey = (segment: Field): boolean =>
    [segment.value, ...segment.value.split(/[;=,]/)].some(
      (it) => isKeyLike(it) || tracer.secrets.has(it),
    ) ||
    tracer.makerOf(segment, entry) !== undefined ||
    (isNew && segment === segments.at(-1));
  const path = segments
    .filter(({ value }) => value !== "")
    .map((segment) => (isKey(segment) ? "*" : encodeURIComponent(segment.value)));
  const action = actionOf(fields);
  // Chromium records no body for a request with a file.
  const hasFile =
    entry.body === undefined || fields.some(({ place, value }) => place === "file" && value !== "");
  const named = path.filter((segment) => segment !== "*").slice(-2);
  const nouns = [...named.flatMap(nounsOf), ...action]
    .filter((word) => ![DELETING, CREATING, /^(update|edit|save)$/].some((verb) => verb.test(word)))
    .map(singularOf);
  const noun = [...new Set([...nouns, ...(hasFile ? ["file"] : [])])].join("-");
  const remarks = [action.join("-"), hasFile ? "with a file" : ""].filter(Boolean).join(", ");
  return {
    label: `${entry.method} /${path.join("/")}${remarks && ` (${remarks})`}`,
    verb: isNew ? "create" : verbOf(entry, path, action, fields),
    noun: noun.slice(0, NOUN_LENGTH_MAX) || "item",
    entry,
  };
}

function verbOf(
  { method, status }: Entry,
  path: readonly string[],
  action: readonly string[],
  fields: readonly Field[],
): Verb {
  // `save` may create or update.
  const last = path.findLast((segment) => segment !== "save") ?? "";
  const words = [...action, ...nounsOf(last)];
  if (method === "DELETE" || words.some((word) => DELETING.test(word))) return "delete";
  if (status === 201) return "create";
  const says = (verb: RegExp, all: readonly string[]): boolean => all.some((it) => verb.test(it));
  if (says(CREATING, action)) return "create";
  if (method !== "POST" || says(UPDATING, words)) return "update";
  const isPlural = singularOf(last) !== last;
  const hasKey = fields.some((it) => it.name === "id" && /^[1-9]\d*$/.test(it.value));
  const namesNothing = !path.includes("*") && !hasKey;
  return isPlural || namesNothing || says(CREATING, path.flatMap(nounsOf)) ? "create" : "update";
}

export function sendsPassword(entry: Entry): boolean {
  return !isTooLong(entry) && messageOf(entry).fields.some(isPassword);
}

export function sortWrites(tracer: Tracer): Sorted {
  const writes = tracer.entries.filter(isWrite).map((entry) => kindOf(entry, tracer));
  const logins = loginsAmong(writes);
  const kinds = new Map<string, Kind>();
  for (const kind of writes) {
    const { label } = kind;
    const isOfSession = OF_SESSION.test(label) || logins.some((login) => login.label === label);
    if (!isOfSession && !kinds.has(label)) kinds.set(label, kind);
  }
  const ofForm = logins.map(({ entry }) => entry);
  const ofHeader = tracer.entries.filter(logsInByHeader).slice(0, 1);
  return { logins: ofForm.length > 0 ? ofForm : ofHeader, kinds: [...kinds.values()] };
}

/** A page that turns the browser's own prompt for a password into a session. */
function logsInByHeader({ method, url, headers, replyHeaders }: Entry): boolean {
  const isTraded = headers.has("authorization") && replyHeaders.has("set-cookie");
  return method === "GET" && isTraded && isLoginPage(url.pathname);
}

function loginsAmong(writes: readonly Kind[]): readonly Kind[] {
  const isLogin = ({ label, entry }: Kind): boolean =>
    entry.method === "POST" &&
    !REGISTERING.test(label) &&
    (isLoginPage(label) || (ISSUING.test(label) && sendsPassword(entry)));
  const isFirstUser = (kind: Kind): boolean =>
    (REGISTERING.test(kind.label) || kind === writes[0]) && sendsPassword(kind.entry);
  const login = writes.find(isLogin) ?? writes.find(isFirstUser);
  if (login === undefined) return [];
  const earlier = writes
    .slice(0, writes.indexOf(login))
    .filter(({ entry }) => sendsPassword(entry));
  return [...new Map(earlier.map((kind) => [kind.label, kind])).values(), login];
}
