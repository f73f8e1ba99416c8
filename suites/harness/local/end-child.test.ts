/** A process counts as left over only if it still runs after SIGKILL. */
import { PassThrough } from "node:stream";
import t from "tap";
import { type Child, endChild, spawnChild } from "../../../harness/bed/process/child.ts";

const DEADLINE_MS = 20_000;

const start = (script: string): Promise<Child> =>
  spawnChild({
    name: "child",
    command: ["/bin/sh", "-c", script],
    env: { PATH: process.env["PATH"] },
    stderrFile: "/dev/null",
    stdout: "stderr",
  });

await t.test("one that ends at EOF is not killed", async (t) => {
  const child = await start("cat");
  t.equal(await endChild(child, DEADLINE_MS), true);
  t.match(child.exit(), { status: 0, signal: null });
});

await t.test("one that ignores EOF is killed, and is not left over", async (t) => {
  const child = await start("exec sleep 60");
  t.equal(await endChild(child, 1_000), true);
  t.match(child.exit(), { signal: "SIGKILL" });
});

await t.test("one that outlasts SIGKILL is left over", async (t) => {
  const stuck = { stdin: new PassThrough(), ended: new Promise(() => undefined), kill: () => 0 };
  t.equal(await endChild(stuck as unknown as Child, 10), false);
});
