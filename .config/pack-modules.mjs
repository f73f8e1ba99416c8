/**
 * Keeps the compiled files that nothing loads out of the package: the declarations that the public
 * API does not import, and the modules of chaos/ and reports/, which users run from the bundles.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { posix } from "node:path";

const IMPORT = /(?:from |import[ (])"(\.[^"]+)\.[jt]s"/g;

/** What each folder packs only where it is needed. Many programs run from node/ and harness/. */
const OPTIONAL = {
  "dist/node": ["*.d.ts"],
  "dist/harness": ["*.d.ts"],
  "dist/chaos": ["*.d.ts", "*.js"],
  "dist/reports": ["*.d.ts", "*.js"],
};
/** The files of chaos/ and reports/ that a bundle opens by their path. */
const OPENED = [
  "dist/chaos/uses/ci/tap-watch.js",
  "dist/chaos/uses/ci/tap-loader.js",
  "dist/reports/html/assets/page.js",
];

function withImports(files, extension) {
  const needed = new Set(files);
  // The loop also visits what it adds.
  for (const file of needed) {
    for (const [, path] of readFileSync(file, "utf8").matchAll(IMPORT))
      needed.add(posix.join(file, "..", `${path}${extension}`));
  }
  return [...needed];
}

export function ignoreUnusedModules() {
  const declarations = withImports(["dist/chaos/index.d.ts"], ".d.ts");
  const needed = [...declarations, ...withImports(OPENED, ".js")];
  // `files` in package.json overrides an ignore file above the folders that it lists.
  for (const [folder, patterns] of Object.entries(OPTIONAL)) {
    const kept = needed.filter((file) => file.startsWith(`${folder}/`));
    const rules = [...patterns, ...kept.map((file) => `!${file.slice(folder.length)}`)];
    writeFileSync(`${folder}/.npmignore`, `${rules.join("\n")}\n`);
  }
}
