/** Guesses from its name and its form what a recorded value is: a text, a key or a secret. */
import { isWording } from "../../harness/support/secrets.ts";
import { isSecretName } from "../../harness/workload/requests/syntax/credentials.ts";
import type { Field } from "./fields.ts";

const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;
const KEY_WORD = /^(id|ids|uid|uuid|guid|pk|key|slug|number|index)$/;
const TEXT_WORD =
  /^(\w*name|title|slug|text|body|content|comment|description|message|subject|summary|label|note|email|caption|bio|path)$/;
const SECRET_WORD = /^(pin|otp|totp|cvv|cvc|csrf|xsrf|\w*nonce|jwt|passwd)$/;
const PASSWORD = /passw|pwd|^pass$/i;
const PASSWORD_IN_URL = /:\/\/[^\s/:@]*:[^\s/@]+@/;
const DATE = /^\d{4}-\d\d-\d\d/;
/** Such as `ReleaseNotes`. */
const JOINED_WORDS = /^(?:[A-Z][a-z]{3,}){2,}$/;
const OPAQUE_LENGTH_MIN = 12;
/** They say nothing about what a request writes. */
const FILLER = /^(api|v\d+|rest|admin|index|php|json|html|ajax|\d+)$/;

/** `projectId`, `project_id` and `project[id]` all give `project` and `id`. */
export function wordsOf(name: string): readonly string[] {
  const spaced = name.replace(/([a-z])([A-Z])/g, "$1 $2").toLowerCase();
  return spaced.match(/[a-z\d]+/g) ?? [];
}

export function nounsOf(name: string): readonly string[] {
  return wordsOf(name).filter((word) => !FILLER.test(word));
}

export function singularOf(word: string): string {
  return word.replace(/ies$/, "y").replace(/(?<![su])s$/, "");
}

export function isUuid(value: string): boolean {
  return UUID.test(value);
}

export function isDate(value: string): boolean {
  return DATE.test(value);
}

/** Whether it looks generated, as a token or a random key does. */
export function isOpaque(value: string): boolean {
  const isToken = /^[\w.~+/=:|%-]+$/.test(value) && !/^\/|:\/\//.test(value) && !DATE.test(value);
  const isWords = isWording(value) || JOINED_WORDS.test(value);
  return isToken && value.length >= OPAQUE_LENGTH_MIN && !isWords;
}

/** Whether a path's segment has the form of a key. */
export function isKeyLike(value: string): boolean {
  return /^\d+$|\d{4}/.test(value) || isOpaque(value);
}

export function isKeyName(name: string): boolean {
  return KEY_WORD.test(wordsOf(name).at(-1) ?? "");
}

export function isPassword({ place, name, keys, value }: Field): boolean {
  return place !== "path" && value !== "" && [name, ...keys].some((key) => PASSWORD.test(key));
}

/** Whether its name or its form says that it is a credential. */
export function isCredential(field: Field): boolean {
  const { place, name, value } = field;
  if (place === "path" || /^(|true|false|on|off|0|1)$/.test(value)) return false;
  const isNamed = isSecretName(name) || wordsOf(name).some((word) => SECRET_WORD.test(word));
  const isKeyOfApi = place !== "body" && wordsOf(name).at(-1) === "key" && !isUuid(value);
  const isBelowSecret = field.keys.some(isSecretName) && !isWording(value);
  return isNamed || isBelowSecret || isKeyOfApi || isPassword(field) || PASSWORD_IN_URL.test(value);
}

/** Whether a user may have typed it, and may type something else there. */
export function isFreeText(field: Field): boolean {
  const { place, value, isNumber } = field;
  const isOfBody = place === "body" || place === "file";
  const isText = /\p{L}/u.test(value) && !/^(true|false|null|on|off)$/.test(value);
  return isOfBody && isText && !isNumber && !DATE.test(value) && !isCredential(field);
}

/** Whether its name also says so. */
export function isNamedText(field: Field): boolean {
  const isNamed = field.place === "file" || TEXT_WORD.test(wordsOf(field.name).at(-1) ?? "");
  return isNamed && field.name !== "operationName" && isFreeText(field);
}
