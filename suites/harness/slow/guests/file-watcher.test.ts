/** The watcher of a guest's files, on a real folder. */
import { mkdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import t from "tap";
import { FileWatcher, type Sighting } from "../../../../harness/guests/compose/files/watcher.ts";
import { HUNG_AFTER_MS } from "../../../support/hung.ts";

await t.test("it follows writes, renames, new folders and deletions", async (t) => {
  const folder = t.testdir({ old: "written back" });
  const last = new Map<string, Sighting>();
  const since = Math.ceil(1_000 * statSync(join(folder, "old")).ctimeMs) + 1;
  const watcher = new FileWatcher(since, (it) => last.set(relative(folder, it.path), it));
  t.teardown(() => watcher.close());
  const untilSize = async (path: string, size: number | undefined): Promise<void> => {
    const deadline = performance.now() + HUNG_AFTER_MS;
    while (last.get(path)?.state?.size !== size && performance.now() < deadline) await pause(2);
    t.equal(last.get(path)?.state?.size, size, path);
  };
  watcher.follow(folder);
  t.equal(last.size, 0, "an unchanged file is left out");
  mkdirSync(join(folder, "a/b"), { recursive: true });
  // The kernel's file times advance in ticks.
  do writeFileSync(join(folder, "a/b/new"), "123");
  while (1_000 * statSync(join(folder, "a/b/new")).ctimeMs <= since + 1);
  await untilSize("a/b/new", 3);
  const identity = last.get("a/b/new")?.state?.identity;
  renameSync(join(folder, "a/b/new"), join(folder, "old"));
  await untilSize("old", 3);
  await untilSize("a/b/new", undefined);
  t.same([last.get("old")?.state?.identity, last.get("old")?.isWritten], [identity, undefined]);
  writeFileSync(join(folder, "a/b/other"), "12345");
  await untilSize("a/b/other", 5);
  renameSync(join(folder, "a"), join(folder, "moved"));
  await untilSize("moved/b/other", 5);
  await untilSize("a/b/other", undefined);
  rmSync(join(folder, "moved"), { recursive: true });
  await untilSize("moved/b/other", undefined);
});
