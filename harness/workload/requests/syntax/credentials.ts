/**
 * Finds the passwords and tokens that a `.http` request file spells out, so that file.ts can have
 * them redacted. An application may repeat them in an error or in its log, which reports quote.
 */
import { unescape as decoded } from "node:querystring";
import { HIDDEN, isWording } from "../../../support/secrets.ts";
import type { Request } from "./request.ts";
import type { Template } from "./variables.ts";

/** Stands for a part that differs from one request to the next, such as `{{id}}`. */
const VARYING = "\0";
/** A plain `key` is usually a record's name, and `author` is no login. */
const SECRET_NAME =
  /pass(word|wd|phrase|code|$)|pwd|secret|token|credential|(api|access|private)[-_]?key|auth(orization)?$|signature|session/i;
const USER_NAME = /(user([-_]?name)?|login|^log|^name|^db|database)\]?$/i;
/** `name=value` of a query or a form, `"name": "value"` of JSON or GraphQL, and `<name>value`. */
const FIELDS = [
  /(?<![\w.[\]-])([\w.[\]-]+)=([^&\s]+)/g,
  /(?<![\w.-])([\w.-]+)\\?"?\s*:\s*\\?"((?:[^"\\]|\\[^"])+)/g,
  /<([\w:-]+)>([^<]+)/g,
];

/**
 * A number, a list or a value in single quotes, the value of an HTML input or meta element, a line
 * like a header's or one of `psql -x`, and a `value` beside its `name`.
 */
const OTHER_FIELDS = [
  /(?<![\w.-])([\w.-]+)["']?\s*:\s*(\d+|\[(?!secret\])[^\]]*\]|'[^']*')/g,
  /name=["']([\w.[\]-]+)["'][^<>]*?\s(?:value|content)=["']([^"']+)/g,
  /^ *([\w.-]+): +([^\s"'].*)/gm,
  /^([\w.-]+) +\| (.+)/gm,
  /"name"\s*:\s*"([\w.-]+)"\s*,\s*"value"\s*:\s*"([^"]+)/g,
];
/** A JSON object without further ones inside, and its name. */
const OBJECT = /"([\w.-]+)"\s*:\s*\{[^{}]*\}/g;
const TEXT_FIELD = /"([\w.-]+)"\s*:\s*"([^"]+)/g;
const PASSWORD_IN_URL = /(?<=:\/\/[^\s/:@]*:)[^\s/@]+(?=@)/g;

/** Hiding such a word everywhere would garble logs, and so reveal it. */
const COMMON = /^(true|false|null|none|admin|root|user|test|pass(word)?|secret|token)$/i;

export function credentialsIn({ url, headers, body }: Request): readonly string[] {
  const address = textOf(url);
  const found = [
    /\/\/[^/:@]*:([^/@]+)@/.exec(address)?.[1] ?? [],
    headers.flatMap(([name, value]) => inHeader(name, textOf(value).trim())),
    inFields(address),
    [/[?&]key=([^&#]+)/.exec(address)?.[1] ?? ""].filter((key) => !isWording(key)),
    inFields(textOf(body)),
  ].flat();
  const constant = found.filter((value) => !value.includes(VARYING) && !COMMON.test(value));
  return [...new Set(constant.flatMap((value) => [value, decoded(value.replaceAll("+", " "))]))];
}

/** The users and hosts that a request names. A password may equal one of them. */
export function namesIn({ url, headers, body }: Request): readonly string[] {
  const address = textOf(url);
  const texts = [address, textOf(body)];
  const fields = FIELDS.flatMap((pattern) => texts.flatMap((text) => [...text.matchAll(pattern)]));
  return [
    ...fields.flatMap(([, name = "", value = ""]) => (USER_NAME.test(name) ? value : [])),
    ...(/\/\/(?:([^/:@]*):[^/@]+@)?([^/:]+)/.exec(address)?.slice(1) ?? []),
    ...headers.flatMap(([, value]) => /^basic +([^ :]+)[ :]/i.exec(textOf(value))?.[1] ?? []),
  ];
}

export function isSecretName(name: string): boolean {
  return SECRET_NAME.test(name.replace(/['"\]]+$/, ""));
}

/** Below a name such as `session`, a reply may also have plain words, such as a state. */
export function isSecretAt(path: string, value: string): boolean {
  const names = path.replace("/text()", "").match(/[\w-]+/g) ?? [];
  const last = names.findLast((name) => name !== "value") ?? "";
  return isSecretName(last) || (names.some(isSecretName) && !isWording(value));
}

/** Hides the value of each field that is named like a password or a token. */
export function hideCredentials(text: string): string {
  const hide = (field: string, name: string, value: string): string =>
    isSecretName(name) ? field.slice(0, -value.length) + HIDDEN : field;
  const hideInside = (object: string, outer: string): string =>
    object.replace(TEXT_FIELD, (field: string, name: string, value: string) =>
      isSecretAt(`${outer}.${name}`, value) ? field.slice(0, -value.length) + HIDDEN : field,
    );
  return [...FIELDS, ...OTHER_FIELDS].reduce(
    (rest, pattern) => rest.replace(pattern, hide),
    text.replace(PASSWORD_IN_URL, HIDDEN).replace(OBJECT, hideInside),
  );
}

function textOf(template: Template): string {
  return template
    .map((part) => (part.from === "file" || part.from === "environment" ? part.text : VARYING))
    .join("");
}

function inHeader(name: string, value: string): readonly string[] {
  if (name === "cookie") return [...value.matchAll(/=([^;]+)/g)].flatMap((match) => match[1] ?? []);
  if (!SECRET_NAME.test(name)) return [];
  const [, scheme, rest = value] = /^([a-z]+) +(.+)/i.exec(value) ?? [];
  if (scheme?.toLowerCase() !== "basic") return [rest];
  // VS Code and JetBrains take `user:password`, `user password` and the encoded form.
  const isEncoded = !/[ :]/.test(rest);
  const login = isEncoded ? Buffer.from(rest, "base64").toString() : rest;
  const [, user = login, password = ""] = /^([^ :]*)[ :](.*)/.exec(login) ?? [];
  // Many APIs take their key in the place of the user.
  const isKey = password === "" || !isWording(user);
  return [rest, password, ...(isKey ? [user] : [])];
}

export function inFields(text: string): readonly string[] {
  const fields = FIELDS.flatMap((pattern) => [...text.matchAll(pattern)]);
  return fields.flatMap(([, name = "", value = ""]) =>
    SECRET_NAME.test(name.replace(/\]$/, "")) ? value : [],
  );
}
