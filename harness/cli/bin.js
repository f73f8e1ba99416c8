#!/usr/bin/env node
import { existsSync } from "node:fs";

// The bundle starts faster. With --enable-source-maps, stack traces name the source files instead.
// Only a checkout has the modules and their maps.
const modules = "../../dist/chaos/cli/main.js";
const isTraced = process.sourceMapsEnabled && existsSync(new URL(modules, import.meta.url));
const entry = isTraced ? modules : "../../dist/bin/harness/cli.js";
const main = new URL(entry, import.meta.url);
if (existsSync(main)) {
  await import(main.href);
} else {
  process.stderr.write("faultline is not built yet: run `npm run build` and try again\n");
  process.exitCode = 4;
}
