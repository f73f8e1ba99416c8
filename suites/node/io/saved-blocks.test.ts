/**
 * Before a host discards its side of a split brain, it saves the discarded blocks to a file. A
 * partial save must be reported as an error. Here a process whose files are limited to 20 KiB tries
 * to save ten blocks.
 */
import { spawn } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import t from "tap";

const SAVE = `
  const { createSaver } = await import(process.argv[1]);
  const block = (lba) => ({ volume: 0, lba, sum: 1, isBad: false, data: new Uint8Array(4096) });
  const disk = { readBlocks: (_volume, lbas, done) => setImmediate(done, lbas.map(block)) };
  const page = { gen: { id: "0123456789abcdef" }, volumes: [{ id: 0, blocks: 64 }] };
  const save = createSaver(process.argv[2], disk);
  save(page, [{ volume: 0, runs: [0, 10] }], (saved) => console.log(JSON.stringify(saved)));
`;

await t.test("blocks for which the disk has no room are not saved", async (t) => {
  const script = 'ulimit -f 20; unset NODE_OPTIONS; exec "$0" "$@"';
  const url = pathToFileURL("dist/node/io/host/saved-blocks.js").href;
  const node = [process.execPath, "--input-type=module", "-e", SAVE, url];
  const folder = t.testdir();
  const child = spawn("bash", ["-c", script, ...node, join(folder, "a.disk")]);
  const said: Buffer = await new Promise((resolve) => child.stdout.once("data", resolve));
  t.same(JSON.parse(String(said)), { error: "EFBIG" });
  t.same(readdirSync(folder), [], "no partial file is left to use up space");
});
