/**
 * A program that writes in every way that a power loss can treat differently. It prints the number
 * of each round that it has synced, and its time of day.
 */
import * as fs from "node:fs";

/** `log` only appends. `careful` syncs one of its folders, and any other mode none. */
const mode = process.argv[2];
const sync = (path: string): void => {
  const fd = fs.openSync(path, "r");
  fs.fsyncSync(fd);
  fs.closeSync(fd);
};

function replace(folder: string, text: string): void {
  fs.mkdirSync(folder, { recursive: true });
  fs.writeFileSync(`${folder}/new`, text, { flush: true });
  fs.renameSync(`${folder}/new`, `${folder}/state`);
}

if (mode === "log") {
  fs.appendFileSync("log", "");
  sync(".");
}
for (let round = 1; ; round += 1) {
  fs.appendFileSync("log", `${String(round).padStart(99)}\n`, { flush: true });
  if (mode !== "log") {
    if (round % 10 === 0) fs.writeFileSync(`segment-${round}`, "data", { flush: true });
    replace("unsynced", String(round));
    replace("synced", String(round));
  }
  if (mode === "careful") sync("synced");
  fs.writeSync(1, `${round} ${Date.now()}\n`);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
}
