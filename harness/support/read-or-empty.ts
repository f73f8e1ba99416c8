import { readFileSync } from "node:fs";

/** The text of a file. Empty if it cannot be read: it was never written, or has just gone. */
export function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
