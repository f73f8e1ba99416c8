/** The watcher of a guest's files, on a real folder. */
import {
  closeSync,
  existsSync,
  linkSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join, relative } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import t, { type Test } from "tap";
import { mergedPathsIn } from "../../../../harness/guests/compose/files/overlays.ts";
import {
  FileWatcher,
  type Sighting,
  type WatchSetting,
} from "../../../../harness/guests/compose/files/watcher.ts";
import { HUNG_AFTER_MS } from "../../../support/hung.ts";

const QUEUE = "/proc/sys/fs/inotify/max_queued_events";
const queueLength = existsSync(QUEUE) ? Number(readFileSync(QUEUE, "utf8")) : Infinity;
const SETTING: WatchSetting = { since: 0, queueLength, mergedPathOf: () => undefined };
const onLinux = { skip: process.platform !== "linux" && "needs inotify" };

/** Resolves to the last sightings, once the condition holds or the time is up. */
function watching(test: Test, folder: string, setting = SETTING) {
  const last = new Map<string, Sighting>();
  const watcher = new FileWatcher(setting, (it) => last.set(relative(folder, it.path), it));
  test.teardown(() => watcher.close());
  watcher.follow(folder);
  return async (isMet: (sightings: typeof last) => unknown) => {
    const deadline = performance.now() + HUNG_AFTER_MS;
    while (!isMet(last) && performance.now() < deadline) await pause(2);
    return last;
  };
}

await t.test("it follows writes, renames, new folders and deletions", async (t) => {
  const folder = t.testdir({ old: "written back" });
  const last = new Map<string, Sighting>();
  const since = Math.ceil(1_000 * statSync(join(folder, "old")).ctimeMs) + 1;
  const watcher = new FileWatcher({ ...SETTING, since }, (it) =>
    last.set(relative(folder, it.path), it),
  );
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

await t.test("it sees what happened while the kernel's queue was full", onLinux, async (t) => {
  const folder = t.testdir({ a: "", b: "", inner: { deleted: "1" } });
  const until = watching(t, folder);
  // The kernel merges an event with the one before it if they are equal.
  const files = ["a", "b"].map((name) => openSync(join(folder, name), "w"));
  for (let count = 0; count <= queueLength; count += 2)
    for (const file of files) writeSync(file, "x", 0);
  for (const file of files) closeSync(file);
  rmSync(join(folder, "inner/deleted"));
  writeFileSync(join(folder, "inner/new"), "123");
  const last = await until((it) => it.has("inner/new"));
  t.same([last.get("inner/deleted")?.state, last.get("inner/new")?.state?.size], [undefined, 3]);
  writeFileSync(join(folder, "inner/later"), "1");
  t.ok((await until((it) => it.has("inner/later"))).has("inner/later"), "it keeps watching");
});

await t.test("it sees a write that only the merged mount reports", onLinux, async (t) => {
  const run = t.testdir({ upper: { db: { file: "" } }, overlays: { bound: { db: {} } } });
  symlinkSync("/", join(run, "root"));
  symlinkSync(join(run, "upper"), join(run, "overlays/bound.upper"));
  // As on Linux 6.1, a write through a hard link is not reported to the other link's folder.
  linkSync(join(run, "upper/db/file"), join(run, "overlays/bound/db/file"));
  const mergedPathOf = mergedPathsIn(run);
  t.equal(mergedPathOf(join(run, "upper-other")), undefined);
  const until = watching(t, join(run, "upper"), { ...SETTING, mergedPathOf });
  writeFileSync(join(run, "overlays/bound/db/file"), "123");
  const last = await until((it) => it.get("db/file")?.state?.size);
  t.match(last.get("db/file"), { state: { size: 3 }, isWritten: true });
});

await t.test("it reports a journal that was gone before it looked", onLinux, async (t) => {
  const folder = t.testdir();
  const until = watching(t, folder);
  writeFileSync(join(folder, "db-journal"), "123");
  const deletedAt = 1_000 * Date.now();
  rmSync(join(folder, "db-journal"));
  const last = await until((it) => it.has("db-journal"));
  t.ok(Number(last.get("db-journal")?.goneAt) >= deletedAt);
});
