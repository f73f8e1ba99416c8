/** Moves a run's record out of a container as JSON, keeping its disk files sparse. */
import { closeSync, ftruncateSync, openSync, readdirSync, writeSync } from "node:fs";
import { dirname, join } from "node:path";
import { makeFolder } from "../../record/make-folder.ts";
import { openFileDisk } from "../local/file-disk.ts";

export interface PackedFile {
  /** Relative to the run folder. */
  readonly path: string;
  readonly size: number;
  /** Base64 of every piece that is not all zeros, by offset. */
  readonly pieces: readonly (readonly [number, string])[];
}

const ZEROS = Buffer.alloc(65_536);

/** The files directly in `folder`, with `prefix` before their names. */
export function packFiles(folder: string, prefix: string): readonly PackedFile[] {
  const files = readdirSync(folder, { withFileTypes: true }).filter((entry) => entry.isFile());
  return files.map(({ name }) => {
    const file = openFileDisk(name, join(folder, name));
    const pieces: [number, string][] = [];
    for (let at = 0; at < file.size; at += ZEROS.length) {
      const piece = file.read(at, ZEROS.length);
      if (!ZEROS.equals(piece)) pieces.push([at, Buffer.from(piece).toString("base64")]);
    }
    file.close();
    return { path: prefix + name, size: file.size, pieces };
  });
}

export function unpackFiles(files: readonly PackedFile[], folder: string): void {
  for (const { path, size, pieces } of files) {
    makeFolder(dirname(join(folder, path)));
    const file = openSync(join(folder, path), "w");
    for (const [at, piece] of pieces) writeSync(file, piece, at, "base64");
    ftruncateSync(file, size);
    closeSync(file);
  }
}
