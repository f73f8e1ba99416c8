/**
 * Finds and reads the compose files and env files that Compose would use. secrets.ts searches them
 * for values to redact.
 */

import { readFileSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, resolve } from "node:path";
import { parseEnv } from "node:util";
import { parseDocument } from "yaml";
import type { Env } from "./deployment.ts";
import { interpolated } from "./interpolation.ts";

export interface Given {
  readonly files: readonly string[];
  /** From `--env-file`. */
  readonly envFile: readonly string[];
}

export type Variable = readonly [name: string, value: string | null | undefined];

export interface Sources {
  /** The compose files, with those that they include or extend. */
  readonly text: string;
  /** Of all env files that Compose may interpolate from. A name may occur several times. */
  readonly variables: readonly Variable[];
  /** The paths of those compose files. */
  readonly files: readonly string[];
  /** The paths of the project's and the services' env files, and of the secrets. Some may not exist. */
  readonly envFiles: readonly string[];
  readonly secretFiles: readonly string[];
  /** The paths of the Dockerfiles that they build. */
  readonly dockerfiles: readonly string[];
  /** The paths of the env files, secrets, configs and mounts that they name. Some may not exist. */
  readonly privateFiles: readonly string[];
}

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
 * Follows `include` and `extends`. It misses a remote include, and one whose path has a variable.
 */
export function sourcesOf({ files, envFile }: Given, env: Env): Sources {
  const project = dirname(files[0] ?? "");
  const named = [...envFile, ...(env["COMPOSE_ENV_FILES"]?.split(",") ?? [])];
  const envFiles = new Set(
    [...named, ".env", resolve(project, ".env")].map((path) => resolve(path)),
  );
  const texts = new Map<string, string>();
  const mentioned: string[] = [];
  const ofServices: string[] = [];
  const secretFiles: string[] = [];
  const dockerfiles: string[] = [];
  const visit = (file: string, folder: string): void => {
    if (texts.has(file)) return;
    texts.set(file, contentOf(file));
    const paths = (value: unknown): readonly string[] =>
      [value].flat().flatMap((file) => (typeof file === "string" ? resolve(folder, file) : []));
    const filledIn = (value: unknown): readonly string[] =>
      paths(typeof value === "string" && interpolated(value, env).replace(/^~(?=\/)/, homedir));
    const { include, services, secrets, configs } = fieldsOf(parsed(texts.get(file) ?? ""));
    for (const grant of [secrets, configs].flatMap((all) => Object.values(fieldsOf(all))))
      mentioned.push(...paths(fieldsOf(grant)["file"]));
    mentioned.push(...paths(Object.values(fieldsOf(services)).flatMap(filesOfService)));
    for (const secret of Object.values(fieldsOf(secrets)))
      secretFiles.push(...filledIn(fieldsOf(secret)["file"]));
    for (const entry of Object.values(fieldsOf(services)).flatMap((it) => fieldsOf(it)["env_file"]))
      ofServices.push(...filledIn(fieldsOf(entry)["path"] ?? entry));
    dockerfiles.push(
      ...Object.values(fieldsOf(services)).flatMap((service) => dockerfileOf(service, folder)),
    );
    for (const entry of [include ?? []].flat()) {
      const { path = entry, env_file: own, project_directory: given } = fieldsOf(entry);
      const [inner = dirname(paths(path)[0] ?? file)] = paths(given);
      for (const it of [...paths(own), resolve(inner, ".env")]) envFiles.add(it);
      for (const it of paths(path)) visit(it, inner);
    }
    for (const service of Object.values(fieldsOf(services)))
      for (const it of paths(fieldsOf(fieldsOf(service)["extends"])["file"]))
        visit(it, dirname(it));
  };
  for (const file of files) visit(file, project);
  // Compose also reads a byte order mark and `NAME: value`.
  const read = (path: string) =>
    parseEnv(contentOf(path).replace(/^\ufeff?[ \t]*([\w.-]+)[ \t]*(?:=|: )/gm, "$1="));
  const variables = [...envFiles].flatMap((path) => Object.entries(read(path)));
  return {
    text: [...texts.values()].join("\n"),
    variables,
    files: [...texts.keys()],
    envFiles: [...new Set([...envFiles, ...ofServices])],
    secretFiles,
    dockerfiles,
    privateFiles: [...envFiles, ...mentioned],
  };
}

function dockerfileOf(service: unknown, folder: string): readonly string[] {
  const { build } = fieldsOf(service);
  const fields = typeof build === "string" ? { context: build } : fieldsOf(build);
  const { context = ".", dockerfile = "Dockerfile" } = fields;
  if (build === undefined || "dockerfile_inline" in fields) return [];
  if (typeof context !== "string" || typeof dockerfile !== "string") return [];
  return [resolve(folder, context, dockerfile)];
}

function filesOfService(service: unknown): readonly unknown[] {
  const { env_file: envFiles, volumes } = fieldsOf(service);
  const required = [envFiles].flat().filter((entry) => fieldsOf(entry)["required"] !== false);
  return [
    ...required.map((entry) => fieldsOf(entry)["path"] ?? entry),
    ...[volumes]
      .flat()
      .map((mount) =>
        typeof mount === "string" ? mount.split(":")[0] : fieldsOf(mount)["source"],
      ),
  ];
}

export function parsed(text: string): unknown {
  try {
    return parseDocument(text, { merge: true }).toJS({ maxAliasCount: -1 });
  } catch {
    // Compose reports the mistake.
    return null;
  }
}

export function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" ? { ...value } : {};
}
