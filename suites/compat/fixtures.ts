/** Reads the files that earlier releases wrote. Never regenerate them. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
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
