/**
 * Reads a member's health check and entry point from the compose files as written. Either may hold a
 * password, and no container can see its own. `init` verifies that this gives the same as Compose.
 */
import { interpolated } from "../../../docker/file/interpolation.ts";
import { fieldsOf } from "../../../docker/file/sources.ts";
import { fieldsIn, type Sources, valuesIn } from "./fingerprint.ts";
import { checkCommandOf } from "./manifest.ts";

type Values = Readonly<Record<string, string | null | undefined>>;

const WORD = /(?:[^\s"'\\]|\\.|"(?:[^"\\]|\\.)*"|'[^']*')+/gs;
const QUOTED = /\\(.)|"((?:[^"\\]|\\.)*)"|'([^']*)'/gs;

/** The setting in the last file that has it. */
function lastOf({ service, layers }: Sources, ...path: readonly string[]): unknown {
  const settings = layers.map((text) =>
    path.reduce<unknown>((value, key) => fieldsOf(value)[key], fieldsIn(text, service)),
  );
  return settings.findLast((setting) => setting != null) ?? [];
}

export function writtenCheckOf(sources: Sources, env: Values): readonly string[] {
  const test = lastOf(sources, "healthcheck", "test");
  const words: readonly unknown[] = Array.isArray(test) ? test : ["CMD-SHELL", test];
  return checkCommandOf(words.map((word) => interpolated(String(word), valuesIn(env))));
}

export function writtenEntrypointOf(sources: Sources, env: Values): readonly string[] {
  const written = lastOf(sources, "entrypoint");
  const filledIn = (text: unknown): string => interpolated(String(text), valuesIn(env));
  if (Array.isArray(written)) return written.map(filledIn);
  return (filledIn(written).match(WORD) ?? []).map((word) =>
    word.replace(
      QUOTED,
      (_, escaped?: string, double?: string, single?: string) =>
        escaped ?? single ?? double?.replace(/\\(.)/gs, "$1") ?? "",
    ),
  );
}
