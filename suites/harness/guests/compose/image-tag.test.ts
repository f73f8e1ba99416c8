/** A run reuses Faultline's image exactly when a build would read the same files. */
import { join } from "node:path";
import t from "tap";
import { digestImageInputs } from "../../../../harness/bed/compose/image-tag.ts";

const PACKAGE = { Dockerfile: "FROM a", "package.json": "{}", dist: { bin: { "host.js": "1" } } };
const CLONE = { ...PACKAGE, "package-lock.json": "{}", node: { "main.ts": "1" } };

for (const [name, before, change, isSame] of [
  ["another folder", PACKAGE, {}, true],
  ["the manual", PACKAGE, { docs: { "a.md": "" } }, true],
  ["a package's code", PACKAGE, { dist: { bin: { "host.js": "2" } } }, false],
  ["a file's name", PACKAGE, { dist: { bin: { "other.js": "1" } } }, false],
  ["the Dockerfile", PACKAGE, { Dockerfile: "FROM b" }, false],
  ["a clone's source", CLONE, { node: { "main.ts": "2" } }, false],
  ["a clone's dependencies", CLONE, { "package-lock.json": "[]" }, false],
  ["a clone's own build", CLONE, { dist: {} }, true],
] as const) {
  await t.test(`${name} ${isSame ? "keeps" : "changes"} the tag`, (t) => {
    const folder = t.testdir({ before, after: structuredClone({ ...before, ...change }) });
    const digests = ["before", "after"].map((copy) => digestImageInputs(join(folder, copy)));
    t.equal(digests[0] === digests[1], isSame);
    t.end();
  });
}
