/** The paths that a released faultline.yml names. suites/long/services/upgrade.test.ts boots it. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import t from "tap";
import { packageRoot } from "../../harness/support/package-paths.ts";
import { unpacked } from "./fixtures.ts";

await t.test("each entry point of 0.10.0 leads to a program of this build", async (t) => {
  const paths = new Set(String(unpacked("114a130d/stack")["faultline.yml"]).match(/\/app\/\S+/g));
  t.equal(paths.size, 3);
  for (const path of paths) {
    const forwarder = join(packageRoot(), path.replace("/app", ""));
    const [target = "missing"] = /\.\.\/[^"]+/.exec(readFileSync(forwarder, "utf8")) ?? [];
    t.ok(existsSync(join(dirname(forwarder), target)), `${path} runs ${target}`);
  }
});
