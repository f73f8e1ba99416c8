/**
 * How faultline.yml refers to the user's files, so that it holds no secret. Each hand-over `extends`
 * its member, and a one-off service checks that the copied settings are current.
 */
import { resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { STATE } from "../../../bed/compose/layout.ts";
import { contentOf } from "../../../docker/file/sources.ts";
import {
  type Expected,
  fieldsIn,
  fingerprintOf,
  type Sources,
  servicesIn,
  VALUE_PREFIX,
  valuesIn,
  variablesOf,
} from "../manifest/fingerprint.ts";
import { ENTRY_POINTS, RUNTIME } from "../manifest/layout.ts";
import type { Manifest } from "../manifest/manifest.ts";
import { writtenCheckOf } from "../manifest/written-check.ts";
import { healthCheckOf } from "../plan/launch.ts";
import { literal, without } from "../read/compose-yaml.ts";
import { listOf, pathIn } from "../read/fields.ts";
import type { ComposeGuest, Member } from "../read/members.ts";
import type { Problem } from "../read/refusals.ts";
import { VOLUME_PREFIX } from "../read/shipped.ts";
import { HANDED_OVER, RUNTIME_VOLUME } from "./hand-over.ts";
import { secretInputsOf } from "./secret-inputs.ts";

/** The environment of the one-off service, as Compose fills it in. */
export type Values = Readonly<Record<string, string | null>>;

function hasSecret(words: readonly string[], { redact }: ComposeGuest): boolean {
  return redact(words.join(" ")) !== words.join(" ");
}

/** `extends` reads one file, and follows no `include`. */
function definingFileOf({ name }: Member, { file, override }: ComposeGuest): string | undefined {
  return [file, ...listOf(override)].find((path) =>
    Object.hasOwn(servicesIn(contentOf(path)), name),
  );
}

/** What the override file adds to the defining one, as written. */
function overriddenOf(member: Member, guest: ComposeGuest): object {
  if (definingFileOf(member, guest) !== guest.file) return {};
  const fields = Object.entries(fieldsIn(contentOf(guest.override), member.name));
  return Object.fromEntries(fields.filter(([field]) => HANDED_OVER.includes(field)));
}

export function inheritedBy(member: Member, guest: ComposeGuest): object {
  const { name, settings } = member;
  const file = definingFileOf(member, guest) ?? guest.file;
  const fields = Object.keys({ ...fieldsIn(contentOf(file), name), ...settings });
  return {
    ...without(fields.filter((field) => !HANDED_OVER.includes(field) && !field.startsWith("x-"))),
    extends: literal({ file: pathIn(guest, file), service: name }),
    ...overriddenOf(member, guest),
    ...(settings.image === undefined && { image: `\${COMPOSE_PROJECT_NAME}-${name}` }),
  };
}

export function problemsOfFiles(guest: ComposeGuest): readonly Problem[] {
  return guest.members.flatMap((member) => {
    const texts: string[] = [];
    if (definingFileOf(member, guest) === undefined)
      texts.push("comes from an included file. Move it to the main file");
    if (hasSecret(listOf(member.settings.entrypoint), guest))
      texts.push(
        "has a secret in its entrypoint, which would be copied. Move it to command or environment",
      );
    if (hasSecret([JSON.stringify(overriddenOf(member, guest))], guest))
      texts.push(`has a secret in ${guest.override}, which would be copied. Use a variable there`);
    return texts.map((text) => ({ text: `${member.name} ${text}`, remove: member.name }));
  });
}

function hasSecretCheck(member: Member, guest: ComposeGuest): boolean {
  return hasSecret(listOf(member.settings.healthcheck?.test), guest);
}

export function withoutSecrets(manifest: Manifest, guest: ComposeGuest): Manifest {
  const secret = guest.members.filter((member) => hasSecretCheck(member, guest));
  const members = manifest.members.map((launch) =>
    launch.health !== undefined && secret.some(({ name }) => name === launch.name)
      ? { ...launch, health: { ...launch.health, command: null } }
      : launch,
  );
  return { ...manifest, members };
}

export function problemsOfChecks(guest: ComposeGuest, values: Values): readonly Problem[] {
  const isMisread = (member: Member): boolean => {
    const health = healthCheckOf(member);
    const written = writtenCheckOf(sourcesOf(member, guest), values);
    return health !== undefined && !isDeepStrictEqual(written, health.command);
  };
  return guest.members
    .filter((member) => hasSecretCheck(member, guest) && isMisread(member))
    .map(({ name }) => ({
      text: `${name} has a secret in its health check, which would be copied. Read it from the environment there, as in $$PASSWORD`,
    }));
}

/** @param command writes the file again */
export function checkOf(guest: ComposeGuest, values: Values, command: string): object {
  const { file, override, members, listed, config } = guest;
  const secrets = secretInputsOf(guest, valuesIn(values));
  const paths = [
    ...secrets.binds,
    ["compose", file],
    ["override", override],
    ...members.map((member) => [`dockerfile-${member.name}`, dockerfileOf(member)]),
  ];
  const mounts = paths.flatMap(([name, path]) =>
    path === undefined
      ? []
      : { type: "bind", source: pathIn(guest, path), target: `/sources/${name}`, read_only: true },
  );
  const sources = members.map((member) => sourcesOf(member, guest));
  const expected: Expected = {
    members: Object.fromEntries(sources.map((it) => [it.service, fingerprintOf(it, values)])),
    ...(listed.length === 0 && { services: Object.keys(config.services) }),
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

function sourcesOf(member: Member, { file, override }: ComposeGuest): Sources {
  return {
    service: member.name,
    compose: contentOf(file),
    override: contentOf(override),
    dockerfile: contentOf(dockerfileOf(member)),
  };
}
