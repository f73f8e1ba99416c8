/**
 * Reads the header of a disk image. `qemu-img info` could too, but it opens the files that an image
 * refers to.
 */
import { closeSync, constants, fstatSync, openSync, readSync } from "node:fs";
import { basename, extname } from "node:path";
import { quote } from "../../../node/block/shell.ts";
import { HarnessError } from "../../support/errors.ts";
import { reasonOf } from "../../support/input/text-file.ts";

export interface Image {
  readonly path: string;
  readonly format: "raw" | "qcow2";
  /** The size of the disk that the VM sees. */
  readonly bytes: number;
}

const SECTOR = 512;
/** The magic, and the byte offsets of the header's fields. */
const QCOW2 = { magic: "QFI\xfb", version: 4, backing: 8, size: 24, crypt: 32, features: 72 };
/** The feature bit of an image whose data is in another file. */
const EXTERNAL_DATA = 4n;
/** How the images of other hypervisors begin. */
const OTHER_FORMATS = [
  ["VMDK", /^(KDMV|# Disk DescriptorFile)/],
  ["VHDX", /^vhdxfile/],
  ["VHD", /^conectix/],
  ["VDI", /^<<< .* Disk Image >>>/],
] as const;
const BOOT_SIGNATURE = 0xaa55;

/** @throws HarnessError BAD_SCENARIO unless it is one self-contained raw or qcow2 file */
export function readImage(path: string): Image {
  const refuse = (why: string, hint: string): never => {
    throw new HarnessError("BAD_SCENARIO", `${path}: ${why}`, { hint });
  };
  const commandFor = (target: string): string =>
    `qemu-img convert -O qcow2 ${quote(path)} ${quote(`./${target}.qcow2`)}`;
  const name = basename(path, extname(path));
  const convert = `Make one file of it. Run: ${commandFor(`${name}-flat`)}`;
  const other = `Convert it. Run: ${commandFor(`${name}-converted`)}`;
  const head = Buffer.alloc(SECTOR);
  let size = 0;
  try {
    const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    try {
      size = fstatSync(file).size;
      readSync(file, head);
    } finally {
      closeSync(file);
    }
  } catch (error: unknown) {
    refuse(`cannot be read: ${reasonOf(error)}`, "Name a raw or qcow2 disk image.");
  }
  if (head.toString("latin1", 0, 4) !== QCOW2.magic) {
    const format = OTHER_FORMATS.find(([, magic]) => magic.test(head.toString("latin1")))?.[0];
    if (format !== undefined) refuse(`it is a ${format} image, not raw or qcow2`, other);
    if (head.readUInt16LE(SECTOR - 2) !== BOOT_SIGNATURE)
      refuse("it cannot boot: it is neither qcow2 nor a raw disk with a boot sector", other);
    return { path, format: "raw", bytes: Math.ceil(size / SECTOR) * SECTOR };
  }
  const features = head.readUInt32BE(QCOW2.version) < 3 ? 0n : head.readBigUInt64BE(QCOW2.features);
  if (head.readBigUInt64BE(QCOW2.backing) !== 0n || (features & EXTERNAL_DATA) !== 0n)
    refuse("it refers to another file, which Faultline does not open", convert);
  if (head.readUInt32BE(QCOW2.crypt) !== 0) refuse("it is encrypted", "Give a decrypted copy.");
  return { path, format: "qcow2", bytes: Number(head.readBigUInt64BE(QCOW2.size)) };
}
