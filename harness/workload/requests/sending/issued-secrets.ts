/**
 * Finds the credentials that an application issues in reply to the setup of a request file, and has
 * them hidden. A credential is named like one, or is opaque and not named like an id. Dates, URLs,
 * ids and wording stay visible, since a reader needs them to follow a quoted exchange.
 */
import { unescape as decoded } from "node:querystring";
import {
  addSecret,
  addSecretPattern,
  isWording,
  literalPattern,
} from "../../../support/secrets.ts";
import type { HttpReply } from "../../clients/http.ts";
import { inFields, isSecretName } from "../syntax/credentials.ts";
import { entriesOf, jsonOf } from "../syntax/json.ts";
import type { Request } from "../syntax/request.ts";
import type { Part, Template, Values } from "../syntax/variables.ts";
import type { Exchange } from "./exchange.ts";

/** In a reply, a shorter value that no request uses is a word or a count. */
const UNUSED_LENGTH_MIN = 8;
const DATE = /^\d{4}-?\d\d-?\d\d[T ][\d:.]+(Z|[+-][\d:]+)?$/;
const URL_START = /^([a-z][\w+.-]*:\/)?\/(?![\w+/]{20,}=*$)/i;
const ID_NAME = /(^|[_.-])(([ug]u)?ids?|ID|pk|slug|etag)$|[a-z](Id|ID|[UG]uid)s?$/;
/** Those that `isSecretName` leaves out, since they mean a login only in a reply to the setup. */
const SESSION_NAME = /(^|[_.-])(sid|otp|access|refresh)$|sess|[cx]srf|jwt|nonce|cookie/i;

/** The cookies and tokens that replies after the setup have set, and that have a pattern. */
const renewed = new Set<string>();

/** @param sent every request of the file */
export function hideIssuedSecrets({ reply, picked }: Exchange, sent: readonly Request[]): void {
  const found = reply === null ? [] : secretsInReply(reply);
  for (const secret of found) if (secret.length >= UNUSED_LENGTH_MIN) addSecret(secret);
  for (const [part, value] of picked) {
    const [key = ""] = namesOf(part).slice(-1);
    const carriers = carriersOf(part, sent);
    const fields = sent.flatMap(({ body }) => nameBefore(part, body));
    const isCredential =
      [...carriers, ...fields].some(isCredentialName) || carriers.includes("key");
    // Some APIs call their token `id`. A real id is sent under that name, or under its owner's.
    const other = carriers.find((name) => !ID_NAME.test(name) && !namesOf(part).includes(name));
    for (const secret of secretsIn(isCredential ? "token" : (other ?? key), value.trim()))
      addSecret(secret);
  }
}

/** A write that logs in gets a token of its own, so one pattern stands for all of that length. */
export function hideTokensOfWrite(picked: Values, sent: readonly Request[]): void {
  for (const [part, value] of picked) {
    const names = [...namesOf(part).slice(-1), ...carriersOf(part, sent)];
    if (isWording(value) || !names.some(isSecretName)) continue;
    const before = String.raw`(?:${names.map(literalPattern).join("|")})\W{1,6}(?:[a-z]+ )?`;
    const source = String.raw`(?<=(?<![a-z])${before})[\w.~+/=%-]{${value.length},}`;
    if (!renewed.has(source)) addSecretPattern({ source, flags: "gi" });
    renewed.add(source);
  }
}

/** A short cookie may hold a setting, such as a language. */
export function hideIssuedCookie(name: string, value: string): void {
  if (!isCredentialCookie(name, value)) return;
  addSecret(value);
  addSecret(decoded(value));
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

function namesOf(part: Part): readonly string[] {
  return ("path" in part && part.path.match(/[\w-]+/g)) || [];
}

/** The headers and parameters in which requests send a value. */
function carriersOf(part: Part, sent: readonly Request[]): readonly string[] {
  return sent.flatMap(({ url, headers }) => [
    ...headers.flatMap(([name, value]) => (value.includes(part) ? name : [])),
    ...nameBefore(part, url),
  ]);
}

function nameBefore(part: Part, template: Template): readonly string[] {
  const before = template[template.indexOf(part) - 1];
  const text = before !== undefined && "text" in before ? before.text.slice(-100) : "";
  return /([\w-]+)["']?\s*[=:]\s*["']?$/.exec(text)?.slice(1) ?? [];
}

function secretsInReply(reply: HttpReply): readonly string[] {
  const json = jsonOf(reply);
  const named = [
    ...Object.entries(reply.headers).flatMap(([name, value]) =>
      isSecretName(name) ? secretsIn(name, String(value)) : [],
    ),
    ...(json === undefined ? inFields(reply.body) : []),
    // A command may print a token as a line of its own.
    ...(json === undefined && reply.exitStatus !== undefined
      ? reply.body.split("\n").flatMap((line) => secretsIn("", line.trim()))
      : []),
  ];
  return [...secretsInJson(json, ""), ...named.filter((value) => !isWording(value))];
}

function secretsInJson(json: unknown, name: string): readonly string[] {
  if (typeof json === "string") return secretsIn(name, json);
  return entriesOf(json).flatMap(([key, value]) => {
    const isSameThing =
      Array.isArray(json) || (/^([ug]u)?id$/i.test(key) && isCredentialName(name));
    return secretsInJson(value, isSameThing ? name : key);
  });
}

function secretsIn(name: string, value: string): readonly string[] {
  if (DATE.test(value)) return [];
  if (URL_START.test(value) && URL.canParse(value, "http://host")) return secretsInUrl(name, value);
  // An application logs its token without the scheme, such as `Bearer`.
  const token = value.replace(/^[a-z]+ +(?=\S+$)/i, "");
  if (isCredentialName(name)) return [isWording(token) ? value : token];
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
