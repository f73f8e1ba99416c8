/**
 * Spares a program its compilation at every start. V8 accepts cached bytecode only for a script,
 * and only from the same version and flags; otherwise it compiles the source as usual. That holds
 * for Node's own modules too, so the loader first resets the one flag that the harness passes. The
 * heap has its size by then.
 */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

/** V8 does not check the architecture, so the file's extension does. */
export const BYTECODE = `${process.arch}.bytecode`;

/** esbuild's options for a script that evaluates to a function, which runs the program. */
export const AS_SCRIPT = {
  format: "cjs",
  outExtension: { ".js": ".script" },
  banner: { js: '((require, moduleUrl) => {"use strict";' },
  footer: { js: "})" },
  define: { "import.meta.url": "moduleUrl" },
};

const loader = (
  name,
) => `process.getBuiltinModule("node:v8").setFlagsFromString("--max-semi-space-size=0");
const { existsSync, readFileSync } = process.getBuiltinModule("node:fs");
const { createRequire } = process.getBuiltinModule("node:module");
const { fileURLToPath } = process.getBuiltinModule("node:url");
const { Script } = process.getBuiltinModule("node:vm");

const filename = fileURLToPath(new URL("${name}.script", import.meta.url));
const cache = new URL("${name}." + process.arch + ".bytecode", import.meta.url);
const cachedData = existsSync(cache) ? readFileSync(cache) : undefined;
const script = new Script(readFileSync(filename, "utf8"), { filename, cachedData });
script.runInThisContext()(createRequire(import.meta.url), import.meta.url);
`;

const COMPILE = `const [, source, target] = process.argv;
v8.setFlagsFromString("--no-lazy");
const script = new vm.Script(fs.readFileSync(source, "utf8"));
v8.setFlagsFromString("--lazy");
fs.writeFileSync(target, script.createCachedData());`;

/** Compiles every function of `<name>.script`, and writes `<name>.js`. */
export function cacheCode(folder, name) {
  const file = (extension) => join(folder, `${name}.${extension}`);
  execFileSync(process.execPath, ["-e", COMPILE, file("script"), file(BYTECODE)]);
  writeFileSync(file("js"), loader(name));
}
