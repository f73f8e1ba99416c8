/**
 * Finds a live cluster's secrets at each `docker compose up`, with the rules of a run. faultline.yml
 * holds only the names of variables and the paths of files. The one-off container that gets those
 * has no Compose, so it reads the files as written.
 */
import { dirname, resolve } from "node:path";
import type { Env } from "../../../docker/file/deployment.ts";
import { interpolated } from "../../../docker/file/interpolation.ts";
import { redactorOf, type Settings } from "../../../docker/file/secrets.ts";
import {
  contentOf,
  fieldsOf,
  parsed,
  type Sources,
  sourcesOf,
} from "../../../docker/file/sources.ts";
import { variablesIn } from "./fingerprint.ts";

/** The first of `files` is the main compose file. */
export type SecretSources = Pick<Sources, "files" | "envFiles" | "secretFiles">;

const NAME = /^[A-Za-z_]\w*$/;

export function secretSourcesOf(files: readonly string[], env: Env): SecretSources {
  const sources = sourcesOf({ files, envFile: [] }, env);
  // The folder in which `init` happened to run is no part of the project.
  const foreign = dirname(files[0] ?? "") === resolve() ? "" : resolve(".env");
  return { ...sources, envFiles: sources.envFiles.filter((path) => path !== foreign) };
}

/** The variables that the files refer to, or pass on by name. */
export function variablesUsedBy({ files, envFiles }: SecretSources): readonly string[] {
  const documents = files.map((file) => fieldsOf(parsed(contentOf(file))));
  const passedOn = entriesOf(documents, "services")
    .flatMap(([, service]) => pairsOf(service["environment"]))
    .flatMap(([name, value]) => (value === null ? name : []));
  const ofSecrets = entriesOf(documents, "secrets").map(([, secret]) => secret["environment"]);
  // Without braces, a `$` in an env file may be part of a password.
  const ofEnvFiles = envFiles.flatMap((file) => contentOf(file).match(/\$\{\w+(?=[-:?+}])/g) ?? []);
  const names = [
    ...variablesIn(JSON.stringify([documents, ofEnvFiles])),
    ...passedOn,
    ...ofSecrets,
  ];
  return [...new Set(names.filter((name) => typeof name === "string"))].filter((it) =>
    NAME.test(it),
  );
}

/**
 * Registers the secrets, as `redactorOf` does.
 * @param known the files that `init` found. Those that the project has gained since count too
 */
export function writtenRedactorOf(known: SecretSources, values: Env): (text: string) => string {
  const present = secretSourcesOf(known.files, values);
  const given = { files: present.files, envFile: [...known.envFiles, ...present.envFiles] };
  const { variables } = sourcesOf(given, values);
  const env = { ...Object.fromEntries(variables.map(([name, it]) => [name, it ?? ""])), ...values };
  const documents = given.files.map((file) => fieldsOf(filledIn(parsed(contentOf(file)), env)));
  const services = entriesOf(documents, "services").map(([name, service]) => {
    const pairs = pairsOf(service["environment"]).map(
      ([key, it]) => [key, it ?? env[key]] as const,
    );
    const environment = Object.fromEntries(pairs);
    return [name, { ...service, image: service["image"] ?? "", environment }] as const;
  });
  const ofEnvFiles = filledIn(Object.fromEntries(variables), env);
  const files = [...known.secretFiles, ...present.secretFiles].map(
    (file) => [file, { file }] as const,
  );
  const settings = {
    services: { ...Object.fromEntries(services), "": { environment: ofEnvFiles } },
    secrets: Object.fromEntries<object>([...entriesOf(documents, "secrets"), ...files]),
    configs: Object.fromEntries(entriesOf(documents, "configs")),
  };
  return redactorOf(given, env, settings as Settings);
}

type Fields = Readonly<Record<string, unknown>>;

/** Files are not merged, so a repeated name gets a number. */
function entriesOf(documents: readonly Fields[], section: string): readonly [string, Fields][] {
  const entries = new Map<string, Fields>();
  for (const [name, entry] of documents.flatMap((it) => Object.entries(fieldsOf(it[section]))))
    entries.set(entries.has(name) ? `${name} ${entries.size}` : name, fieldsOf(entry));
  return [...entries];
}

/** Of a map, or of a list of `NAME=value`. A name alone has the value null. */
function pairsOf(setting: unknown): readonly (readonly [string, unknown])[] {
  if (!Array.isArray(setting)) return Object.entries(fieldsOf(setting));
  return setting.map((entry) => {
    const [name = "", value = null] = String(entry).split(/=(.*)/s);
    return [name, value];
  });
}

function filledIn(value: unknown, env: Env): unknown {
  if (typeof value === "string" || typeof value === "number")
    return interpolated(String(value), env);
  if (Array.isArray(value)) return value.map((item) => filledIn(item, env));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, it]) => [key, filledIn(it, env)]));
}
