#!/usr/bin/env node
import { existsSync } from "node:fs";

// The bundle starts faster. With --enable-source-maps, stack traces name the source files instead.
const entry = process.sourceMapsEnabled ? "chaos/cli/main.js" : "bin/harness/cli.js";
const main = new URL(`../../dist/${entry}`, import.meta.url);
if (existsSync(main)) {
  await import(main.href);
} else {
  process.stderr.write("faultline is not built yet: run `npm run build` and try again\n");
  process.exitCode = 4;
}
