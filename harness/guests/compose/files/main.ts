/**
 * Logs the changes to a guest's files until a crash ends it. It runs in the guest's data folder.
 * Usage: main.js <the file whose time is that of the last write-back>
 */
import { openSync, readFileSync, rmSync, statSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { RUN } from "../manifest/layout.ts";
import { EXCHANGE, EXCHANGE_FOLDER } from "./exchange.ts";
import { mergedPathsIn } from "./overlays.ts";
import { FileWatcher } from "./watcher.ts";

/** About 30 MB. */
const SIGHTINGS_MAX = 200_000;

const pathOf = (name: string): string => join(EXCHANGE_FOLDER, name);
const sightings = openSync(pathOf(EXCHANGE.sightings), "w");
const paths = openSync(pathOf(EXCHANGE.paths), "w");
const listed = new Set<string>();
let count = 0;

// A log that ends before the crash would make later deletions look like losses.
process.on("exit", () => rmSync(pathOf(EXCHANGE.watching), { force: true }));

const setting = {
  since: 1_000 * statSync(process.argv[2] ?? "").mtimeMs,
  queueLength: Number(readFileSync("/proc/sys/fs/inotify/max_queued_events", "utf8")),
  mergedPathOf: mergedPathsIn(RUN),
};
const watcher = new FileWatcher(setting, (sighting) => {
  count += 1;
  if (count > SIGHTINGS_MAX) process.exit(1);
  if (!listed.has(sighting.path)) writeSync(paths, `${sighting.path}\0`);
  listed.add(sighting.path);
  writeSync(sightings, `${JSON.stringify(sighting)}\n`);
});
const folders = JSON.parse(readFileSync(pathOf(EXCHANGE.folders), "utf8")) as readonly string[];
for (const folder of folders) watcher.follow(folder);
writeFileSync(pathOf(EXCHANGE.watching), "");
// Without any folder to watch, the process would end.
setInterval(() => undefined, 3_600_000);
