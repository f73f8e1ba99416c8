/** Lets an upgrade work on a document before it is validated. */
import { type Fields, isFields } from "../parse.ts";

/** Upgrades each object of a list. Anything else stays as it is. */
export function eachOf(list: unknown, upgrade: (item: Fields) => Fields): unknown {
  if (!Array.isArray(list)) return list;
  return list.map((item: unknown) => (isFields(item) ? upgrade(item) : item));
}

export function fieldsIn(list: unknown): readonly Fields[] {
  return Array.isArray(list) ? list.filter(isFields) : [];
}

/** 0 for anything else. */
export function numberOf(value: unknown): number {
  return typeof value === "number" ? value : 0;
}
