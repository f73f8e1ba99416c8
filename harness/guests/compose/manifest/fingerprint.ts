/**
 * Detects that a generated file no longer matches its members. Their commands and environments are
 * handed over at every start, but other settings had to be copied. `init` stores a digest of each
 * of those, and a one-off container (check/main.ts) computes them again. That container has no
 * Compose, so both read the files as written.
 */
import { createHash } from "node:crypto";
import { isMap, isNode, parseAllDocuments, parseDocument } from "yaml";
import { fieldsOf, withLineFeeds } from "../../../docker/file/sources.ts";

/** The settings that are copied, that select the image, or that `init` would refuse. */
const COPIED =
  `image build extends entrypoint user group_add init hostname container_name stop_signal
  cap_add cap_drop security_opt volumes tmpfs ports expose networks depends_on profiles scale deploy
  network_mode privileged pid ipc uts volumes_from pre_start post_start pre_stop healthcheck restart
  read_only shm_size ulimits sysctls secrets configs extra_hosts dns dns_opt dns_search devices links
  stdin_open stop_grace_period`.split(/\s+/);
const IMAGE_SETTING =
  /^\s*(FROM|ENTRYPOINT|CMD|USER|VOLUME|EXPOSE|STOPSIGNAL|HEALTHCHECK)\s(.*\\\r?\n)*.*/gim;
/** Enough to notice a change, and too short to identify a value. */
const DIGEST_LENGTH = 6;

export interface Sources {
  readonly service: string;
  /** The texts of the compose files, in the order in which they are merged. */
  readonly layers: readonly string[];
  /** Empty if there is none. */
  readonly dockerfile: string;
  /** Releases up to 0.10.0 had two layers, and copied every setting of the second. */
  readonly isOverrideCopied?: boolean;
}

/** Digests by setting. */
export type Fingerprint = Readonly<Record<string, string>>;

/** Before a variable's name, in the environment of a one-off container. */
export const VALUE_PREFIX = "VALUE_";

/** The user's variables that are set, from such an environment. */
export function valuesIn(
  env: Readonly<Record<string, string | null | undefined>>,
): Readonly<Record<string, string>> {
  const values = Object.entries(env).flatMap(([name, value]) =>
    name.startsWith(VALUE_PREFIX) && value
      ? [[name.slice(VALUE_PREFIX.length), value] as const]
      : [],
  );
  return Object.fromEntries(values);
}

/** The variables that the copied settings refer to. */
export function variablesOf(sources: Sources): readonly string[] {
  const texts = [...settingsOf(sources).values()];
  return [...new Set(texts.flatMap(variablesIn))];
}

export function fingerprintOf(
  sources: Sources,
  env: Readonly<Record<string, string | null | undefined>>,
): Fingerprint {
  const digests = [...settingsOf(sources)].map(([field, text]) => {
    const values = variablesIn(text).map((name) => env[VALUE_PREFIX + name] ?? "");
    const digest = createHash("sha256")
      .update(JSON.stringify([text, values]))
      .digest("hex");
    return [field, digest.slice(0, DIGEST_LENGTH)] as const;
  });
  return Object.fromEntries(digests);
}

export function changedSettings(stored: Fingerprint, now: Fingerprint): readonly string[] {
  return Object.keys({ ...stored, ...now }).filter((field) => stored[field] !== now[field]);
}

/** Leaves out PWD, since the generated file has relative paths. */
export function variablesIn(text: string): readonly string[] {
  return [...text.matchAll(/\$\$|\$\{?([A-Za-z_]\w*)/g)]
    .flatMap(([, name]) => name ?? [])
    .filter((name) => name !== "PWD");
}

function settingsOf(sources: Sources): ReadonlyMap<string, string> {
  const { service, layers, dockerfile, isOverrideCopied = false } = sources;
  const written = layers.map((text) => fieldsIn(text, service));
  const settings = new Map<string, string>();
  for (const field of [...COPIED, ...Object.keys((isOverrideCopied && written[1]) || {})]) {
    if (written.some((fields) => field in fields))
      settings.set(field, JSON.stringify(written.map((fields) => fields[field])));
  }
  if (!isOverrideCopied) {
    const shapes = written.map((fields, index) => [
      Object.keys(fields).length > 0,
      replacedIn(layers[index] ?? "", service),
      layers.length > 1 && fields["env_file"],
    ]);
    settings.set("the files that define it", JSON.stringify(shapes));
  }
  if (dockerfile !== "")
    settings.set("Dockerfile", JSON.stringify(dockerfile.replaceAll("$", "").match(IMAGE_SETTING)));
  return settings;
}

type Fields = Readonly<Record<string, unknown>>;

/** Of all documents of the file. A later one replaces single settings. */
export function servicesIn(text: string): Readonly<Record<string, Fields>> {
  const services: Record<string, Fields> = {};
  for (const document of parseAllDocuments(withLineFeeds(text), { merge: true })) {
    const file = fieldsOf(document.toJS({ maxAliasCount: -1 }));
    for (const [name, fields] of Object.entries(fieldsOf(file["services"])))
      services[name] = { ...services[name], ...fieldsOf(fields) };
  }
  return services;
}

export function fieldsIn(text: string, service: string): Fields {
  return servicesIn(text)[service] ?? {};
}

/** The settings of a service that have the tag `!reset` or `!override`, such as `[environment, TZ]`. */
export function replacedIn(text: string, service: string): readonly (readonly string[])[] {
  const walk = (node: unknown, path: readonly string[]): readonly (readonly string[])[] => {
    if (isNode(node) && (node.tag === "!reset" || node.tag === "!override")) return [path];
    if (!isMap(node)) return [];
    return node.items.flatMap(({ key, value }) => walk(value, [...path, String(key)]));
  };
  const document = parseDocument(withLineFeeds(text));
  return walk(document.getIn(["services", service], true), []);
}

/** What the one-off container is given. */
export interface Expected {
  /** The number of compose files. Releases up to 0.10.0 bound a main file and an override. */
  readonly layers?: number;
  readonly members: Readonly<Record<string, Fingerprint>>;
  /** For a whole stack: every service of the files, so that a new one is noticed. */
  readonly services?: readonly string[];
}
