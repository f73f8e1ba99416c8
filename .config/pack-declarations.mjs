/** Keeps the type declarations that the public API does not import out of the package. */
import { readFileSync, writeFileSync } from "node:fs";
import { posix } from "node:path";

const IMPORT = /(?:from |import[ (])"(\.[^"]+)\.[jt]s"/g;

export function ignoreInternalDeclarations() {
  const needed = new Set(["dist/chaos/index.d.ts"]);
  // The loop also visits what it adds.
  for (const file of needed) {
    for (const [, path] of readFileSync(file, "utf8").matchAll(IMPORT))
      needed.add(posix.join(file, "..", `${path}.d.ts`));
  }
  // `files` in package.json overrides an ignore file above the folders that it lists.
  for (const folder of ["dist/node", "dist/harness", "dist/chaos", "dist/reports"]) {
    const kept = [...needed].filter((file) => file.startsWith(`${folder}/`));
    const rules = ["*.d.ts", ...kept.map((file) => `!${file.slice(folder.length)}`)];
    writeFileSync(`${folder}/.npmignore`, `${rules.join("\n")}\n`);
  }
}
