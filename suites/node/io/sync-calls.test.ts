/**
 * Nothing is reported durable before the kernel has synced it. The page cache survives SIGKILL, so
 * no crash test can show a missing sync; these tests watch the calls themselves.
 */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import t, { type Test } from "tap";
import { openQuorumStore } from "../../../node/io/quorum/quorum-store.ts";
import { openFileDevice } from "../../../node/io/shared/disk/file-device.ts";

function replace(t: Test, name: "fdatasync" | "fsyncSync", by: unknown): void {
  const original = fs[name];
  const install = (value: unknown): void => {
    Object.assign(fs, { [name]: value });
    syncBuiltinESMExports();
  };
  install(by);
  t.teardown(() => install(original));
}

await t.test("a flush writes the file, then waits for fdatasync and its result", async (t) => {
  const device = openFileDevice(join(t.testdir(), "disk"), null);
  const syncs: { size: number; end: (error: Error | null) => void }[] = [];
  replace(t, "fdatasync", (file: number, end: (error: Error | null) => void) => {
    syncs.push({ size: fs.fstatSync(file).size, end });
  });
  const results: (string | null)[] = [];
  for (const offset of [0, 512]) {
    device.write(offset, new Uint8Array(512));
    device.flush((error) => results.push(error));
  }
  await setImmediate();
  t.same(results, []);
  syncs[0]?.end(null);
  t.same(results, [null], "a sync does not cover a write that came after it began");
  syncs[1]?.end(Object.assign(new Error("I/O error"), { code: "EIO" }));
  t.same(results, [null, "EIO"]);
  t.match(syncs, [{ size: 512 }, { size: 1_024 }]);
  device.close();
});

await t.test("a quorum store syncs its new file, renames it, then syncs the folder", async (t) => {
  const path = join(t.testdir(), "q1.store");
  const store = openQuorumStore(path, { cluster: "c-1", service: "q1" });
  const syncs: unknown[] = [];
  replace(t, "fsyncSync", (file: number) => {
    const stats = fs.fstatSync(file);
    const what = stats.isDirectory() ? "folder" : stats.size;
    syncs.push({ what, isRenamed: !fs.existsSync(`${path}.new`) });
  });
  store.persist([]);
  t.same(syncs, [
    { what: fs.statSync(path).size, isRenamed: false },
    { what: "folder", isRenamed: true },
  ]);
});
