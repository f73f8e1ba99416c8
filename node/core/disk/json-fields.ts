/**
 * Typed readers for the JSON that a disk stores in its superblock and metadata page (the host's
 * protocol state). A parser calls `parseJson` and reads each field with the functions below, which
 * abort the parse at the first invalid one. Invalid content is an expected state of a disk, so the
 * caller gets a result and no exception.
 */

export type Fields = Readonly<Record<string, unknown>>;

export type Parsed<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly why: string };

class InvalidField extends Error {}

/** Runs `parse` on the object in `json`. The first invalid field becomes the result's `why`. */
export function parseJson<T>(json: string, parse: (fields: Fields) => T): Parsed<T> {
  try {
    const value: unknown = JSON.parse(json);
    return { ok: true, value: parse(asObject(value, "the text")) };
  } catch (error: unknown) {
    if (error instanceof InvalidField || error instanceof SyntaxError) {
      return { ok: false, why: error.message };
    }
    throw error;
  }
}

export function asObject(value: unknown, what: string): Fields {
  if (!isFields(value)) throw new InvalidField(`${what} is not an object`);
  return value;
}

export function stringField(fields: Fields, name: string): string {
  const value = fields[name];
  if (typeof value !== "string") throw new InvalidField(`"${name}" is not a text`);
  return value;
}

/** An integer from `min` to 2^53 - 1. */
export function integerField(fields: Fields, name: string, min: number): number {
  return asInteger(fields[name], name, min);
}

export function asInteger(value: unknown, name: string, min: number): number {
  if (typeof value !== "number" || !Number.isSafeInteger(value) || value < min) {
    throw new InvalidField(`"${name}" is not an integer of ${min} or more`);
  }
  return value;
}

export function arrayField(fields: Fields, name: string): readonly unknown[] {
  const value: unknown = fields[name];
  if (!Array.isArray(value)) throw new InvalidField(`"${name}" is not an array`);
  return value;
}

export function enumField<T extends string>(
  fields: Fields,
  name: string,
  allowed: readonly T[],
): T {
  const value = fields[name];
  const found = allowed.find((candidate) => candidate === value);
  if (found === undefined) throw new InvalidField(`"${name}" is none of ${allowed.join(", ")}`);
  return found;
}

/** Null stays null; a missing field does not count as null. */
export function nullableField<T>(
  fields: Fields,
  name: string,
  parse: (value: unknown) => T,
): T | null {
  const value = fields[name];
  return value === null ? null : parse(value);
}

/** Aborts the parse, for JSON that is well formed but invalid. */
export function reject(why: string): never {
  throw new InvalidField(why);
}

function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
