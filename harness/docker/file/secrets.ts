/**
 * Finds the secrets of a compose file, which must not appear in a record, report or log.
 * `redactorOf` returns a function that replaces them in any text, and registers them for
 * `hideSecrets`.
 */

import { dirname, resolve } from "node:path";
import { unescape as decoded } from "node:querystring";
import { hideMatches } from "../../../node/native/secrets.ts";
import { addSecretPattern, BEFORE_PASSWORD, literalPattern } from "../../support/secrets.ts";
import type { Config, Env, ServiceConfig } from "./deployment.ts";
import { contentOf, type Given, sourcesOf, type Variable } from "./sources.ts";

/** The part of Compose's configuration that may hold secrets. */
export interface Settings extends Pick<Config, "secrets" | "configs"> {
  readonly services: Readonly<Record<string, Partial<ServiceConfig>>>;
}

const anyOf = (words: string): string => `(?:${words.trim().split(/\s+/).join("|")})`;

const SECRET_NAME =
  /pass(?!enger|ive|port)|pwd|secret|token|key(?!cloak|space|db|word)|credential|auth(?!or(?!iz)|entik|elia)|(?<![a-z])(pw|pin|salt|sig)(?![a-z])/i;
/** A name that ends like this describes a setting, even `PASSWORD_FILE` or `AUTH_METHOD`. */
const SETTING_NAME = new RegExp(
  `(?:^|[_.-])${anyOf(`host hostname addr address domain port url uri endpoint user username name db
    database schema file path dir home sock level env mode method type driver provider algorithm
    encryption enabled? disabled? required ttl timeout expiry length size region tz timezone lang
    locale version tag image prefix queue topic bucket lifetime age interval min max format
    serializer service`)}s?$|^(old)?pwd$`,
  "i",
);
/** A variable that holds the name of a user or a database. */
const ACCOUNT_NAME = /(^|[_.-]|^PG)(user(_?name)?|db(_?name)?|database(_?name)?)$/i;
const ACCOUNT_IN_URL = /:\/\/([^\s/:@]*):\S+@[^\s/]*(?:\/([\w-]+))?/;
/** Logs are full of these words, so hiding one would also reveal it. */
const COMMON = new RegExp(
  `^${anyOf("true false yes off none null password pass secret token admin root user test")}$`,
  "i",
);
/** A word, a number with its unit, a version or IP address, or a path in lower case. */
const ORDINARY =
  /^([A-Z]?[a-z]{1,14}|[A-Z]{1,10}|\d{1,10}[a-zA-Z]{0,3}|v?\d+(\.\d+)+(:\d+)?|[a-z.-]+:\d{1,5}|\.{0,2}(\/[a-z._-]+)+\/?)$/;
const RANDOM = /(?=[a-z]*\d)(?=\d*[a-z])[a-z\d]{16}/i;
const URL_PARTS = /^[a-z][\w+.:-]*:\/\/(?:(\S*)@)?[^\s/?#]*(\S*)$/i;
/** In a URL, `user:password@host`, Oracle's `user/password@host` and `Password=two words;`. */
const PASSWORDS = [
  /:\/\/[^\s/:]*:(?:([^\s/@]+)@(?![^\s/,]*@)|(\S+)@)/g,
  /(?<![^\s=,])(?!mailto:|jdbc:)[\w.-]+:(?!\/\/)(\S+)@(?!sha256:)/g,
  /:(?:thin|oci):\w+\/(\S+)@/g,
  /(?<=;) *(?:password|pwd)=([^;]+)|^(?:password|pwd)=([^;]+);/gi,
];
/** `name=value`, `"name": "value"` and `--name value`, inside a longer value. */
const PAIR =
  /(?<![\w.-])(?=(?:(--[\w-]+) +(?!-)|([\w.-]+)["']?(?:=|: |:(?=")) *)(?:Bearer |Basic )?(?:"([^"]*)"|'([^']*)'|([^\s"';&,]+)))/g;
/** An escape, a colour code or the flag `-p` ends a word too. */
const WORD_START = String.raw`(?:(?<![A-Za-z\d])|(?<=%[\dA-F]{2}|\\[nrt]|\[[\d;]*m|(?<!\w)-[ap]))`;
const WORD_END = String.raw`(?![A-Za-z\d])`;
/** It starts with `/`, `./` or `../`, and is no part of a URL. */
const PATH_WORD = /(?<![\w/.}-])\.{0,2}(?:\/[\w.-]+)+/g;
/** Shorter values, such as `1` or `on`, are everywhere in a log. */
const LENGTH_MIN = 3;

/**
 * A value is secret if its name suggests so, or if it is no ordinary setting and the compose files
 * do not contain it: it then comes from an env file or the shell.
 *
 * @param config absent before Compose has read the files
 */
export function redactorOf(given: Given, env: Env, config?: Settings): (text: string) => string {
  const { text: source, variables: ofFiles } = sourcesOf(given, env);
  const paths = pathsSpelledIn(source, dirname(given.files[0] ?? ""));
  const references = [source, ...ofFiles.map(([, value]) => value)].join("\n");
  const used = new Set([...references.matchAll(/\$\{?(\w+)/g)].map(([, name]) => name));
  const ofShell = Object.entries(env).filter(([name]) => used.has(name));
  const ofSecrets = Object.values(config?.secrets ?? {}).flatMap(({ file, environment }) => [
    contentOf(file),
    env[environment ?? ""],
    ...ofFiles.flatMap(([name, value]) => (name === environment ? value : [])),
  ]);
  const variables = [
    ...ofFiles,
    ...ofShell,
    ...ofSecrets.map((value) => ["secret", value] as const),
    ...variablesOf(config),
  ];
  const unused = Object.entries(env).filter(([name]) => isSecretName(name));
  const ofStack = patternsOf(variables, { source, paths }, config);
  // Docker or a client may quote the shell's other secrets, but no container gets them.
  const ofCaller = patternsOf(unused, { source, paths }, config);
  if (config !== undefined) {
    for (const pattern of ofStack) addSecretPattern(pattern);
    for (const pattern of ofCaller) addSecretPattern(pattern, false);
  }
  return (text) => hideMatches(text, [...ofStack, ...ofCaller]);
}

/** The project's folder, and each word of its files that is a path, also as Compose resolves it. */
function pathsSpelledIn(source: string, project: string): readonly string[] {
  const words = source.match(PATH_WORD) ?? [];
  return [...new Set([project, ...words, ...words.map((word) => resolve(project, word))])];
}

/** One pattern for all secrets among the variables, or none. */
function patternsOf(
  variables: readonly Variable[],
  { source, paths }: { readonly source: string; readonly paths: readonly string[] },
  config: Settings | undefined,
): readonly RegExp[] {
  const secrets = variables.flatMap(([name, value]) =>
    secretsIn(name, value?.trim() ?? "", source),
  );
  const names = namesIn(config);
  const forms = secrets
    .filter(({ length }) => length >= LENGTH_MIN)
    .flatMap((secret) => [secret, JSON.stringify(secret).slice(1, -1), encoded(secret)]);
  const patterns = [...new Set(forms)]
    .sort((left, right) => right.length - left.length)
    .map((secret) => patternOf(secret, COMMON.test(secret) || names.includes(secret), paths));
  return patterns.length === 0 ? [] : [new RegExp(patterns.join("|"), "g")];
}

/** Of the services, images, users and databases. Hiding such a name would reveal the password. */
function namesIn(config: Settings | undefined): readonly string[] {
  const services = Object.entries(config?.services ?? {});
  return [
    ...services.flatMap(([name, { image = "" }]) => [name, image, ...image.split(/[/:]/)]),
    ...variablesOf(config).flatMap(([name, value]) =>
      ACCOUNT_NAME.test(name) ? (value ?? []) : (ACCOUNT_IN_URL.exec(value ?? "")?.slice(1) ?? []),
    ),
  ];
}

/** @param source the text of the files that use the variable */
export function isSecretVariable(name: string, value: string, source = ""): boolean {
  return secretsIn(name, value.trim(), source).some((secret) => secret !== "");
}

function isSecretName(name: string): boolean {
  return SECRET_NAME.test(name) && !SETTING_NAME.test(name);
}

/** The values that the containers get. They include those of files that `sourcesOf` has missed. */
function variablesOf(config: Settings | undefined): readonly Variable[] {
  const walk = (name: string, value: unknown): readonly Variable[] => {
    if (typeof value === "string") return [[name, value]];
    if (Array.isArray(value) && value.every((item) => typeof item === "string"))
      return [...value, value.join(" ")].map((item) => ["", item]);
    return Object.entries(value ?? {}).flatMap(([key, it]) => walk(key, it));
  };
  const fields = /^(environment|command|entrypoint|labels|(pre|post)_\w+)$/;
  return [
    ...Object.values(config?.services ?? {}).flatMap((service) => [
      ...Object.entries(service).flatMap(([key, it]) => (fields.test(key) ? walk("", it) : [])),
      ...walk("", [service.build?.args, service.healthcheck?.test]),
    ]),
    ...Object.values(config?.configs ?? {}).flatMap((entry) => walk("", entry["content"])),
  ];
}

/** @param name empty for a command or another text, of which only single words can be secret */
function secretsIn(name: string, value: string, source: string): readonly string[] {
  const pairs = [...value.matchAll(PAIR)].flatMap(([, flag, key = flag ?? "", ...rest]) =>
    isSecretName(key) ? rest.join("") : [],
  );
  const passwords = PASSWORDS.flatMap((pattern) =>
    [...value.matchAll(pattern)].map(([, ...groups]) => groups.join("")),
  );
  // A script's own `$PASSWORD` is no value.
  const inner = [...pairs, ...passwords].flatMap((word) =>
    word.startsWith("$") && source.includes(word) ? [] : [word, decoded(word)],
  );
  // A log may show one part alone, such as the token of `Bearer <token>`.
  const parts = value.split(/[\s,;:/]+/).filter((part) => part.length >= 8 && !ORDINARY.test(part));
  const lines = value.split("\n").map((line) => line.trim());
  if (isSecretName(name)) return [...inner, value, ...lines, ...parts];
  const isForeign = (text: string): boolean => !ORDINARY.test(text) && !source.includes(text);
  const [url, user = "", rest = ""] = URL_PARTS.exec(value) ?? [];
  if (url !== undefined) {
    const isWords = (text: string): boolean => /^[a-z]{1,14}([_.-][a-z]{1,14})*$/.test(text);
    const fields = [user.replace(/:.*/, ""), ...rest.split(/[/?&=#;]/)];
    return [...inner, ...fields.filter((field) => isForeign(field) && !isWords(field))];
  }
  if (name === "") {
    const words = value.split(/[\s"'=;,()]+/).filter(isForeign);
    return [...inner, ...words.flatMap((word) => secretsIn("word", word, source))];
  }
  const isSetting = SETTING_NAME.test(name) && !RANDOM.test(value);
  return isSetting ? inner : [...inner, ...[value, ...value.split("\n")].filter(isForeign)];
}

/**
 * A secret that could be part of a word or a number is hidden only where it stands alone. In a path
 * that the files spell out it is a folder's name, and hiding it there would reveal it.
 */
function patternOf(secret: string, isCommon: boolean, paths: readonly string[]): string {
  const literal = literalPattern(secret);
  if (!isCommon && !/^([A-Z]?[a-z]{1,11}|\d{1,7}|\w{1,5})$/.test(secret)) return literal;
  if (isCommon) return `(?=${literal})${BEFORE_PASSWORD}${literal}${WORD_END}`;
  const alone = new RegExp(`${WORD_START}${literal}${WORD_END}`, "g");
  const starts = paths.flatMap((path) =>
    [...path.matchAll(alone)].map(({ index }) => literalPattern(path.slice(0, index))),
  );
  const inPath = String.raw`(?<!(?<![\w/.-])(?:${[...new Set(starts)].join("|")}))`;
  return `(?=${literal})${starts.length === 0 ? "" : inPath}${alone.source}`;
}

function encoded(text: string): string {
  return encodeURIComponent(Buffer.from(text).toString());
}
