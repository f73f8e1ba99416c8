/** Damages one of a stopped server's files. */
import { createReadStream } from "node:fs";
import { join } from "node:path";
import { minimatch } from "minimatch";
import type { DataFiles, FileDamage } from "../../rig/system.ts";
import type { AdapterNode } from "./adapter.ts";
import type { Devices } from "./devices/devices.ts";
import { filesBelow, readAt, SECTOR_BYTES, withFile } from "./devices/files.ts";

const ZEROS = Buffer.alloc(SECTOR_BYTES);

/** @param since when the adapter had written its own files, in milliseconds since 1970 */
export function dataFilesOf(
  node: (name: string) => AdapterNode,
  devices: Devices,
  since: number,
): DataFiles {
  return {
    damaged: devices.damaged,
    async damage(host, damage) {
      const done = await devices.whileMounted(host, () => damageIn(node(host).dir, damage, since));
      if (done !== null) devices.damaged.add(host);
      return done;
    },
  };
}

/**
 * Each sector that is not all zeros is equally likely, so a file counts by the data that it holds
 * and not by its preallocated size.
 *
 * @param since without `file`, older files stay intact
 */
export async function damageIn(
  dir: string,
  { how, file: pattern, share }: FileDamage,
  since: number,
): Promise<string | null> {
  const files = (await filesBelow(dir)).filter(({ path, mtimeMs }) =>
    pattern === undefined
      ? mtimeMs > since
      : minimatch(path, pattern, { matchBase: true, dot: true }),
  );
  const sectors: (readonly [path: string, offset: number])[] = [];
  for (const { path } of files)
    for await (const offset of usedSectors(join(dir, path))) sectors.push([path, offset]);
  const position = share * sectors.length;
  const [path, start = 0] = sectors[Math.floor(position)] ?? [];
  if (path === undefined) return null;
  const at = await withFile(join(dir, path), "r+", async (file) => {
    const sector = await readAt(file, start, start + SECTOR_BYTES);
    const used = [...sector.keys()].filter((byte) => sector[byte] !== 0);
    const byte = how === "zero" ? 0 : (used[Math.floor((position % 1) * used.length)] ?? 0);
    if (how === "truncate") await file.truncate(start + byte);
    else if (how === "zero") await file.write(ZEROS, 0, sector.length, start);
    else await file.write(Buffer.of(sector.readUInt8(byte) ^ 1), 0, 1, start + byte);
    await file.sync();
    return start + byte;
  });
  const did = { flip: "flipped a bit in", zero: "zeroed a sector of", truncate: "truncated" };
  return `${did[how]} ${path} at byte ${at}`;
}

async function* usedSectors(path: string): AsyncGenerator<number> {
  let offset = 0;
  for await (const chunk of createReadStream(path, { highWaterMark: 2 ** 20 })) {
    const bytes = chunk as Buffer;
    for (let at = 0; at < bytes.length; at += SECTOR_BYTES) {
      const end = Math.min(bytes.length, at + SECTOR_BYTES);
      if (bytes.compare(ZEROS, 0, end - at, at, end) !== 0) yield offset + at;
    }
    offset += bytes.length;
  }
}
