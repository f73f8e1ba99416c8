/** Generates the reference tables in docs/ from the code. Needs a build. */
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { writeReferenceDocs } from "../dist/chaos/cli/reference.js";

writeReferenceDocs(join(dirname(fileURLToPath(import.meta.url)), ".."));
