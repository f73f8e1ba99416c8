import { readFileSync } from "node:fs";
import * as v from "valibot";

/** The text of a file. Empty if it cannot be read: it was never written, or has just gone. */
export function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

/** The content of a JSON file. Null if it is missing, incomplete or invalid. */
export function parsedFile<Output>(
  path: string,
  schema: v.GenericSchema<unknown, Output>,
): Output | null {
  const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), schema), readOrEmpty(path));
  return parsed.success ? parsed.output : null;
}
