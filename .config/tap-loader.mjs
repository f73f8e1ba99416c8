/* c8 ignore start */
/** Lets `npx tap suites/x.test.ts` run the compiled file in dist/, as `npm test` does. */
import { register } from "node:module";
import { isMainThread } from "node:worker_threads";

const SOURCES = new URL("../suites/", import.meta.url).href;
const COMPILED = new URL("../dist/suites/", import.meta.url).href;

if (isMainThread && process.argv[1]?.endsWith(".ts")) register(import.meta.url);

export function resolve(specifier, context, next) {
  if (!specifier.startsWith(SOURCES) || !specifier.endsWith(".ts")) return next(specifier, context);
  return next(`${COMPILED}${specifier.slice(SOURCES.length, -".ts".length)}.js`, context);
}
