/** Finds the variables of the shell on which a compose file's meaning depends. */
import type { ShellVariable } from "../../support/shell-variables.ts";
import type { Env } from "./deployment.ts";
import { isSecretVariable } from "./secrets.ts";
import { contentOf, fieldsOf, type Given, parsed, sourcesOf } from "./sources.ts";

/** They choose the files, the services and the images. */
const OF_COMPOSE = [
  "COMPOSE_ENV_FILES",
  "COMPOSE_FILE",
  "COMPOSE_PATH_SEPARATOR",
  "COMPOSE_PROFILES",
  "DOCKER_DEFAULT_PLATFORM",
];

/** `$$` is a dollar sign for the container. */
function referencesIn(text: string): readonly string[] {
  return [...text.matchAll(/\$(?:\$|\{?(\w+))/g)].flatMap(([, name]) => name ?? []);
}

/** An entry without a value takes it from the shell. */
function passedOnIn(entries: unknown): readonly string[] {
  if (Array.isArray(entries)) return entries.map(String).filter((entry) => !entry.includes("="));
  return Object.entries(fieldsOf(entries)).flatMap(([name, value]) => (value === null ? name : []));
}

export function shellVariablesOf(given: Given, env: Env): readonly ShellVariable[] {
  const { files, text, variables, envFiles } = sourcesOf(given, env);
  const documents = files.map((file) => fieldsOf(parsed(contentOf(file))));
  const entriesOf = (section: string) =>
    documents.flatMap((document) => Object.values(fieldsOf(document[section])).map(fieldsOf));
  const ofSecrets = entriesOf("secrets").map((secret) => String(secret["environment"]));
  const names = [
    ...referencesIn(JSON.stringify([documents, variables])),
    ...envFiles.flatMap((file) => contentOf(file).match(/^\w+(?=\s*$)/gm) ?? []),
    ...entriesOf("services").flatMap(({ environment, build }) => [
      ...passedOnIn(environment),
      ...passedOnIn(fieldsOf(build)["args"]),
    ]),
    ...entriesOf("configs").map((config) => String(config["environment"])),
    ...ofSecrets,
    ...OF_COMPOSE,
  ];
  return [...new Set(names)].flatMap((name) => {
    const value = Object.hasOwn(env, name) ? env[name] : undefined;
    if (value === undefined) return [];
    const isPlain = OF_COMPOSE.includes(name);
    const isSecret = ofSecrets.includes(name) || (!isPlain && isSecretVariable(name, value, text));
    return { name, value, isSecret };
  });
}
