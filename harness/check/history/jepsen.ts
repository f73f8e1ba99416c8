/** Turns the entries of a Jepsen history into operations. Their order in the file is their time. */
import { type EDNVal, toEDNString } from "edn-data";
import type { OperationName } from "../../record/types.ts";
import type { Operation, OperationEnd } from "../operations.ts";
import { badHistory } from "./bad-history.ts";
import { pairsOf } from "./jepsen-pairs.ts";
import { doubtAbout, hasMicroOperations, isCollection, type Payload } from "./jepsen-shape.ts";
import type { Entry } from "./jepsen-syntax.ts";
import { modelHint } from "./models.ts";

const FUNCTIONS: ReadonlyMap<string, OperationName> = new Map([
  ["read", "read"],
  ["get", "read"],
  ["write", "write"],
  ["put", "write"],
  ["cas", "cas"],
  ["append", "append"],
  ["delete", "delete"],
]);

/** Conventions that hold for a whole file. */
interface Dialect {
  readonly name: string;
  /** Values are `[key value]`, as `jepsen.independent` writes them. */
  readonly hasTuples: boolean;
  /** Appends extend lists rather than strings. */
  readonly hasLists: boolean;
  /** An unwritten key may read as "". */
  readonly isEmptyNil: boolean;
  /** No list is read, and no collection is written. */
  readonly readsScalars: boolean;
}

export interface JepsenHistory {
  readonly operations: readonly Operation[];
  /** The first event whose shape suggests an unsupported model. */
  readonly doubt: { readonly line: number; readonly why: string } | null;
}

/** @throws HarnessError BAD_RECORD naming the line */
export function jepsenOperations(entries: readonly Entry[], name: string): JepsenHistory {
  const dialect = dialectOf(entries, name);
  let doubt: JepsenHistory["doubt"] = null;
  const operations = pairsOf(entries, name).map(({ entry, at, completion }) => {
    const operation = invocationOf(entry, at, dialect);
    if (completion === null) return operation;
    if (completion.entry.type === "ok") doubt ??= doubtOf(entry, completion.entry, dialect);
    return { ...operation, end: completionOf(completion.entry, completion.at, dialect) };
  });
  return { operations, doubt };
}

function doubtOf(invocation: Entry, completion: Entry, dialect: Dialect): JepsenHistory["doubt"] {
  const { f, line } = completion;
  const payloadOf = ({ key = invocation.key, value }: Entry): Payload =>
    dialect.hasTuples && isPair(value)
      ? { key: value[0], value: value[1] }
      : { key: key ?? null, value };
  const invoked = payloadOf(invocation);
  const completed = completion.value === null ? { ...invoked, value: null } : payloadOf(completion);
  const why = doubtAbout(FUNCTIONS.get(f) ?? f, { invoked, completed }, dialect.readsScalars);
  return why === null ? null : { line, why: `the :${f} ${why}` };
}

function dialectOf(entries: readonly Entry[], name: string): Dialect {
  const hasTuples = entries.every(
    ({ type, f, key, value }) =>
      type !== "invoke" ||
      (key === undefined && isPair(value) && (f !== "cas" || isPair(value[1]))),
  );
  const readsList = ({ f, type, value }: Entry): boolean =>
    type === "ok" &&
    FUNCTIONS.get(f) === "read" &&
    Array.isArray(hasTuples && isPair(value) ? value[1] : value);
  const used = new Set(entries.map(({ f }) => f));
  const hasWrites = used.has("write") || used.has("put") || used.has("cas");
  const hasLists = (used.has("append") || !hasWrites) && entries.some(readsList);
  const isEmptyNil = !hasLists && (used.has("get") || used.has("append"));
  const writesCollection = ({ f, value }: Entry): boolean => {
    const argument = hasTuples && isPair(value) ? value[1] : value;
    if (f === "cas") return isPair(argument) && isCollection(argument[1]);
    return FUNCTIONS.get(f) !== "read" && isCollection(argument);
  };
  const invocations = entries.filter(({ type }) => type === "invoke");
  const readsScalars = !hasLists && !invocations.some(writesCollection);
  return { name, hasTuples, hasLists, isEmptyNil, readsScalars };
}

function invocationOf(entry: Entry, at: number, dialect: Dialect): Operation {
  const { line, process } = entry;
  const f = FUNCTIONS.get(entry.f);
  if (f === undefined) {
    const known = [...FUNCTIONS.keys()].join(", :");
    throw badHistory(
      dialect.name,
      line,
      `:${entry.f} is not supported, only :${known}${modelHint(entry.f)}`,
    );
  }
  if (hasMicroOperations(entry)) {
    throw badHistory(dialect.name, line, "micro-operations need --model list-append");
  }
  const [key, argument] = keyAndValue(entry, dialect);
  const change = f === "cas" ? argument : [null, f === "read" || f === "delete" ? null : argument];
  if (!isPair(change))
    throw badHistory(dialect.name, line, "the value of a :cas must be [old new]");
  return {
    op: at,
    line,
    process,
    f: f === "read" && dialect.hasLists ? "list" : f,
    key: textOf(key, line, dialect) ?? "",
    expected: textOf(change[0], line, dialect),
    value: textOf(change[1], line, dialect),
    role: "load",
    site: null,
    invokedAt: at,
    end: { kind: "info" },
  };
}

function completionOf(entry: Entry, at: number, dialect: Dialect): OperationEnd {
  const { type, f, line } = entry;
  if (type === "info") return { kind: "info" };
  if (type === "fail") return { kind: "fail", at, error: "failed" };
  if (FUNCTIONS.get(f) !== "read") return { kind: "ok", at, value: null };
  const [, value] = keyAndValue(entry, dialect);
  if (!dialect.hasLists || value === null)
    return { kind: "ok", at, value: textOf(value, line, dialect) };
  if (!Array.isArray(value))
    throw badHistory(dialect.name, line, "expected a list, as in other reads");
  return { kind: "ok", at, value: value.map((element) => textOf(element, line, dialect) ?? "") };
}

function keyAndValue({ key, value, line }: Entry, dialect: Dialect): readonly [EDNVal, EDNVal] {
  if (!dialect.hasTuples) return [key ?? "register", value];
  if (!isPair(value)) throw badHistory(dialect.name, line, "expected [key value]");
  return value;
}

function textOf(value: EDNVal, line: number, { name, isEmptyNil }: Dialect): string | null {
  if (value === null || (value === "" && isEmptyNil)) return null;
  if (typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER) {
    throw badHistory(name, line, "an integer above 2^53 needs the suffix N to be compared exactly");
  }
  return typeof value === "object" ? toEDNString(value) : String(value);
}

function isPair(value: EDNVal): value is [EDNVal, EDNVal] {
  return Array.isArray(value) && value.length === 2;
}
