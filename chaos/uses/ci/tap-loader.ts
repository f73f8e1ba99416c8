/**
 * Node module hooks that run-tap.ts registers where tap's TypeScript plugin does not work. They
 * disable that plugin, and load `.ts` files with Faultline's own loader for users' modules.
 */
import type { LoadHook } from "node:module";
import { fileURLToPath } from "node:url";

const USER_MODULE = new URL("../../../harness/support/user-module.js", import.meta.url).href;

export const load: LoadHook = (url, context, next) => {
  const asModule = (source: string) => ({ format: "module", source, shortCircuit: true });
  if (url.endsWith("/@tapjs/typescript/dist/esm/import.mjs")) return asModule("");
  if (!/^file:.*\.[cm]?ts$/.test(url)) return next(url, context);
  const [from, path] = [USER_MODULE, fileURLToPath(url)].map((text) => JSON.stringify(text));
  return asModule(`import { importFile } from ${from}; await importFile(${path});`);
};
