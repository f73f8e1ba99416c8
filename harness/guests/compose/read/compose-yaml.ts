/** Writes compose files, with Compose's own tags and escapes. */
import { Document, type Node, Scalar } from "yaml";

const OPTIONS = { aliasDuplicateObjects: false, compat: "yaml-1.1" } as const;

/** A list or map that replaces the inherited one. Compose would otherwise merge the two. */
export function replacing(value: object): Node {
  const node = new Document(null, OPTIONS).createNode(value, OPTIONS);
  node.tag = "!override";
  return node;
}

/** Fields that remove the inherited ones. */
export function without(fields: readonly string[]): Readonly<Record<string, Node>> {
  const reset = (): Node => Object.assign(new Scalar("null"), { tag: "!reset" });
  return Object.fromEntries(fields.map((field) => [field, reset()]));
}

/** Keeps Compose from reading variables in any text of the value. */
export function literal<Value extends string | object>(value: Value): Value {
  return JSON.parse(JSON.stringify(value).replaceAll("$", () => "$$")) as Value;
}

export function composeText(file: object): string {
  return new Document(file, OPTIONS).toString({ lineWidth: 0 });
}
