/** Turns the entries of a Jepsen history into operations on registers, lists or strings. */
import type { Json, OperationName } from "../../record/types.ts";
import type { Operation } from "../shared/operations.ts";
import { idOf, isCollection, isList, keywordOf, textOf } from "../shared/values.ts";
import { REGISTER_TRANSACTIONS } from "../transactions/lists.ts";
import { badHistory } from "./bad-history.ts";
import { type Entry, endOf, originOf, pairsOf } from "./entries.ts";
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
  const operations = pairsOf(entries, name).map((pair) => {
    const { entry, completion } = pair;
    const call = callOf(entry, dialect);
    if (completion?.entry.type === "ok" && doubt === null) {
      const why = doubtAbout(entry, completion.entry, dialect);
      if (why !== null) doubt = { line: completion.entry.line, why: `the :${entry.f} ${why}` };
    }
    const end = endOf(completion, (completed) => resultOf(completed, dialect));
    return { end, ...call, ...originOf(pair) };
  });
  return { operations, doubt };
}

/** Why a successful operation may mean something other than the checker assumes, or null. */
function doubtAbout(invocation: Entry, completion: Entry, dialect: Dialect): string | null {
  if (completion.value === null) return null;
  const payloadOf = ({ key = invocation.key ?? null, value }: Entry): readonly [Json, Json] =>
    dialect.hasTuples && isPair(value) ? value : [key, value];
  const [key, sent] = payloadOf(invocation);
  const [returnedKey, returned] = payloadOf(completion);
  if (textOf(key) !== textOf(returnedKey)) return "completes with another key";
  const f = FUNCTIONS.get(invocation.f);
  const isChanged = (): boolean => textOf(sent) !== textOf(returned);
  if (f === "delete" || returned === null) return null;
  if (f !== "read") return isChanged() ? "completes with another value" : null;
  if (isCollection(sent) && isChanged()) return "is invoked with a collection";
  const isWrapped = dialect.readsScalars && isCollection(returned);
  return isWrapped ? "returns a collection, but only single values are written" : null;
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
    isList(hasTuples && isPair(value) ? value[1] : value);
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

function callOf(
  entry: Entry,
  dialect: Dialect,
): Pick<Operation, "f" | "key" | "expected" | "value"> {
  const refusal = (why: string): Error => badHistory(dialect.name, entry.line, why);
  const steps = microFunctionsOf(entry.value);
  if (steps.includes("w") || steps.includes("write")) throw refusal(REGISTER_TRANSACTIONS);
  const f = FUNCTIONS.get(entry.f);
  if (f === undefined) {
    const known = [...FUNCTIONS.keys()].join(", :");
    throw refusal(`:${entry.f} is not supported, only :${known}${modelHint(entry.f)}`);
  }
  if (steps.length > 0) throw refusal("micro-operations need --model list-append");
  const [key, argument] = keyAndValue(entry, dialect);
  const change = f === "cas" ? argument : [null, f === "read" || f === "delete" ? null : argument];
  if (!isPair(change)) throw refusal("the value of a :cas must be [old new]");
  // A string takes the text of whatever is appended to it.
  const isText = !dialect.hasLists && typeof argument !== "string";
  const appended = (): string => (isText ? textOf(argument) : idOf(argument));
  return {
    f: f === "read" && dialect.hasLists ? "list" : f,
    key: idOf(key),
    expected: stateOf(change[0], dialect),
    value: f === "append" ? appended() : stateOf(change[1], dialect),
  };
}

const MICRO_FUNCTIONS = ["r", "w", "read", "write", "append", "cas"];

/** The functions of a transaction such as `[[:r 0 nil] [:w 1 2]]`, alone or under a key. */
function microFunctionsOf(value: Json): readonly string[] {
  if (!isList(value)) return [];
  const found = value.map((part) =>
    isList(part) && part.length === 3 ? (keywordOf(part[0]) ?? "") : "",
  );
  return found.every((f) => MICRO_FUNCTIONS.includes(f))
    ? found
    : microFunctionsOf(value[1] ?? null);
}

function resultOf(entry: Entry, dialect: Dialect): string | null | readonly string[] {
  if (FUNCTIONS.get(entry.f) !== "read") return null;
  const [, value] = keyAndValue(entry, dialect);
  if (!dialect.hasLists || value === null) return stateOf(value, dialect);
  if (isList(value)) return value.map(idOf);
  throw badHistory(dialect.name, entry.line, "expected a list, as in other reads");
}

function keyAndValue({ key, value, line }: Entry, dialect: Dialect): readonly [Json, Json] {
  if (!dialect.hasTuples) return [key ?? "register", value];
  if (!isPair(value)) throw badHistory(dialect.name, line, "expected [key value]");
  return value;
}

function stateOf(value: Json, { isEmptyNil }: Dialect): string | null {
  return value === null || (value === "" && isEmptyNil) ? null : idOf(value);
}

function isPair(value: Json): value is readonly [Json, Json] {
  return isList(value) && value.length === 2;
}
