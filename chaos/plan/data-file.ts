/** Parses YAML or JSON against a schema, and reports each problem with its line and column. */

import * as v from "valibot";
import {
  type Document,
  type ErrorCode,
  isAlias,
  isMap,
  isNode,
  isScalar,
  LineCounter,
  parseDocument,
  visit,
} from "yaml";
import { HarnessError, messageOf } from "../../harness/support/errors.ts";
import { escapeControls } from "../../harness/support/input/escape.ts";
import { MIB, readTextSync } from "../../harness/support/input/text-file.ts";
import { UsageError } from "../../harness/support/usage-error.ts";
import { problemsOf } from "./problems.ts";

/** Enough for an alias in every step, too few for exponential expansion. */
const ALIASES_MAX = 5_000;
const SYNTAX_MESSAGES: Partial<Record<ErrorCode, string>> = {
  MULTIPLE_DOCS: "a second YAML document starts here; put each scenario in its own file",
  RESOURCE_EXHAUSTION: "the file is nested too deeply",
};

/**
 * @param path for messages
 * @param complete adds to the fields of the file
 * @throws HarnessError BAD_SCENARIO naming file, line and column of each problem
 */
export function parseDataFile<Schema extends v.GenericSchema>(
  text: string,
  path: string,
  schema: Schema,
  complete: (fields: object) => object = (fields) => fields,
): v.InferOutput<Schema> {
  const lines = new LineCounter();
  const document = parseDocument(withPlainSpace(text), {
    lineCounter: lines,
    prettyErrors: false,
    merge: true,
    // The parser's own check takes quadratic time.
    uniqueKeys: false,
    logLevel: "error",
  });
  const place = (offset: number): string => {
    const { line, col } = lines.linePos(offset);
    return `${path}:${line}:${col}`;
  };
  // Later syntax errors follow from the first, except that a tab also causes some before itself.
  const error = document.errors.find(({ code }) => code === "TAB_AS_INDENT") ?? document.errors[0];
  if (error !== undefined) {
    throw badFile([`${place(error.pos[0])}: ${SYNTAX_MESSAGES[error.code] ?? error.message}`]);
  }
  const flaw = flawIn(document);
  if (flaw !== null) throw badFile([`${place(flaw.offset)}: ${flaw.why}`]);
  if (!isMap(document.contents)) {
    const why =
      document.contents === null
        ? "the file is empty"
        : "the file must be a mapping of fields, such as `steps:`";
    throw badFile([`${place(0)}: ${why}`]);
  }
  const parsed = v.safeParse(schema, complete(contentOf(document, path)));
  if (parsed.success) return parsed.output;
  const problems = problemsOf(schema, parsed.issues);
  throw badFile(
    problems.map((problem) => `${place(offsetOf(document, problem.keys))}: ${problem.text}`),
  );
}

/** The first field that is given twice, or alias that is part of its own value. */
function flawIn(document: Document): { readonly offset: number; readonly why: string } | null {
  const anchored = new Map<string, unknown>();
  const flaws: { offset: number; why: string }[] = [];
  visit(document, {
    Node(_key, node, ancestors) {
      if (isAlias(node)) {
        const target = anchored.get(node.source);
        if (ancestors.some((ancestor) => ancestor === target))
          flaws.push({ offset: node.range?.[0] ?? 0, why: `*${node.source} refers to itself` });
      } else if (node.anchor !== undefined) anchored.set(node.anchor, node);
      const seen = new Set<unknown>();
      for (const { key } of isMap(node) ? node.items : []) {
        if (!isScalar(key)) continue;
        if (seen.has(key.value))
          flaws.push({ offset: key.range?.[0] ?? 0, why: "this field is given twice" });
        seen.add(key.value);
      }
      return flaws.length > 0 ? visit.BREAK : undefined;
    },
  });
  return flaws[0] ?? null;
}

/** Replaces CR line ends, and the no-break spaces of text copied from a web page. */
function withPlainSpace(text: string): string {
  return text.replace(/\r\n?/g, "\n").replaceAll("\u00a0", " ");
}

/** Fails on an undefined alias, or on aliases that expand too far. */
function contentOf(document: Document, path: string): object {
  try {
    return document.toJS({ maxAliasCount: ALIASES_MAX }) as object;
  } catch (error: unknown) {
    throw badFile([`${path}: ${messageOf(error)}`]);
  }
}

/** @throws HarnessError BAD_SCENARIO when it cannot be read */
export function readDataFile(path: string, maxBytes: number = MIB): string {
  try {
    return readTextSync(path, { maxBytes });
  } catch (cause: unknown) {
    if (!(cause instanceof UsageError)) throw cause;
    throw new HarnessError("BAD_SCENARIO", cause.message, { hint: cause.hint, cause });
  }
}

/** Where the value starts or, if it is missing, where its nearest parent does. */
function offsetOf(document: Document, keys: readonly (string | number)[]): number {
  for (let depth = keys.length; depth > 0; depth -= 1) {
    const parent = depth === 1 ? document.contents : document.getIn(keys.slice(0, depth - 1), true);
    const isOwn = (key: unknown): boolean => isScalar(key) && key.value === keys[depth - 1];
    const own = isMap(parent) ? parent.items.map(({ key }) => key).find(isOwn) : undefined;
    const node: unknown = document.getIn(keys.slice(0, depth), true);
    const offset = isNode(node) ? node.range?.[0] : undefined;
    if (offset !== undefined) return offset;
    if (isScalar(own) && own.range) return own.range[0];
  }
  return document.contents?.range?.[0] ?? 0;
}

function badFile(problems: readonly string[]): HarnessError {
  return new HarnessError("BAD_SCENARIO", problems.map(escapeControls).join("\n"), {
    hint: "See docs/reference/scenarios.md.",
  });
}
