/** Locates libfaketime, the preload library that lets clock faults shift a process's time. */
import { existsSync } from "node:fs";
import { machine } from "node:os";
import { HarnessError } from "../../support/errors.ts";

/**
 * The path of the thread-safe libfaketime.
 * @throws HarnessError SERVER_NOT_FOUND
 */
export function findLibfaketime(): string {
  const folders = [`lib/${machine()}-linux-gnu`, "lib64", "lib", "local/lib"];
  const found = folders
    .map((folder) => `/usr/${folder}/faketime/libfaketimeMT.so.1`)
    .find(existsSync);
  if (found !== undefined) return found;
  const hint = "Run apt install libfaketime.";
  throw new HarnessError("SERVER_NOT_FOUND", "libfaketime is not installed", { hint });
}
