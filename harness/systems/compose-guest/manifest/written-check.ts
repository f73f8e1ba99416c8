/**
 * Reads a member's health check from the compose files as written. A check may hold a password, and
 * no container can see its own. `init` verifies that this gives the same command as Compose.
 */
import { fieldsIn, type Sources, VALUE_PREFIX } from "./fingerprint.ts";
import { checkCommandOf } from "./manifest.ts";

const VARIABLE = /\$(?:\$|(\w+)|\{(\w+)(?::?-([^}]*)|:?\?[^}]*)?\})/g;

export function writtenCheckOf(
  { service, compose, override }: Sources,
  env: Readonly<Record<string, string | null | undefined>>,
): readonly string[] {
  const testIn = (text: string): unknown =>
    (fieldsIn(text, service)["healthcheck"] as { readonly test?: unknown } | undefined)?.test;
  const test = testIn(override) ?? testIn(compose) ?? [];
  const words: readonly unknown[] = Array.isArray(test) ? test : ["CMD-SHELL", test];
  const substitute = (whole: string, bare?: string, braced?: string, fallback = ""): string =>
    whole === "$$" ? "$" : env[`${VALUE_PREFIX}${bare ?? braced}`] || fallback;
  return checkCommandOf(words.map((word) => String(word).replace(VARIABLE, substitute)));
}
