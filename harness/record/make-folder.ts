import { mkdirSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { HarnessError, messageOf } from "../support/errors.ts";

/**
 * Creates a folder and its parents. Node's `recursive` option hangs on a file system that rejects a
 * folder as if its parent were missing, as `/proc` does.
 * @throws HarnessError RUN_FOLDER if it cannot be created, or the path is not a folder
 */
export function makeFolder(path: string): void {
  try {
    make(path);
  } catch (cause: unknown) {
    throw new HarnessError("RUN_FOLDER", `cannot make the folder ${path}: ${messageOf(cause)}`, {
      hint: "Name a writable folder with --out.",
      cause,
    });
  }
}

function make(path: string): void {
  if (isFolder(path)) return;
  const parent = dirname(path);
  if (parent !== path) make(parent);
  try {
    mkdirSync(path);
  } catch (error: unknown) {
    // Another process may have made it meanwhile.
    if (!isFolder(path)) throw error;
  }
}

function isFolder(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}
