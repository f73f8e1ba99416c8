/**
 * Puts the `{{variables}}` of an `EXEC` into its shell command. No value becomes a part of the
 * script: each is an environment variable, quoted as its place requires. So the shell neither runs
 * nor splits a value.
 */
import { parse, type Redirect } from "unbash";
import { type Line, mistake } from "./mistake.ts";
import { type Compiler, type Template, VARIABLE } from "./variables.ts";

export interface ShellScript {
  readonly script: string;
  /** The environment variables that the script needs, by name. */
  readonly variables: ReadonlyMap<string, Template>;
  /** The command as the file has it. */
  readonly body: Template;
}

/** Stands for a variable while the script is parsed, and is then its name in the environment. */
const NAME = /FAULTLINE_VALUE_\d+_/g;
const REFERENCES = {
  bare: (name: string) => `"\${${name}}"`,
  double: (name: string) => `\${${name}}`,
  single: (name: string) => `'"\${${name}}"'`,
  /** A here-document with a quoted delimiter, which is rewritten as one without. */
  document: (name: string) => `\${${name}}`,
};
type Place = keyof typeof REFERENCES | "refused";

/** The parts of a word in which a value stays text. Others compute with it, or quote it anew. */
const PLACES: Readonly<Record<string, Place>> = { SingleQuoted: "single", DoubleQuoted: "double" };
const COMPUTING = ["TestCommand", "ArithmeticCommand", "ArithmeticFor"];

interface Survey {
  readonly source: string;
  readonly places: Map<string, Place>;
  readonly documents: Redirect[];
}

/** What this file reads of any node of the syntax tree. */
interface Node extends Partial<Redirect> {
  readonly type?: string;
  readonly text?: string;
  readonly name?: Node | string;
  toJSON?(): object;
}

/** @throws HarnessError BAD_SCENARIO for a variable in a place where it would not stay text */
export function compileScript(lines: readonly Line[], compiler: Compiler): ShellScript {
  const uses = new Map<string, Line>();
  const variables = new Map<string, Template>();
  const marked: string[] = [];
  const body = lines.flatMap((line, index): Template => {
    const pieces = line.text.split(VARIABLE).map((text, place) => {
      if (place % 2 === 0) return { text, parts: compiler.compile({ ...line, text }) };
      const name = `FAULTLINE_VALUE_${uses.size}_`;
      const use = { ...line, text: `{{${text}}}` };
      const parts = compiler.compile(use);
      uses.set(name, use);
      variables.set(name, parts);
      return { text: name, parts };
    });
    marked.push(pieces.map(({ text }) => text).join(""));
    const end = { from: "file", text: index < lines.length - 1 ? "\n" : "" } as const;
    return [...pieces.flatMap(({ parts }) => parts), end];
  });
  return { script: withReferences(`${marked.join("\n")}\n`, uses), variables, body };
}

function withReferences(source: string, uses: ReadonlyMap<string, Line>): string {
  const [first] = uses.values();
  if (first === undefined) return source;
  const tree = parse(source);
  const survey: Survey = { source, places: new Map(), documents: [] };
  visit(tree, "bare", survey);
  const [error] = tree.errors ?? [];
  if (error !== undefined) throw mistake(first, `cannot read this shell command: ${error.message}`);
  for (const [name, use] of uses) {
    const place = survey.places.get(name);
    const isEscaped = new RegExp(String.raw`(?<!\\)\\(\\\\)*${name}`).test(source);
    if (place !== "refused" && !(isEscaped && (place === "bare" || place === "double"))) continue;
    const hint = `Put it into an argument or a here-document, or assign it first: value=${use.text}`;
    throw mistake(use, `${use.text} would not stay text in this place of a shell command`, hint);
  }
  // A name without a place is in a comment.
  return unquoted(survey).replace(NAME, (name) => {
    const place = survey.places.get(name);
    return place === undefined || place === "refused" ? name : REFERENCES[place](name);
  });
}

/** Finds the place of each name. An inner node is visited later, and so decides. */
function visit(value: unknown, outer: Place, survey: Survey): void {
  if (typeof value !== "object" || value === null) return;
  const node: Node = value;
  const { type, text, name } = node;
  const mark = (within: string | undefined, place: Place): void => {
    for (const found of within?.match(NAME) ?? []) survey.places.set(found, place);
  };
  if (node.content !== undefined && node.operator !== "<<<" && node.operator?.startsWith("<<")) {
    const isPlain = /^\w+$/.test(node.target?.value ?? "");
    const ofQuoted = isPlain ? "document" : "refused";
    mark(node.content, node.heredocQuoted ? ofQuoted : "double");
    mark(node.target?.text, "refused");
    if (!node.heredocQuoted) visit(node.body, "double", survey);
    else if (node.content.match(NAME) !== null) survey.documents.push(node as Redirect);
    return;
  }
  const place = placeIn(node, outer);
  mark(place === "refused" ? (text ?? survey.source.slice(node.pos, node.end)) : text, place);
  if (place === "refused") return;
  // The parts of a word are only computed on request.
  for (const child of Object.values(node.toJSON?.() ?? node)) visit(child, place, survey);
  if (type === "Command" && typeof name === "object") mark(name.text, "refused");
}

function placeIn({ type, text }: Node, outer: Place): Place {
  if (type === undefined || type === "Literal") return outer;
  if (COMPUTING.includes(type)) return "refused";
  const isCommand = text === undefined || (type === "CommandExpansion" && text.startsWith("$("));
  return isCommand || type === "Assignment" ? "bare" : (PLACES[type] ?? "refused");
}

/** The source in which those here-documents expand their variables, and nothing else. */
function unquoted({ source, documents }: Survey): string {
  const edits = documents.flatMap(({ target, content = "" }) => [
    { at: target?.pos ?? 0, old: target?.text ?? "", text: target?.value ?? "" },
    { at: source.indexOf(content), old: content, text: content.replace(/[\\$`]/g, "\\$&") },
  ]);
  return edits
    .sort((left, right) => right.at - left.at)
    .reduce(
      (all, { at, old, text }) => all.slice(0, at) + text + all.slice(at + old.length),
      source,
    );
}
