/** Finds the values that must not appear in a record, report or log, and removes them from text. */
import { readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseEnv } from "node:util";
import type { Config, Env } from "./config.ts";

export type Redact = (text: string) => string;
type Variable = readonly [name: string, value: string | null | undefined];

const SECRET_NAME = /pass|pwd|secret|token|key|credential|auth/i;
const URL_PASSWORD = /:\/\/[^\s/:@]*:(\S+)@/;
/** Shorter values, such as `1` or `on`, are everywhere in a log. */
const LENGTH_MIN = 4;
const FILE_BYTES_MAX = 1_048_576;

/** Empty if the file cannot be read. */
export function contentOf(path: string | undefined): string {
  try {
    const stats = statSync(path ?? "");
    return stats.isFile() && stats.size <= FILE_BYTES_MAX ? readFileSync(path ?? "", "utf8") : "";
  } catch {
    return "";
  }
}

/**
 * A value is secret if its name suggests so, or if the compose files do not contain it: it then
 * comes from `env_file`, `.env` or the shell.
 *
 * @param config absent before Compose has read the files
 */
export function redactorOf(files: readonly string[], env: Env, config?: Config): Redact {
  const source = files.map(contentOf).join("\n");
  const secrets = Object.values(config?.secrets ?? {});
  const dotEnv: Env = { ...parseEnv(contentOf(join(dirname(files[0] ?? ""), ".env"))) };
  const used = [...source.matchAll(/(?<!\$)\$\{?(\w+)/g)].map(([, name = ""]) => name);
  const variables: readonly Variable[] = [
    ...Object.entries(dotEnv),
    ...[
      ...used,
      ...secrets.map(({ environment = "" }) => environment),
      "PGPASSWORD",
      "REDISCLI_AUTH",
    ]
      .filter((name) => !["PWD", "HOME"].includes(name))
      .map((name) => [name, env[name]] as const),
    ...Object.values(config?.services ?? {}).flatMap(({ environment, build }) =>
      [environment, build?.args ?? {}].flatMap((it) => Object.entries(it)),
    ),
    ...secrets.map(({ file }) => ["secret", contentOf(file)] as const),
  ];
  const values = variables.flatMap(([name, value]) => {
    if (value === null || value === undefined) return [];
    const isNamed = SECRET_NAME.test(name);
    const parts = isNamed || !source.includes(value) ? [value, ...value.split("\n")] : [];
    const password = URL_PASSWORD.exec(value)?.[1] ?? "";
    return [...parts, password, decoded(password)]
      .map((part) => part.trim())
      .filter(({ length }) => length >= (isNamed ? LENGTH_MIN - 1 : LENGTH_MIN));
  });
  const forms = values.flatMap((it) => [it, JSON.stringify(it).slice(1, -1), encoded(it)]);
  const longestFirst = [...new Set(forms)].sort((left, right) => right.length - left.length);
  if (longestFirst.length === 0) return (text) => text;
  const literals = longestFirst.map((it) => it.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"));
  const pattern = new RegExp(literals.join("|"), "g");
  return (text) => text.replace(pattern, "[secret]");
}

function encoded(text: string): string {
  return encodeURIComponent(Buffer.from(text).toString());
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
