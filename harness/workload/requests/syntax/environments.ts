/**
 * Looks up the variables of a `.http` request file in the environment files of VS Code and
 * JetBrains, such as `http-client.env.json`.
 */
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import type * as Jsonc from "jsonc-parser";
import type { Inputs } from "./inputs.ts";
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
/** As VS Code reads its settings. */
const LENIENT = { allowTrailingComma: true, allowEmptyContent: true };

const load = createRequire(import.meta.url);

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
  // Loaded from node_modules, since its UMD module does not work inside a bundle.
  const { findNodeAtLocation, parseTree } = load("jsonc-parser") as typeof Jsonc;
  const all = new Map<string, Environment>();
  for (const { name: file, key, isPrivate } of FILES) {
    const path = nearest(folder, file, inputs);
    if (path === undefined) continue;
    const content = inputs.text(path);
    const errors: Jsonc.ParseError[] = [];
    const root = parseTree(content, errors, LENIENT);
    if (errors.length > 0) throw mistake(use, `${path} is not valid JSON`, "Correct that file.");
    for (const [name, variables] of membersOf(root && findNodeAtLocation(root, key ? [key] : []))) {
      if (variables.type !== "object") continue;
      const environment: Environment = all.get(name) ?? new Map();
      all.set(name, environment);
      for (const [variable, { type, value, offset, length }] of membersOf(variables)) {
        if (type === "object" || type === "array" || type === "null") continue;
        const isSecret = isPrivate || SECRET_NAME.test(variable);
        // A number keeps the digits that the file has.
        const text = type === "string" ? String(value) : content.slice(offset, offset + length);
        environment.set(variable, { text, isSecret });
      }
    }
  }
  return all;
}

function membersOf(object: Jsonc.Node | undefined): readonly (readonly [string, Jsonc.Node])[] {
  const properties = object?.type === "object" ? (object.children ?? []) : [];
  return properties.flatMap(({ children: [name, value] = [] }) =>
    value === undefined ? [] : [[String(name?.value), value] as const],
  );
}

/** Looks in the folder and above it, but not above the root of its repository. */
function nearest(folder: string, file: string, inputs: Inputs): string | undefined {
  const path = join(folder, file);
  if (inputs.exists(path)) return path;
  const isRoot = dirname(folder) === folder || inputs.exists(join(folder, ".git"));
  return isRoot ? undefined : nearest(dirname(folder), file, inputs);
}
