/** Collects the appends and reads of each list from a history of list-append transactions. */
import type { Json } from "../../record/types.ts";
import type { AnyOperation } from "../shared/operations.ts";
import { isCollection, isList, keywordOf, textOf } from "../shared/values.ts";
import type { Examples } from "./anomalies.ts";

/** A key or an element, as the text of its value. A number stands for its own text. */
export type Element = string | number;
export type MicroOperation =
  | readonly ["append", Element, Element]
  | readonly ["r", Element, readonly Element[] | null];

export interface Append {
  readonly element: Element;
  /** Index in the history. */
  readonly by: number;
  /** The same transaction's previous append to this list. */
  readonly previous: Append | null;
  isFinal: boolean;
  /** Index in the list's longest read, or -1. */
  position: number;
}

export interface Read {
  readonly by: number;
  readonly elements: readonly Element[];
  /** How many of the last elements are the reader's own. */
  readonly own: number;
}

export interface List {
  readonly key: Element;
  readonly appends: Map<Element, Append>;
  readonly reads: Read[];
}

/** The history is not one that the checker can judge. */
export class UnsupportedHistory extends Error {}

export function nameOf({ op, line }: AnyOperation): string {
  return line === undefined ? `T${op}` : `T${op} (line ${line})`;
}

export const REGISTER_TRANSACTIONS =
  "micro-operations that write registers (Elle's rw-register) are not supported, only appends to lists";

const isPlain = (value: Json): value is number => typeof value === "number";
const elementOf = (value: Json): Element => (isPlain(value) ? value : textOf(value));

/** @throws UnsupportedHistory */
export function microOperationsOf(operation: AnyOperation): readonly MicroOperation[] {
  const items = operation.end.kind === "ok" ? operation.end.value : operation.value;
  const refuse = (
    why = 'expected a list of ["append", key, element] and ["r", key, list]',
  ): never => {
    throw new UnsupportedHistory(`${nameOf(operation)}: ${why}`);
  };
  return (isList(items) ? items : refuse()).map((item): MicroOperation => {
    const [name, key = null, value = null] = isList(item) && item.length === 3 ? item : refuse();
    const f = keywordOf(name);
    if (f === "append") return [f, elementOf(key), elementOf(value)];
    if (f === "w" || (f === "r" && value !== null && !isCollection(value)))
      return refuse(REGISTER_TRANSACTIONS);
    if (f !== "r" || (value !== null && !isList(value))) return refuse();
    const elements = value === null || value.every(isPlain) ? value : value.map(elementOf);
    return [f, elementOf(key), elements];
  });
}

/** @throws UnsupportedHistory */
export function listsOf(operations: readonly AnyOperation[], found: Examples): readonly List[] {
  const lists = new Map<Element, List>();
  const latest = new Map<List, Append>();
  for (const [by, operation] of operations.entries()) {
    latest.clear();
    for (const [f, key, value] of microOperationsOf(operation)) {
      const list: List = lists.get(key) ?? { key, appends: new Map(), reads: [] };
      lists.set(key, list);
      const previous = latest.get(list) ?? null;
      if (f === "append") {
        const append = { element: value, by, previous, isFinal: true, position: -1 };
        if (previous !== null) previous.isFinal = false;
        latest.set(list, append);
        addAppend(list, append, operations);
      } else if (operation.end.kind === "ok") {
        const elements = value ?? [];
        const own = ownSuffix(elements, previous);
        if (own !== null) list.reads.push({ by, elements, own });
        else {
          const why = `${nameOf(operation)} read key ${key} without its own appends at the end`;
          found.add("corrupt", () => ({ why }));
        }
      }
    }
  }
  return [...lists.values()];
}

/** A client may retry an append that failed. Any other repetition hides who wrote an element. */
function addAppend(list: List, append: Append, operations: readonly AnyOperation[]): void {
  const hasFailed = ({ by }: Append): boolean => operations[by]?.end.kind === "fail";
  const other = list.appends.get(append.element);
  if (other === undefined || hasFailed(other)) list.appends.set(append.element, append);
  else if (!hasFailed(append)) {
    const why = `${append.element} is appended to key ${list.key} twice; elements must be unique`;
    throw new UnsupportedHistory(why);
  }
}

/** The number of the reader's own appends, or null unless the list ends with them. */
function ownSuffix(elements: readonly Element[], latest: Append | null): number | null {
  let count = 0;
  for (let append = latest; append !== null; append = append.previous) {
    count += 1;
    if (elements[elements.length - count] !== append.element) return null;
  }
  return count;
}
