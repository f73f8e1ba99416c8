/** The import rules see only direct imports. This follows the judge's to their ends. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import t from "tap";

function loadedBy(file: string, loaded = new Set<string>()): ReadonlySet<string> {
  if (loaded.has(file)) return loaded;
  loaded.add(file);
  for (const [, target = ""] of readFileSync(file, "utf8").matchAll(/(?:from|import) "(\.[^"]+)"/g))
    loadedBy(join(dirname(file), target), loaded);
  return loaded;
}

const systemsIn = (entry: string) =>
  [...loadedBy(entry)].filter((file) => /harness\/(systems|guests|servers|workload)\//.test(file));

await t.test("the judge loads no system, guest, server or workload", async (t) => {
  t.same(systemsIn("dist/chaos/run/verdict/judge.js"), []);
  t.same(systemsIn("dist/chaos/run/verdict/unfinished.js"), []);
  t.not(systemsIn("dist/chaos/run/judge-run.js").length, 0, "unlike its caller");
});
