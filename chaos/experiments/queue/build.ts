import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { builtFile } from "../../../harness/support/package-paths.ts";

/**
 * A hash of the code that decides a seed's result. The commit would not do: an image does not know
 * it, and two modified checkouts share it.
 */
export function buildId(): string {
  const hash = createHash("sha256");
  for (const folder of ["node", "harness", "chaos"].map(builtFile)) {
    const names = readdirSync(folder, { recursive: true, encoding: "utf8" })
      .filter((name) => /\.(js|wasm)$/.test(name))
      .map((name) => name.replaceAll("\\", "/"));
    for (const name of names.sort()) hash.update(name).update(readFileSync(join(folder, name)));
  }
  return hash.digest("hex").slice(0, 12);
}
