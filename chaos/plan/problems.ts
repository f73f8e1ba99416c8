/** Turns validation issues into plain sentences, the same for files, flags and API calls. */

import { distance } from "fastest-levenshtein";
import * as v from "valibot";
import { HarnessError } from "../../harness/support/errors.ts";
import { escapeControls } from "../../harness/support/input/escape.ts";

type Issue = v.BaseIssue<unknown>;
type Path = readonly v.IssuePathItem[];

/** More problems than this would only hide the first. */
const LISTED_MAX = 5;
const QUOTED_MAX = 60;
const CHOICES_MAX = 14;
const TYPE_NAMES: Readonly<Record<string, string>> = {
  Object: "a mapping of fields",
  Array: "a list",
  Function: "a function",
  string: "text",
  number: "a number",
  boolean: "true or false",
  null: "nothing",
};

export interface Problem {
  readonly keys: readonly (string | number)[];
  /** One line that starts with the field's path. */
  readonly text: string;
}

export function problemsOf(schema: v.GenericSchema, issues: readonly Issue[]): readonly Problem[] {
  return issues.slice(0, LISTED_MAX).map((issue) => {
    const keys = (issue.path ?? []).map(({ key }) => (typeof key === "number" ? key : String(key)));
    const field = keys.length === 0 ? "" : `${shorten(keys.join("."))}: `;
    return { keys, text: escapeControls(field + sentence(issue, schema)) };
  });
}

/**
 * Validates flags or the argument of an API call.
 *
 * @throws HarnessError BAD_SCENARIO
 */
export function parseOptions<Schema extends v.GenericSchema>(
  schema: Schema,
  options: unknown,
  hint: string,
): v.InferOutput<Schema> {
  const parsed = v.safeParse(schema, options);
  if (parsed.success) return parsed.output;
  const lines = problemsOf(schema, parsed.issues).map(({ text }) => text);
  throw new HarnessError("BAD_SCENARIO", lines.join("\n"), { hint });
}

function sentence(issue: Issue, schema: v.GenericSchema): string {
  const { kind, expected, received, message, input, path = [] } = issue;
  if (expected === "never") {
    if (Array.isArray(path.at(-1)?.input)) return "must be a mapping of fields, got a list";
    return `unknown field${suggestField(String(input), entriesAt(schema, path))}`;
  }
  if (kind === "schema" && input === undefined) return "is missing";
  const got = TYPE_NAMES[received] ?? shorten(received);
  // Valibot's own messages start with "Invalid"; all others were written for users.
  if (!message.startsWith("Invalid")) return message.replace(`got ${received}`, () => `got ${got}`);
  if (issue.type === "min_length") return "must not be empty";
  return mismatch(issue, got);
}

function mismatch({ expected, input }: Issue, got: string): string {
  if (expected === null) return `${got} is not valid here`;
  const choices = expected
    .replace(/[()"]/g, "")
    .split(" | ")
    .map((choice) => TYPE_NAMES[choice] ?? choice);
  const near = typeof input === "string" ? didYouMean(input, choices) : "";
  if (choices.length > CHOICES_MAX && near !== "") return `unknown value ${got}${near}`;
  const list = new Intl.ListFormat("en-GB", { type: "disjunction" }).format(new Set(choices));
  return `must be ${list}, got ${got}${near}`;
}

function shorten(text: string): string {
  return text.length > QUOTED_MAX ? `${text.slice(0, QUOTED_MAX)}...` : text;
}

/** The properties by which valibot schemas nest. */
interface Nested {
  readonly type: string;
  readonly entries?: Readonly<Record<string, Nested>>;
  readonly item?: Nested;
  readonly wrapped?: Nested;
  readonly getter?: (input: unknown) => Nested;
  readonly options?: readonly Nested[];
  readonly key?: string;
  readonly literal?: unknown;
}

type Entries = NonNullable<Nested["entries"]>;

function suggestField(name: string, allowed: Entries): string {
  const names = Object.keys(allowed);
  const section = names.find((other) =>
    Object.hasOwn(allowed[other]?.wrapped?.entries ?? {}, name),
  );
  return section === undefined ? didYouMean(name, names) : `; it belongs under "${section}"`;
}

/** The fields allowed in the object that holds the last key of `path`. */
function entriesAt(schema: Nested | undefined, path: Path): Entries {
  const [first, ...rest] = path;
  if (schema === undefined || first === undefined) return {};
  const { wrapped, getter, options, key = "", item, entries = {} } = schema;
  const input = first.input as Readonly<Record<string, unknown>>;
  const inner =
    wrapped ??
    getter?.(input) ??
    options?.find((nested) => nested.entries?.[key]?.literal === input[key]);
  if (inner !== undefined) return entriesAt(inner, path);
  return rest.length === 0 ? entries : entriesAt(item ?? entries[String(first.key)], rest);
}

/** Maximum edit distance for a suggestion, as a share of the name's length. */
const ALIKE_SHARE = 0.4;
const NAMED_MAX = 3;

/** @returns the names closest to `name`, nearest first; empty if none is similar */
export function nearestNames(name: string, names: readonly string[]): readonly string[] {
  return names
    .map((known) => {
      // A name without a folder is compared with the last path segment.
      const compared = name.includes("/") ? known : known.slice(known.lastIndexOf("/") + 1);
      return { known, edits: distance(name, compared) };
    })
    .filter(({ edits }) => edits <= name.length * ALIKE_SHARE)
    .sort((left, right) => left.edits - right.edits)
    .slice(0, NAMED_MAX)
    .map(({ known }) => known);
}

/** The end of a message that suggests a field or value; empty if none is similar. */
export function didYouMean(name: string, names: readonly string[]): string {
  // Ignores case, separators, a unit suffix and swapped letters.
  const letters = (text: string): string =>
    text
      .toLowerCase()
      .replace(/[-_]|[mu]s$/g, "")
      .split("")
      .sort()
      .join("");
  const meant =
    names.find((known) => letters(known) === letters(name)) ?? nearestNames(name, names)[0];
  return meant === undefined ? "" : `; did you mean "${meant}"?`;
}
