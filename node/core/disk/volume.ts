/**
 * A volume of an open disk: its place on the disk, and its bitmaps and checksum table in memory.
 * The store opens each volume once and passes it to the functions that read, scrub and verify it.
 */
import { SECTOR_SIZE } from "../units.ts";
import { type Bitmap, bitmapSectors, openBitmap } from "./bitmap.ts";
import { ChecksumTable } from "./checksum-table.ts";
import { extentsOf, type VolumeLayout } from "./layout.ts";
import type { DiskReader } from "./slots.ts";

export interface OpenVolume {
  readonly layout: VolumeLayout;
  readonly intents: Bitmap;
  readonly dirty: Bitmap;
  readonly sums: ChecksumTable;
}

export function* openVolume(reader: DiskReader, layout: VolumeLayout): Generator<void, OpenVolume> {
  const bitmapAt = (offset: number, bits: number): Bitmap =>
    openBitmap(reader.crc32, reader.read(offset, SECTOR_SIZE * bitmapSectors(bits)), bits);
  const volume = {
    layout,
    intents: bitmapAt(layout.intents, extentsOf(layout.blocks)),
    dirty: bitmapAt(layout.dirty, layout.blocks),
    sums: new ChecksumTable(reader, layout),
  };
  yield* volume.sums.load();
  return volume;
}
