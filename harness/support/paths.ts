/** Tests of a path on this machine, or in a container. */
import { accessSync, constants, statSync } from "node:fs";
import { posix } from "node:path";

/** A folder is within itself. */
export function isWithin(path: string, folder: string): boolean {
  return posix.join(path, "/").startsWith(posix.join(folder, "/"));
}

export function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
