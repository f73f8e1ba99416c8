/**
 * Reads a member's health check from the compose files as written. A check may hold a password, and
 * no container can see its own. `init` verifies that this gives the same command as Compose.
 */
import { interpolated } from "../../../docker/file/interpolation.ts";
import { fieldsIn, type Sources, valuesIn } from "./fingerprint.ts";
import { checkCommandOf } from "./manifest.ts";

export function writtenCheckOf(
  { service, compose, override }: Sources,
  env: Readonly<Record<string, string | null | undefined>>,
): readonly string[] {
  const testIn = (text: string): unknown =>
    (fieldsIn(text, service)["healthcheck"] as { readonly test?: unknown } | undefined)?.test;
  const test = testIn(override) ?? testIn(compose) ?? [];
  const words: readonly unknown[] = Array.isArray(test) ? test : ["CMD-SHELL", test];
  return checkCommandOf(words.map((word) => interpolated(String(word), valuesIn(env))));
}
