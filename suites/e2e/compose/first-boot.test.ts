/** The runs of a command share a slow first boot, and fail wherever a boot of their own would. */
import { cpSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import t, { type Test } from "tap";
import { folderOf } from "../../../harness/docker/leftovers.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { edit } from "../../support/protected-stack.ts";
import { fullSizeTest } from "../../support/size.ts";
import { inProject, leftOf } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(3 * options.timeout);

function project(t: Test): string {
  const cwd = t.testdir();
  cpSync(join(packageRoot(), "suites/e2e/compose/files/slow-boot"), cwd, { recursive: true });
  return cwd;
}

/** Each stored run as its verdict and its boot, in order. */
async function run(t: Test, cwd: string, flags: string): Promise<readonly string[]> {
  const line = `run level2/kill-active ${flags} --workload-option drainMs=1s`;
  const { out, err } = await inProject(cwd, line);
  t.comment(err.match(/.*(did not pass|booting again).*/g)?.join("\n") ?? "");
  t.match(err, /the first boot took \d+ s; copying it/, "progress", { out });
  const own = `-${process.pid}-`;
  const folders = readdirSync(dirname(folderOf("project", process.env)));
  t.same(
    [...(await leftOf(own)), ...folders.filter((name) => name.includes(own))],
    [],
    "leftovers",
  );
  const runs = join(cwd, ".faultline/runs");
  const names = readdirSync(runs).filter((name) => /^\d/.test(name));
  return names.toSorted().map((name) => {
    const read = (file: string): string => readFileSync(join(runs, name, file), "utf8");
    const { verdict } = JSON.parse(read("verdict.json")) as VerdictDocument;
    const logs = readdirSync(join(runs, name)).filter((file) => file.endsWith(".guest.log"));
    const isCopy = logs.some((file) => read(file).includes("starts from a copy"));
    return `${verdict} on ${isCopy ? "the copy" : "a first boot"}`;
  });
}

// The setup is refused after any other run's write, and without the volume of the service outside.
await fullSizeTest(
  "runs from the copy pass, and none sees another's writes",
  options,
  async (t) => {
    const flags = "--guest ./compose.yml#store --workload ./requests/note.http --runs 2 --jobs 1";
    t.same(await run(t, project(t), flags), ["pass on the copy", "pass on the copy"]);
  },
);

await t.test("a file that stores something else after a restart fails", options, async (t) => {
  const runs = await run(t, project(t), "--guest ./compose.yml --workload ./requests --jobs 1");
  t.same(runs, ["pass on the copy", "fail on a first boot"]);
});

await fullSizeTest(
  "writes that only a first boot leaves unflushed are lost",
  options,
  async (t) => {
    const cwd = project(t);
    edit(cwd, "compose.yml", "SYNCHRONOUS: FULL", 'SYNCHRONOUS: "OFF"');
    // The drain is first by name, and loses nothing.
    const flags = "level2/drain --guest ./compose.yml --workload ./requests/note.http --jobs 1";
    const expected = ["fail on a first boot", "pass on a first boot"];
    t.same(await run(t, cwd, flags), expected, "the trial counts as the crash's run");
  },
);
