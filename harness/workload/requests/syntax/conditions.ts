/** Compiles one comparison of a `.http` request file, such as `$.total >= 1`, into its test. */
import { compareNumbers } from "../../../check/shared/values.ts";
import { type FieldReader, type Message, valueReader } from "./fields.ts";
import { parseJson, textOfValue } from "./json.ts";
import { type Line, mistake } from "./mistake.ts";
import {
  comparisonIn,
  NUMBER,
  type Operand,
  type Operator,
  operandIn,
  type Unreadable,
} from "./rule-grammar.ts";
import { type Compiler, render, type Template, type Values } from "./variables.ts";

/** What a request was sent with. It fills in the variables of its rules. An `Exchange` is one. */
export interface Sent {
  readonly id: number;
  readonly values: Values;
}

/** `text` is as the file has it, without a remark. */
export interface Condition extends Line {
  readonly section: "body" | "headers";
  /** The value on its right side, unless that is a path. */
  readonly parts: Template;
  /** It compares numbers, so a write that is applied twice may break it. */
  readonly isOfNumber: boolean;
  readonly holds: (reply: Message, sent: Sent) => boolean;
  /** Whether one of its paths matches nothing, although the rule is not `== null`. */
  readonly isUnmatched: (reply: Message) => boolean;
  /** The header or the value in the body that it tests. Undefined if it tests the whole body. */
  readonly field: { readonly path: string; readonly read: FieldReader } | undefined;
}

/** @throws HarnessError BAD_SCENARIO */
export function compileCondition(line: Line, compiler: Compiler): Condition {
  const { subject, operator, operand: typed } = readable(comparisonIn(line.text), line);
  const { section, path } = subject;
  const operand = withFileVariables(typed, operator, line, compiler);
  const { kind } = operand;
  // The JSON at a path is compared without white space. A body or a header is compared as it is.
  const isCompact = kind === "json" && section === "body" && path !== "*";
  const text = isCompact ? JSON.stringify(parseJson(operand.text)) : operand.text;
  const left = valueReader(subject, line);
  const right = kind === "path" ? valueReader({ section: "body", path: text }, line) : undefined;
  const parts = right === undefined ? compiler.compile({ at: line.at, text }) : [];
  const mayBeMissing = operator === "==" && kind === "null";
  const holds = (reply: Message, { id, values }: Sent): boolean => {
    // A rule is one line, so it could never equal a body that ends with a line break.
    const found = path === "*" ? reply.body.replace(/\r?\n$/, "") : left(reply);
    if (kind === "null") return (textOfValue(found) === undefined) === (operator === "==");
    const wanted = right === undefined ? render(parts, id, values) : right(reply);
    return compare(found, operator, wanted, kind === "quoted" || kind === "json");
  };
  return {
    text: line.text,
    at: line.at,
    section,
    parts,
    isOfNumber: kind === "path" || NUMBER.test(text),
    holds,
    isUnmatched: (reply) =>
      !mayBeMissing && [left, right].some((read) => read && read(reply) === undefined),
    field: path === "*" ? undefined : { path, read: (reply) => textOfValue(left(reply)) },
  };
}

function readable<Read extends object>(read: Read | Unreadable, line: Line): Read {
  if ("hint" in read) throw mistake(line, `cannot read the rule "${line.text}"`, read.hint);
  return read;
}

/** A variable such as `@state = "paid"` is read as if its value stood in the rule. */
function withFileVariables(
  operand: Operand,
  operator: Operator,
  line: Line,
  compiler: Compiler,
): Operand {
  if (operand.kind !== "bare") return operand;
  const parts = compiler.compile({ at: line.at, text: operand.text });
  if (parts.some(({ from }) => from !== "file")) return operand;
  return readable(operandIn(render(parts, 0, new Map()), operator), line);
}

/** A missing value equals nothing, contains nothing, and has no order. */
function compare(found: unknown, operator: Operator, wanted: unknown, isQuoted: boolean): boolean {
  const foundText = textOfValue(found);
  const wantedText = textOfValue(wanted);
  if (operator === "contains" || operator === "lacks") {
    const isContained = wantedText !== undefined && foundText?.includes(wantedText) === true;
    return isContained === (operator === "contains");
  }
  // Many APIs send decimals as strings, so only quotes ask for a comparison of texts.
  const isText = isQuoted && typeof found !== "number";
  const order = isText ? undefined : orderOf(foundText?.trim() ?? "", wantedText?.trim() ?? "");
  if (operator === "==" || operator === "!=") {
    const isSameText = found !== undefined && wanted !== undefined && foundText === wantedText;
    return (order === 0 || isSameText) === (operator === "==");
  }
  if (order === undefined) return false;
  if (order === 0) return operator.endsWith("=");
  return operator.startsWith(order < 0 ? "<" : ">");
}

function orderOf(a: string, b: string): number | undefined {
  return NUMBER.test(a) && NUMBER.test(b) ? compareNumbers(a, b) : undefined;
}
