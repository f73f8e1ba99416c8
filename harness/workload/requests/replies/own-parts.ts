/** Tells the parts of a reply that concern one write from those about other writes. */
import type { Part } from "./tree.ts";

/** How often each path has each text. */
export type Found = Map<string, Map<Part["text"], number>>;

const isLeaf = ({ text }: Part): boolean => text !== undefined;
const isElement = ({ step }: Part): boolean => step.startsWith("/");

/** For a reply about one write. */
export function foundOfWrite(tree: Part, id: number): Found {
  const found: Found = new Map();
  collect(tree, "", id, found);
  return found;
}

export function foundInListing(tree: Part, ids: readonly number[]): ReadonlyMap<number, Found> {
  const byId = new Map(ids.map((id): [number, Found] => [id, new Map()]));
  deal(tree, "", byId);
  return byId;
}

/** Adds a part, without its rows and values about other writes. */
function collect(part: Part, outer: string, id: number, found: Found): void {
  const path = outer + part.step;
  if (path !== "") {
    const texts = found.get(path) ?? new Map<Part["text"], number>();
    found.set(path, texts);
    texts.set(part.text, (texts.get(part.text) ?? 0) + 1);
  }
  const named = part.children.filter(({ ids }) => ids.size > 0);
  for (const child of part.children) {
    const namesOthers = child.ids.size > 0 && !child.ids.has(id);
    if (!namesOthers || isFrame(child, named)) collect(child, path, id, found);
  }
}

/**
 * Whether a part only encloses the name of another write, as a page's `main` encloses a link.
 * @param named the part and those of its siblings that name a write
 */
function isFrame(part: Part, named: readonly Part[]): boolean {
  if (isLeaf(part) || !isElement(part)) return !isLeaf(part) && !part.isRow;
  const namesItself = part.children.some((child) => isLeaf(child) && child.ids.size > 0);
  return !namesItself && !named.some((other) => other !== part && other.step === part.step);
}

/** Adds each row of a listing to the write that it is about. */
function deal(part: Part, outer: string, byId: ReadonlyMap<number, Found>, ownField = ""): void {
  const { step, children, isRow, ids } = part;
  if (ids.size === 0) return;
  const owners = ids.size > 1 && isRow ? (ownerOf(part, ownField) ?? ids) : ids;
  if (children.length > 0 && (owners.size > 1 || !isRow)) {
    const field = children.some((row) => row.ids.size > 1) ? ownFieldOf(children) : "";
    for (const child of children) deal(child, outer + step, byId, field);
    return;
  }
  for (const id of owners) {
    const found = byId.get(id);
    if (found !== undefined) collect(part, outer, id, found);
  }
}

/** The id in a row's own field, if its other ids are only links and no nested rows. */
function ownerOf({ children }: Part, ownField: string): ReadonlySet<number> | undefined {
  const owner = children.find(({ step }) => step === ownField)?.ids;
  const isNested = (child: Part): boolean =>
    (child.isRow || !isLeaf(child)) && [...child.ids].some((id) => !owner?.has(id));
  return owner?.size === 1 && !children.some(isNested) ? owner : undefined;
}

/** The field that names the most writes, and of those the newest. Any other links to a neighbour. */
function ownFieldOf(rows: readonly Part[]): string {
  const fields = new Map<string, { ids: Set<number>; newest: number }>();
  for (const { step, ids, isRow, text } of rows.flatMap(({ children }) => children)) {
    if (isRow || text === undefined || !step.startsWith(".")) continue;
    const field = fields.get(step) ?? { ids: new Set(), newest: 0 };
    fields.set(step, field);
    for (const id of ids) field.ids.add(id);
    field.newest = Math.max(field.newest, ...ids);
  }
  const ranked = [...fields].sort(([, a], [, b]) => b.ids.size - a.ids.size || b.newest - a.newest);
  return ranked[0]?.[0] ?? "";
}
