/** What the setup of a `.http` request file has returned, and copies of it that are no valid login. */
import type { Part } from "../syntax/variables.ts";
import { Cookies } from "./cookies.ts";

/** A new login builds a copy, which requests in flight cannot spoil. */
export interface Session {
  readonly jar: Cookies;
  readonly values: Map<Part, string>;
}

/** It has nothing of the real value, so an application may log it. */
const INVALID = "invalid";

/**
 * One copy without any credential, one with invalid tokens, and one for each cookie. A form's token
 * is often checked first, and would hide the reply to an invalid session cookie.
 *
 * @param inUrls these are never emptied, since the request would then go to another resource
 */
export function invalidCopiesOf(
  { jar, values }: Session,
  credentials: ReadonlySet<Part>,
  inUrls: readonly Part[],
): readonly Session[] {
  const replaced = (textOf: (part: Part) => string): Map<Part, string> =>
    new Map([...values, ...[...credentials].map((part) => [part, textOf(part)] as const)]);
  const missing = replaced((part) => (inUrls.includes(part) ? INVALID : ""));
  const jars = jar.copiesWithOneSetTo(INVALID);
  const withTokens =
    credentials.size === 0 ? [] : [{ jar: jar.copy(), values: replaced(() => INVALID) }];
  const invalid = [...withTokens, ...jars.map((copy) => ({ jar: copy, values }))];
  return invalid.length === 0 ? [] : [{ jar: new Cookies(), values: missing }, ...invalid];
}
