/**
 * Before a host discards its side of a split brain, it saves the discarded blocks to a file. A
 * partial save must be reported as an error. Here a process whose files are limited to 20 KiB tries
 * to save ten blocks.
 */
import { spawn, spawnSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import t from "tap";
import type { Page } from "../../../node/core/disk/page.ts";
import { createSaver } from "../../../node/io/host/saved-blocks.ts";
import type { HostDisk } from "../../../node/io/shared/disk/host-disk.ts";

const SAVE = `
  const { createSaver } = await import(process.argv[1]);
  const block = (lba) => ({ volume: 0, lba, sum: 1, isBad: false, data: new Uint8Array(4096) });
  const disk = { readBlocks: (_volume, lbas, done) => setImmediate(done, lbas.map(block)) };
  const page = { gen: { id: "0123456789abcdef" }, volumes: [{ id: 0, blocks: 64 }] };
  const save = createSaver(process.argv[2], disk);
  const blocks = [{ volume: 0, runs: [0, 10] }];
  save({ kind: "save-blocks", page, blocks }, (saved) => console.log(JSON.stringify(saved)));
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

/** Returns a function that saves one block, which is filled with its address. */
function saverIn(folder: string) {
  const save = createSaver(join(folder, "a.disk"), {} as HostDisk);
  const page = { volumes: [{ id: 0, blocks: 8 }] } as unknown as Page;
  return (lba: number, isFirst: boolean, isLast: boolean) => {
    const blocks = [{ lba, data: new Uint8Array(4_096).fill(lba) }];
    const part = { name: "epoch-1", blocks, isFirst, isLast };
    return new Promise((resolve) => save({ kind: "save-part", token: -1, page, part }, resolve));
  };
}

await t.test("a saved volume is whole, replaces no earlier one, and unpacks", async (t) => {
  const cwd = t.testdir();
  const save = saverIn(cwd);
  await save(1, true, false);
  t.same(readdirSync(cwd), ["a.disk.saving"], "an abandoned save has no final name");
  await save(2, true, false);
  t.same(await save(5, false, true), { file: join(cwd, "a.disk.saved-epoch-1") });
  t.same(await save(6, true, true), { file: join(cwd, "a.disk.saved-epoch-1.2") });

  const script = join(process.cwd(), "docs/examples/unpack-saved.mjs");
  const unpack = (...files: string[]) =>
    spawnSync(process.execPath, [script, ...files], { cwd, env: {} }).status;
  t.equal(unpack("a.disk.saved-epoch-1", "image"), 0);
  t.equal(unpack("a.disk.saved-epoch-1.2", "image"), 1, "an existing image is kept");
  const blocks = readFileSync(join(cwd, "image")).filter((_, at) => at % 4_096 === 0);
  t.same([...blocks], [0, 0, 2, 0, 0, 5, 0, 0]);
  const text = readFileSync(join(cwd, "a.disk.saved-epoch-1"), "utf8");
  writeFileSync(join(cwd, "damaged"), text.replace("false", "true"));
  t.equal(unpack("damaged", "other"), 1, "a corrupt block is an error");
});

await t.test("a save fails if its first parts were deleted", async (t) => {
  const folder = t.testdir();
  const save = saverIn(folder);
  await save(1, true, false);
  rmSync(join(folder, "a.disk.saving"));
  t.same(await save(2, false, true), { error: "ENOENT" });
});
