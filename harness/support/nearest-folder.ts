/** Finds an existing folder to use in place of an output folder that has not been created yet. */
import { existsSync } from "node:fs";
import { dirname } from "node:path";

/** The folder, or its nearest ancestor that exists. */
export function nearestFolder(folder: string): string {
  let nearest = folder;
  while (!existsSync(nearest)) nearest = dirname(nearest);
  return nearest;
}
