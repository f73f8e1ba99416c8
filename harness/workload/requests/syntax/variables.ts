/**
 * Resolves the `{{variables}}` of a user's `.http` request file. When the file is read, `Compiler`
 * checks each variable and turns each line into a `Template`. `render` fills that in for one
 * request.
 *
 * A `Block` is one request as the file spells it. The `setup` requests are sent first, `write`
 * stores an item with a unique `{{id}}`, and `read` fetches it back.
 */
import { join } from "node:path";
import { parseEnv } from "node:util";
import { drawerOf } from "./dynamic.ts";
import type { Environments } from "./environments.ts";
import { type Message, referenceReader } from "./fields.ts";
import type { Inputs } from "./inputs.ts";
import { type Line, mistake } from "./mistake.ts";
import { blockNamed, type Roles } from "./roles.ts";
import type { ReplyField } from "./scripts.ts";
import type { Block, Syntax } from "./syntax.ts";

/** A value taken from an earlier request or from its response. */
export interface Reference extends Line {
  readonly from: "setup" | "write" | "read";
  /** The request of that exchange. */
  readonly source: Block;
  readonly side: "request" | "response";
  /** A header's name or a path in the body. */
  readonly path: string;
  /** @param message that side of the exchange */
  pick(message: Message, id: number): string | undefined;
}

type Variable =
  | Reference
  | { readonly from: "id" }
  | { readonly from: "file" | "environment"; readonly text: string }
  /** A binary file. `text` stands for it in messages. */
  | { readonly from: "bytes"; readonly text: string; readonly bytes: Buffer }
  | { readonly from: "dynamic"; readonly draw: () => string };

export type Part = Variable & { readonly isEncoded?: boolean };
export type Template = readonly Part[];
export type Values = ReadonlyMap<Part, string>;

/** Where the variables of a file get their values. */
export interface Sources extends Syntax {
  readonly roles: Roles;
  readonly environments: Environments;
  readonly inputs: Inputs;
  /** The file's folder. */
  readonly folder: string;
}

export const VARIABLE = /\{\{(?!\{)(.*?)\}\}/;
const REFERENCE = /^([^\s.]+)\.(request|response)\.(body|headers)(?:\.(.+))?$/;
/** Bounds the expansion, which is exponential if each variable uses the next one twice. */
const PARTS_MAX = 10_000;
/** What a decoder puts in place of bytes that are not UTF-8. */
const UNDECODABLE = "\ufffd";

/** Compiles the lines of one request, in which each named variable has one value. */
export class Compiler {
  readonly #sources: Sources;
  readonly #block: Block;
  /** Null while a variable is being expanded. */
  readonly #expanded = new Map<string, Template | null>();

  constructor(sources: Sources, block: Block) {
    this.#sources = sources;
    this.#block = block;
  }

  /** @throws HarnessError BAD_SCENARIO */
  compile(line: Line): Template {
    if (line.text.includes(UNDECODABLE))
      throw mistake(line, "this line is not UTF-8 text", "Save the file as UTF-8.");
    const parts: Part[] = [];
    for (const [index, text] of line.text.split(VARIABLE).entries()) {
      if (index % 2 === 0) parts.push({ from: "file", text });
      else parts.push(...this.#expand({ at: line.at, text: text.trim() }));
      if (parts.length > PARTS_MAX) throw mistake(line, "it has too many variables");
    }
    return parts;
  }

  #expand(use: Line): Template {
    const { text: name } = use;
    // The harness supplies `id`. A line such as `@id = 1` only lets an editor send the request.
    if (name === "id") return [{ from: "id" }];
    if (name.startsWith("$"))
      return [fromProcess(use, this.#sources) ?? { from: "dynamic", draw: drawerOf(use) }];
    if (name.startsWith("%")) {
      const parts = this.#expand({ ...use, text: name.slice(1) });
      return parts.map((part) => ({ ...part, isEncoded: true }));
    }
    const known = this.#expanded.get(name);
    if (known === null) throw mistake(use, `@${name} is defined by itself`);
    if (known !== undefined) return known;
    this.#expanded.set(name, null);
    const parts =
      this.#fromScript(use) ??
      this.#fromFile(use) ??
      this.#fromRequest(use) ??
      this.#fromEnvironment(use);
    this.#expanded.set(name, parts);
    return parts;
  }

  /**
   * Resolves a variable that a script sets. If several scripts set it, prefers one whose request is
   * sent anyway: this request, the write, then a setup. Otherwise takes the nearest one above.
   */
  #fromScript(use: Line): Template | undefined {
    const { blocks, roles } = this.#sources;
    const user = this.#block;
    const setters = blocks.flatMap((block) =>
      block.scripts.flatMap(({ at, variables }) => {
        const pieces = variables.get(use.text);
        const isOfReply = pieces?.some((piece) => typeof piece !== "string") ?? false;
        const isTooLate = !this.#mayUse(block);
        return pieces === undefined || (isOfReply && isTooLate) ? [] : [{ block, at, pieces }];
      }),
    );
    const setter =
      setters.find(({ block }) => block === user) ??
      setters.findLast(({ block }) => roles.writes.includes(block)) ??
      setters.findLast(({ block }) => roles.setup.includes(block)) ??
      (this.#sources.variables.get(use.text)?.some(({ text }) => text !== "")
        ? undefined
        : (setters.findLast(({ block }) => block.index < user.index) ?? setters[0]));
    if (setter === undefined) return undefined;
    if (setter.pieces === null) {
      const why = `{{${use.text}}} is computed by the script at ${setter.at}, and no script is run`;
      throw mistake(
        use,
        why,
        "Use a reply's value directly, as in {{setup.response.body.$.token}}.",
      );
    }
    return setter.pieces.map((piece) =>
      typeof piece === "string"
        ? { from: "file", text: piece }
        : this.#reference(use, setter.block, "response", piece),
    );
  }

  /**
   * Resolves an `@name = value` line. VS Code's REST Client takes the last definition, and
   * JetBrains the last one above the request. A file on which they would disagree is rejected.
   */
  #fromFile(use: Line): Template | undefined {
    const definitions = this.#sources.variables.get(use.text) ?? [];
    const last = definitions.at(-1);
    if (last === undefined) return undefined;
    const above = definitions.findLast(({ before }) => before <= this.#block.index) ?? last;
    if (above.text === last.text) return this.compile(last);
    throw mistake(last, `@${use.text} already has another value, from ${above.at}`);
  }

  #fromRequest(use: Line): Template | undefined {
    const [, name, side, section, path = "*"] = REFERENCE.exec(use.text) ?? [];
    if (name === undefined) return undefined;
    const source = blockNamed(this.#sources.blocks, name);
    if (source === undefined) throw mistake(use, `{{${use.text}}} needs a request named ${name}`);
    const field = { section: section === "body" ? "body" : "headers", path } as const;
    return [this.#reference(use, source, side === "request" ? "request" : "response", field)];
  }

  #reference(use: Line, source: Block, side: "request" | "response", field: ReplyField): Reference {
    if (!this.#mayUse(source))
      throw mistake(use, `{{${use.text}}} needs a request that is not sent before this one`);
    const { writes, reads } = this.#sources.roles;
    const ofOthers = reads.includes(source) ? "read" : "setup";
    const from = writes.includes(source) ? "write" : ofOthers;
    return { ...use, from, source, side, path: field.path, pick: referenceReader(field, use) };
  }

  /** Whether that request is sent before this one. */
  #mayUse(source: Block): boolean {
    const { writes, reads } = this.#sources.roles;
    const user = this.#block;
    if (source === user) return false;
    if (reads.includes(source)) return reads.includes(user) && source.index < user.index;
    return reads.includes(user) || writes.indexOf(source) < Math.max(0, writes.indexOf(user));
  }

  #fromEnvironment(use: Line): Template {
    const setting = this.#sources.environments.lookUp(use);
    if (setting === undefined) {
      const script = this.#sources.blocks
        .flatMap(({ scripts }) => scripts)
        .find(({ file }) => file);
      if (script !== undefined) {
        const why = `{{${use.text}}} is not defined, and the script in ${script.file} (${script.at}) is neither read nor run`;
        const hint = `If it sets the variable, add a line such as @${use.text} = {{login.response.body.$.token}}.`;
        throw mistake(use, why, hint);
      }
      const hint = `Replace it with its value, or add a line such as @${use.text} = value.`;
      throw mistake(use, `{{${use.text}}} is not defined`, hint);
    }
    return this.compile({ at: use.at, text: setting.text }).map((part) =>
      setting.isSecret && part.from === "file" ? { ...part, from: "environment" } : part,
    );
  }
}

/** A variable of the process, or of the file `.env`. */
function fromProcess(use: Line, { inputs, folder }: Sources): Part | undefined {
  const [, kind, name = ""] = /^\$(processEnv\s+|dotenv\s+|env\.)([\w.-]+)$/.exec(use.text) ?? [];
  if (kind === undefined) return undefined;
  const isFile = kind.startsWith("dotenv");
  const path = join(folder, ".env");
  const content = isFile && inputs.exists(path) ? inputs.text(path) : "";
  const text = isFile
    ? new Map(Object.entries(parseEnv(content))).get(name)
    : inputs.variable(name);
  if (typeof text === "string") return { from: "environment", text };
  const where = isFile ? "the file .env beside it" : "the environment";
  throw mistake(use, `${name} is not set in ${where}`, `Set ${name} there.`);
}

/** Generates one request's dynamic (`$…`) values. All uses of a named variable share a value. */
export function drawValues(parts: Template): Values {
  const drawn = new Map<() => string, string>();
  const values = new Map<Part, string>();
  for (const part of parts) {
    if (part.from !== "dynamic") continue;
    const value = drawn.get(part.draw) ?? part.draw();
    drawn.set(part.draw, value);
    values.set(part, value);
  }
  return values;
}

/** As `render`, for a template that may hold binary files. */
export function renderBytes(template: Template, id: number, values: Values): Buffer {
  return Buffer.concat(
    template.map((part) =>
      part.from === "bytes" ? part.bytes : Buffer.from(render([part], id, values)),
    ),
  );
}

/**
 * Fills in a template.
 * @param values the value of every `Reference`, and fixed values for any other parts
 */
export function render(template: Template, id: number, values: Values): string {
  const textOf = (part: Part): string => {
    if (part.from === "id") return String(id);
    return values.get(part) ?? (part.from === "dynamic" ? part.draw() : part.text);
  };
  return template
    .map((part) => (part.isEncoded ? encodeURIComponent(textOf(part)) : textOf(part)))
    .join("");
}
