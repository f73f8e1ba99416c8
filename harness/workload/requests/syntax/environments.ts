/**
 * Looks up the variables of a `.http` request file in the environment files of VS Code and
 * JetBrains, such as `http-client.env.json`.
 */
import { dirname, join } from "node:path";
import type { Inputs } from "./inputs.ts";
import { entriesOf, parseJson } from "./json.ts";
import { type Line, mistake } from "./mistake.ts";

export interface Setting {
  readonly text: string;
  readonly isSecret: boolean;
}

type Environment = Map<string, Setting>;

/**
 * A later file overrides an earlier one. In a file that has other settings too, the environments
 * are under `key`.
 */
const FILES = [
  { name: ".vscode/settings.json", key: "rest-client.environmentVariables", isPrivate: false },
  { name: "http-client.env.json", key: null, isPrivate: false },
  { name: "http-client.private.env.json", key: null, isPrivate: true },
] as const;
/** Its variables apply in every environment. */
const SHARED = "$shared";
/** Of several environments, the first of these is used unless it names another machine. */
const LOCAL_NAMES = ["local", "localhost", "dev", "development"];
const REMOTE_HOST = /(?:^|\/\/)(?!127\.|0\.0\.0\.0)[\w-]+(?:\.[\w-]+)+(?:[:/]|$)/;
const SECRET_NAME = /pass|secret|token|key|auth/i;
/** A string, or else a comment or a trailing comma, which VS Code allows. */
const JSONC_EXTRA = /("(?:[^"\\]|\\.)*")|\/\/.*|\/\*[\s\S]*?\*\//g;
const TRAILING_COMMA = /("(?:[^"\\]|\\.)*")|,(?=\s*[\]}])/g;

/** Reads the files only when a variable is not defined in the request file. */
export class Environments {
  /** Says which environment was chosen, if there was a choice. */
  note: string | undefined;
  readonly #folder: string;
  readonly #wanted: Line | undefined;
  readonly #inputs: Inputs;
  #all: ReadonlyMap<string, Environment> | undefined;

  /** @param wanted the name that `# @environment` gives */
  constructor(folder: string, wanted: Line | undefined, inputs: Inputs) {
    this.#inputs = inputs;
    this.#folder = folder;
    this.#wanted = wanted;
  }

  /** @throws HarnessError BAD_SCENARIO for a broken file, or if no environment is the clear choice */
  lookUp(use: Line): Setting | undefined {
    this.#all ??= readEnvironments(this.#folder, use, this.#inputs);
    const all = this.#all;
    if (![...all.values()].some((environment) => environment.has(use.text))) return undefined;
    return all.get(this.#choose(all, use))?.get(use.text) ?? all.get(SHARED)?.get(use.text);
  }

  #choose(all: ReadonlyMap<string, Environment>, use: Line): string {
    const names = [...all.keys()].filter((name) => name !== SHARED);
    const hint = `Add a line such as # @environment ${names[0]}. There are: ${names.join(", ")}.`;
    const wanted = this.#wanted;
    if (wanted !== undefined && all.has(wanted.text)) return wanted.text;
    if (wanted !== undefined) throw mistake(wanted, `there is no environment ${wanted.text}`, hint);
    if (names.length <= 1) return names[0] ?? SHARED;
    const isLocal = (name: string): boolean =>
      [...(all.get(name)?.values() ?? [])].every(
        ({ text, isSecret }) => isSecret || !REMOTE_HOST.test(text),
      );
    const local = LOCAL_NAMES.find((name) => all.has(name) && isLocal(name));
    if (local === undefined) throw mistake(use, `{{${use.text}}} depends on the environment`, hint);
    this.note ??= `${use.at}: using the environment ${local}; # @environment chooses another`;
    return local;
  }
}

function readEnvironments(
  folder: string,
  use: Line,
  inputs: Inputs,
): ReadonlyMap<string, Environment> {
  const all = new Map<string, Environment>();
  for (const { name: file, key, isPrivate } of FILES) {
    const path = nearest(folder, file, inputs);
    if (path === undefined) continue;
    const content = inputs.text(path).replace(JSONC_EXTRA, "$1");
    const json = parseJson(content.replace(TRAILING_COMMA, "$1") || "{}");
    if (json === undefined) throw mistake(use, `${path} is not valid JSON`, "Correct that file.");
    for (const [name, variables] of entriesOf(key ? new Map(entriesOf(json)).get(key) : json)) {
      if (typeof variables !== "object") continue;
      const environment: Environment = all.get(name) ?? new Map();
      all.set(name, environment);
      for (const [variable, value] of entriesOf(variables)) {
        const isSecret = isPrivate || SECRET_NAME.test(variable);
        const text = typeof value === "string" ? value : JSON.stringify(value);
        if (typeof value !== "object") environment.set(variable, { text, isSecret });
      }
    }
  }
  return all;
}

/** Looks in the folder and above it, but not above the root of its repository. */
function nearest(folder: string, file: string, inputs: Inputs): string | undefined {
  const path = join(folder, file);
  if (inputs.exists(path)) return path;
  const isRoot = dirname(folder) === folder || inputs.exists(join(folder, ".git"));
  return isRoot ? undefined : nearest(dirname(folder), file, inputs);
}
