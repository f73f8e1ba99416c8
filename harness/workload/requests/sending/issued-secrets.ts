/**
 * Finds the credentials that an application issues in reply to the setup of a request file, and has
 * them hidden. A credential is named like one, or is opaque and not named like an id. Dates, URLs,
 * ids and wording stay visible, since a reader needs them to follow a quoted exchange.
 */
import {
  addSecret,
  addSecretPattern,
  isWording,
  literalPattern,
} from "../../../support/secrets.ts";
import { isSecretName } from "../syntax/credentials.ts";
import { entriesOf, jsonOf } from "../syntax/json.ts";
import type { Request } from "../syntax/request.ts";
import type { Part } from "../syntax/variables.ts";
import type { Exchange } from "./exchange.ts";

/** In a reply, a shorter value that no request uses is a word or a count. */
const UNUSED_LENGTH_MIN = 8;
const DATE = /^\d{4}-?\d\d-?\d\d[T ][\d:.]+(Z|[+-][\d:]+)?$/;
const URL_START = /^([a-z][\w+.-]*:\/)?\/(?![\w+/]{20,}=*$)/i;
const ID_NAME = /(^|[_.-])(([ug]u)?ids?|ID|pk|slug|etag)$|[a-z](Id|ID|[UG]uid)s?$/;
/** Those that `isSecretName` leaves out, since they mean a login only in a reply to the setup. */
const SESSION_NAME = /(^|[_.-])(sid|access|refresh)$|sess|[cx]srf|jwt|nonce|cookie/i;

/** The names of the cookies that replies after the setup have set. */
const renewed = new Set<string>();

/** @param sent every request of the file */
export function hideIssuedSecrets({ reply, picked }: Exchange, sent: readonly Request[]): void {
  const found = reply === null ? [] : secretsInJson(jsonOf(reply), "");
  for (const secret of found) if (secret.length >= UNUSED_LENGTH_MIN) addSecret(secret);
  for (const [part, value] of picked) {
    const key = "path" in part ? (/([\w-]+)\W*$/.exec(part.path)?.[1] ?? "") : "";
    const name = namesInUse(part, sent).find(isCredentialName) ?? key;
    for (const secret of secretsIn(name, value.trim())) addSecret(secret);
  }
}

/** A short cookie may hold a setting, such as a language. */
export function hideIssuedCookie(name: string, value: string): void {
  if (isCredentialCookie(name, value)) addSecret(value);
}

/** An application may renew a cookie with every reply, so one pattern stands for all its values. */
export function hideRenewedCookie(name: string, value: string): void {
  if (renewed.has(name) || !isCredentialCookie(name, value)) return;
  renewed.add(name);
  const source = String.raw`(?<=(?<![\w-])${literalPattern(name)}=)[^;\s"'\\]+`;
  addSecretPattern({ source, flags: "g" });
}

function isCredentialCookie(name: string, value: string): boolean {
  return isCredentialName(name) || value.length >= UNUSED_LENGTH_MIN || !isWording(value);
}

function isCredentialName(name: string): boolean {
  return isSecretName(name) || SESSION_NAME.test(name);
}

/** The headers and fields in which requests send a value. Some APIs call their token `id`. */
function namesInUse(part: Part, sent: readonly Request[]): readonly string[] {
  return sent.flatMap(({ url, headers, body }) => [
    ...headers.flatMap(([name, value]) => (value.includes(part) ? name : [])),
    ...[url, body].flatMap((template) => {
      const before = template[template.indexOf(part) - 1];
      const text = before !== undefined && "text" in before ? before.text.slice(-100) : "";
      return /([\w-]+)["']?\s*[=:]\s*["']?$/.exec(text)?.[1] ?? [];
    }),
  ]);
}

function secretsInJson(json: unknown, name: string): readonly string[] {
  if (typeof json === "string") return secretsIn(name, json);
  return entriesOf(json).flatMap(([key, value]) => {
    const isSameThing = Array.isArray(json) || (key === "id" && isCredentialName(name));
    return secretsInJson(value, isSameThing ? name : key);
  });
}

function secretsIn(name: string, value: string): readonly string[] {
  if (DATE.test(value)) return [];
  if (URL_START.test(value) && URL.canParse(value, "http://host")) return secretsInUrl(name, value);
  if (isCredentialName(name)) return [value];
  return ID_NAME.test(name) || isWording(value) || /\s/.test(value) ? [] : [value];
}

function secretsInUrl(name: string, text: string): readonly string[] {
  const { password, pathname, searchParams, hash } = new URL(text, "http://host");
  const fields = [...searchParams, ...new URLSearchParams(hash.slice(1))];
  const segments = isCredentialName(name) ? pathname.split("/") : [];
  return [
    password,
    ...segments.filter((segment) => !isWording(segment)),
    ...fields.flatMap(([key, value]) => secretsIn(key, value)),
  ];
}
