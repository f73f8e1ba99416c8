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

export interface Layer {
  readonly file: string;
  /** Its relative paths start here. */
  readonly folder: string;
}

export interface Sources {
  /** The compose files, with those that they include or extend. */
  readonly text: string;
  /** Of all env files that Compose may interpolate from. A name may occur several times. */
  readonly variables: readonly Variable[];
  /** The paths of those compose files. */
  readonly files: readonly string[];
  /** Those that Compose merges, in that order: each follows the files that it includes. */
  readonly layers: readonly Layer[];
  /** The names of their services that may have a profile. */
  readonly optional: readonly string[];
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

/** Follows `include` and `extends`. It misses a remote include. */
export function sourcesOf({ files, envFile }: Given, env: Env): Sources {
  const project = dirname(files[0] ?? "");
  const named = [...envFile, ...(env["COMPOSE_ENV_FILES"]?.split(",") ?? [])];
  const envFiles = new Set(
    [...named, ".env", resolve(project, ".env")].map((path) => resolve(path)),
  );
  const values = { ...Object.fromEntries([...envFiles].flatMap(variablesInFile)), ...env };
  const texts = new Map<string, string>();
  const layers: Layer[] = [];
  const found: NamedFiles[] = [];
  const visit = (file: string, folder: string, isMerged: boolean): void => {
    if (isMerged ? layers.some((layer) => layer.file === file) : texts.has(file)) return;
    const isNew = !texts.has(file);
    texts.set(file, contentOf(file));
    const paths = (value: unknown): readonly string[] => pathsIn(value, folder, values);
    const document = fieldsOf(parsed(texts.get(file) ?? ""));
    found.push(namedFilesOf(document, folder, values));
    for (const entry of isNew ? [document["include"] ?? []].flat() : []) {
      const { path = entry, env_file: own, project_directory: given } = fieldsOf(entry);
      const [inner = dirname(paths(path)[0] ?? file)] = paths(given);
      for (const it of [...paths(own), resolve(inner, ".env")]) envFiles.add(it);
      for (const it of paths(path)) visit(it, inner, isMerged);
    }
    if (isMerged) layers.push({ file, folder });
    for (const service of Object.values(fieldsOf(document["services"])))
      for (const it of paths(fieldsOf(fieldsOf(service)["extends"])["file"]))
        visit(it, dirname(it), false);
  };
  for (const file of files) visit(file, project, true);
  const services = layers.flatMap(({ file }) =>
    Object.entries(fieldsOf(fieldsOf(parsed(texts.get(file) ?? ""))["services"])),
  );
  const optional = services
    .filter(([, service]) => ["profiles", "extends"].some((field) => field in fieldsOf(service)))
    .map(([name]) => name);
  return {
    text: [...texts.values()].join("\n"),
    variables: [...envFiles].flatMap(variablesInFile),
    files: [...texts.keys()],
    layers,
    optional: [...new Set(optional)],
    envFiles: [...new Set([...envFiles, ...found.flatMap((it) => it.envFiles)])],
    secretFiles: found.flatMap((it) => it.secretFiles),
    dockerfiles: found.flatMap((it) => it.dockerfiles),
    privateFiles: [...envFiles, ...found.flatMap((it) => it.privateFiles)],
  };
}

/** Compose also reads a byte order mark and `NAME: value`. */
function variablesInFile(path: string): readonly (readonly [string, string | undefined])[] {
  const text = contentOf(path).replace(/^\ufeff?[ \t]*([\w.-]+)[ \t]*(?:=|: )/gm, "$1=");
  return Object.entries(parseEnv(text));
}

function pathsIn(value: unknown, folder: string, values: Env): readonly string[] {
  return [value]
    .flat()
    .filter((path) => typeof path === "string")
    .map((path) => resolve(folder, interpolated(path, values).replace(/^~(?=\/)/, homedir)));
}

type NamedFiles = Pick<Sources, "envFiles" | "secretFiles" | "dockerfiles" | "privateFiles">;

function namedFilesOf(document: Fields, folder: string, values: Env): NamedFiles {
  const entriesOf = (section: string): readonly Fields[] =>
    Object.values(fieldsOf(document[section])).map(fieldsOf);
  const filesOf = (section: string): readonly unknown[] =>
    entriesOf(section).map((it) => it["file"]);
  const services = entriesOf("services");
  const envFiles = services
    .flatMap((service) => service["env_file"])
    .map((entry) => fieldsOf(entry)["path"] ?? entry);
  const mentioned = [
    ...filesOf("secrets"),
    ...filesOf("configs"),
    ...services.flatMap(filesOfService),
  ];
  return {
    envFiles: pathsIn(envFiles, folder, values),
    secretFiles: pathsIn(filesOf("secrets"), folder, values),
    dockerfiles: services.flatMap((service) => dockerfileOf(service, folder)),
    privateFiles: pathsIn(mentioned, folder, values),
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

/** Compose also takes a carriage return alone for the end of a line. */
export function withLineFeeds(text: string): string {
  return text.replaceAll(/\r(?!\n)/g, "\n");
}

export function parsed(text: string): unknown {
  try {
    return parseDocument(withLineFeeds(text), { merge: true }).toJS({ maxAliasCount: -1 });
  } catch {
    // Compose reports the mistake.
    return null;
  }
}

type Fields = Readonly<Record<string, unknown>>;

export function fieldsOf(value: unknown): Fields {
  return typeof value === "object" ? { ...value } : {};
}
