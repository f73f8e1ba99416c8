/** A cluster's note that it is starting lasts as long as its process. */
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import {
  findCluster,
  noteStarting,
} from "../../../../../chaos/uses/cluster/control/cluster-file.ts";

await t.test("the next command removes the note of a killed start", async (t) => {
  const folder = t.testdir();
  const path = join(folder, "demo.starting");
  noteStarting(folder, "demo", "waiting for port 80");
  t.throws(() => findCluster(folder, null), { message: "demo is starting: waiting for port 80" });
  const { pid } = spawnSync(process.execPath, ["--version"]);
  writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, "utf8")), pid }));
  t.throws(() => findCluster(folder, null), { message: "no cluster runs" });
  t.same(readdirSync(folder), []);
});
