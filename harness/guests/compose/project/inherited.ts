/**
 * How faultline.yml refers to the user's files, so that it holds no secret. Each hand-over `extends`
 * its member, and a one-off service checks that the copied settings are current.
 */
import { dirname, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { STATE } from "../../../bed/compose/layout.ts";
import type { Config } from "../../../docker/file/deployment.ts";
import { contentOf, type Layer } from "../../../docker/file/sources.ts";
import {
  type Expected,
  fieldsIn,
  fingerprintOf,
  replacedIn,
  type Sources,
  servicesIn,
  VALUE_PREFIX,
  valuesIn,
  variablesOf,
} from "../manifest/fingerprint.ts";
import { ENTRY_POINTS, RUNTIME } from "../manifest/layout.ts";
import type { Manifest } from "../manifest/manifest.ts";
import { writtenCheckOf, writtenEntrypointOf } from "../manifest/written-check.ts";
import { healthCheckOf } from "../plan/launch.ts";
import { literal, replacing, without } from "../read/compose-yaml.ts";
import { type GivenMount, listOf, mapOf, pathIn } from "../read/fields.ts";
import type { ComposeGuest, Member } from "../read/members.ts";
import type { Problem } from "../read/refusals.ts";
import { VOLUME_PREFIX } from "../read/shipped.ts";
import { HANDED_OVER, handOverName, RUNTIME_VOLUME } from "./hand-over.ts";
import { secretInputsOf } from "./secret-inputs.ts";

/** The environment of the one-off service, as Compose fills it in. */
export type Values = Readonly<Record<string, string | null>>;

function hasSecret(words: readonly string[], { redact }: ComposeGuest): boolean {
  return redact(words.join(" ")) !== words.join(" ");
}

/** The guest, with the files that Compose merges for it. */
export interface LayeredGuest extends ComposeGuest {
  readonly layers: readonly Layer[];
}

function definingLayersOf({ name }: Member, { layers }: LayeredGuest): readonly Layer[] {
  return layers.filter(({ file }) => Object.keys(fieldsIn(contentOf(file), name)).length > 0);
}

function extending({ name }: Member, { file }: Layer, guest: ComposeGuest): object {
  return { extends: literal({ file: pathIn(guest, file), service: name }) };
}

/**
 * `extends` reads one file, and follows no `include`. Compose merges the documents of a file as it
 * merges files, so a member that several files define takes a document for each but the last.
 */
export function earlierDocumentsOf(guest: LayeredGuest): readonly object[] {
  const steps = guest.members.flatMap((member) => {
    const layers = definingLayersOf(member, guest);
    const ofLayers = layers.flatMap((layer, index) => [
      ...(index === 0 ? [] : resetsIn(layer, member)),
      ...(index === layers.length - 1 ? [] : [extending(member, layer, guest)]),
    ]);
    return ofLayers.map((step) => ({ [handOverName(member.name)]: step }));
  });
  return steps.map((services) => ({ services }));
}

/** `extends` does not apply a file's `!reset` and `!override` to the earlier documents. */
function resetsIn({ file }: Layer, { name }: Member): readonly object[] {
  return replacedIn(contentOf(file), name).flatMap(([field, key]): object | [] => {
    if (field === undefined) return without(HANDED_OVER);
    if (!HANDED_OVER.includes(field)) return [];
    return key === undefined ? without([field]) : { [field]: without([key]) };
  });
}

/** The hand-over's settings in the last document. */
export function inheritedBy(member: Member, guest: LayeredGuest): object {
  const { name, settings } = member;
  const layers = definingLayersOf(member, guest);
  const written = layers.flatMap(({ file }) => Object.keys(fieldsIn(contentOf(file), name)));
  const fields = [...written, ...Object.keys(settings)];
  return {
    ...without(fields.filter((field) => !HANDED_OVER.includes(field) && !field.startsWith("x-"))),
    ...extending(member, layers.at(-1) ?? { file: guest.file, folder: "" }, guest),
    ...movedEnvFilesOf(member, guest),
    ...(settings.image === undefined && { image: `\${COMPOSE_PROJECT_NAME}-${name}` }),
  };
}

/** `extends` starts a path at its file's folder, but an override's paths start at the project's. */
function movedEnvFilesOf(member: Member, guest: LayeredGuest): object {
  const entries = definingLayersOf(member, guest).flatMap((it) => envFilesIn(it, member.name));
  if (entries.every(({ file, folder }) => dirname(file) === folder)) return {};
  const moved = entries.map(({ folder, entry }) => {
    const path = String(mapOf(entry)["path"] ?? entry);
    return {
      ...mapOf(entry),
      path: /^[$~]/.test(path) ? path : pathIn(guest, resolve(folder, path)),
    };
  });
  return { env_file: replacing(moved) };
}

/** As written, after those of the service that it extends. Compose has refused a cycle. */
function envFilesIn(
  layer: Layer,
  service: string,
): readonly (Layer & { readonly entry: unknown })[] {
  const { env_file: own = [], extends: base } = fieldsIn(contentOf(layer.file), service);
  const entries = [own].flat().map((entry: unknown) => ({ ...layer, entry }));
  if (base === undefined) return entries;
  const { file: path, service: name = base } = mapOf(base);
  const file = resolve(layer.folder, listOf(path)[0] ?? layer.file);
  const origin = path === undefined ? layer : { file, folder: dirname(file) };
  return [...envFilesIn(origin, String(name)), ...entries];
}

export function problemsOfFiles(guest: LayeredGuest): readonly Problem[] {
  return guest.members
    .filter((member) => definingLayersOf(member, guest).length === 0)
    .map(({ name }) => ({
      text: `${name} comes from a remote file, to which faultline.yml cannot refer. Include a copy of it`,
      remove: name,
    }));
}

/** @param merged the user's files with the generated one */
export function problemsOfHandOvers(guest: ComposeGuest, merged: Config): readonly Problem[] {
  return guest.members.flatMap(({ name, settings }) => {
    const handed = merged.services[handOverName(name)];
    const { ports = [], volumes = [], environment = {} } = handed ?? {};
    const isForeign = ({ type, source = "" }: GivenMount): boolean =>
      type !== "tmpfs" && !source.startsWith(VOLUME_PREFIX);
    if (ports.length > 0 || volumes.some(isForeign))
      return {
        text: `This Compose would pass the volumes or ports of ${name} on. Upgrade Compose`,
      };
    const changed = [
      ...Object.keys({ ...settings.environment, ...environment }).filter(
        (key) => settings.environment[key] !== environment[key],
      ),
      ...["command", "working_dir"].filter(
        (field) => !isDeepStrictEqual(settings[field] ?? null, handed?.[field] ?? null),
      ),
      ...(["image", "platform"] as const).filter(
        (field) => new Set([settings[field], handed?.[field]].filter(Boolean)).size > 1,
      ),
    ];
    const text = `${name} would get another ${changed.join(", ")} in the cluster, since faultline.yml sees only the project's variables. Move those of an included file to the project's .env`;
    return changed.length === 0 ? [] : { text, remove: name };
  });
}

function hasSecretCheck(member: Member, guest: ComposeGuest): boolean {
  return hasSecret(listOf(member.settings.healthcheck?.test), guest);
}

function hasSecretEntrypoint(member: Member, guest: ComposeGuest): boolean {
  return hasSecret(listOf(member.settings.entrypoint), guest);
}

/** Any command may hold a password, so none is copied that can be read from the files at each `up`. */
export function withoutSecrets(manifest: Manifest, guest: LayeredGuest, values: Values): Manifest {
  const members = manifest.members.map((launch) => {
    const sources = {
      service: launch.name,
      layers: guest.layers.map(({ file }) => contentOf(file)),
      dockerfile: "",
    };
    const { health, entrypoint } = launch;
    // `problemsOfChecks` refuses a known secret that cannot be read so. Nor may the draft hold it.
    const isKeptOut = (written: readonly string[], words: unknown): boolean =>
      written.length > 0 && (isDeepStrictEqual(written, words) || hasSecret(listOf(words), guest));
    const hasCheck = isKeptOut(writtenCheckOf(sources, values), health?.command);
    return {
      ...launch,
      ...(health && hasCheck && { health: { ...health, command: null } }),
      ...(isKeptOut(writtenEntrypointOf(sources, values), entrypoint) && { entrypoint: null }),
    };
  });
  return { ...manifest, members };
}

/** A command with a secret is read from the files at each `up`, which must give what Compose gives. */
export function problemsOfChecks(guest: LayeredGuest, values: Values): readonly Problem[] {
  return guest.members.flatMap((member) => {
    const { name, settings } = member;
    const sources = sourcesOf(member, guest);
    const check = hasSecretCheck(member, guest) ? healthCheckOf(member)?.command : undefined;
    const entrypoint = hasSecretEntrypoint(member, guest) ? listOf(settings.entrypoint) : undefined;
    const commands = [
      ["health check", check, writtenCheckOf(sources, values)],
      ["entrypoint", entrypoint, writtenEntrypointOf(sources, values)],
    ] as const;
    return commands
      .filter(([, wanted, written]) => wanted !== undefined && !isDeepStrictEqual(written, wanted))
      .map(([what]) => ({
        text: `${name} has a secret in its ${what}, which would be copied. Read it from the environment there, as in $$PASSWORD`,
      }));
  });
}

/** @param command writes the file again */
export function checkOf(guest: LayeredGuest, values: Values, command: string): object {
  const { layers, members, listed } = guest;
  const services = layers.flatMap(({ file }) => Object.keys(servicesIn(contentOf(file))));
  const secrets = secretInputsOf(guest, valuesIn(values));
  const paths = [
    ...secrets.binds,
    ...layers.map(({ file }, index) => [`layer-${index}`, file]),
    ...members.map((member) => [`dockerfile-${member.name}`, dockerfileOf(member)]),
  ];
  const mounts = paths.flatMap(([name, path]) =>
    path === undefined
      ? []
      : { type: "bind", source: pathIn(guest, path), target: `/sources/${name}`, read_only: true },
  );
  const sources = members.map((member) => sourcesOf(member, guest));
  const expected: Expected = {
    layers: layers.length,
    members: Object.fromEntries(sources.map((it) => [it.service, fingerprintOf(it, values)])),
    ...(listed.length === 0 && { services: [...new Set(services)] }),
  };
  return {
    command: literal([
      "node",
      `${ENTRY_POINTS}/check.js`,
      JSON.stringify(expected),
      command,
      JSON.stringify(secrets.sources),
    ]),
    environment: Object.fromEntries(
      [...sources.flatMap(variablesOf), ...secrets.variables].map((name) => [
        VALUE_PREFIX + name,
        `\${${name}:-}`,
      ]),
    ),
    volumes: [`${RUNTIME_VOLUME}:${RUNTIME}`, `${VOLUME_PREFIX}state:${STATE}`, ...literal(mounts)],
  };
}

function dockerfileOf({ settings: { build } }: Member): string | undefined {
  const path = build && resolve(build.context ?? ".", build.dockerfile ?? "Dockerfile");
  return contentOf(path) === "" ? undefined : path;
}

function sourcesOf(member: Member, { layers }: LayeredGuest): Sources {
  return {
    service: member.name,
    layers: layers.map(({ file }) => contentOf(file)),
    dockerfile: contentOf(dockerfileOf(member)),
  };
}
