/**
 * Unpacks the files that earlier releases wrote, for the compatibility tests. Never regenerate
 * them: they stand for what users have stored.
 */
import {
  closeSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { basename, join } from "node:path";
import { gunzipSync } from "node:zlib";

export const FIXTURES = "suites/compat/fixtures";

/** The contents of a folder of gzipped files, by their original names. */
export function unpacked(folder: string): Record<string, Buffer> {
  return Object.fromEntries(
    readdirSync(join(FIXTURES, folder)).map((name) => [
      basename(name, ".gz"),
      gunzipSync(readFileSync(join(FIXTURES, folder, name))),
    ]),
  );
}

export function unpackInto(target: string, folder: string): void {
  for (const [name, bytes] of Object.entries(unpacked(folder))) {
    writeFileSync(join(target, name), bytes);
  }
}

const BLOCK_BYTES = 4_096;
const NUMBER_BYTES = 4;

/** A `.sparse` file has a disk's last and nonzero blocks, each after its 32-bit number. */
function expandDisk(path: string, sparse: Buffer): void {
  const disk = openSync(path, "w", 0o600);
  for (let at = 0; at < sparse.length; at += NUMBER_BYTES + BLOCK_BYTES) {
    writeSync(disk, sparse, at + NUMBER_BYTES, BLOCK_BYTES, sparse.readUInt32BE(at) * BLOCK_BYTES);
  }
  closeSync(disk);
}

/** Creates `target` as a data folder of `faultline up --data`, with the disks expanded. */
export function unpackData(target: string, folder: string): void {
  mkdirSync(target);
  for (const [name, bytes] of Object.entries(unpacked(folder))) {
    const path = join(target, basename(name, ".sparse"));
    if (name.endsWith(".sparse")) expandDisk(path, bytes);
    else writeFileSync(path, bytes);
  }
}
