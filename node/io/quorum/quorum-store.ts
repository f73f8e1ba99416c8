/**
 * A quorum service's store: checksummed JSON, replaced atomically. It has one record for each VM,
 * which names any host that has the grant: permission to continue without its peer.
 * quorum-process.ts persists a grant before any host learns of it.
 */

import { randomBytes } from "node:crypto";
import { closeSync, fsyncSync, openSync, readFileSync, renameSync, writeSync } from "node:fs";
import { dirname } from "node:path";
import { crc32 } from "node:zlib";
import type { RandomId } from "../../core/identity.ts";
import type { QuorumRecord } from "../../core/quorum/messages.ts";
import {
  type Check,
  count,
  isRecord,
  listOf,
  name,
  randomId,
  shape,
  uint32,
} from "../../wire/checks.ts";
import { jsonOf } from "../../wire/parsed.ts";
import { quorumRecord } from "../../wire/quorum.ts";
import { syncFolder } from "../shared/disk/file-device.ts";
import { codeOf, EndProcess } from "../shared/process/end-process.ts";

/** Maximum number of VMs per service. */
const RECORDS_MAX = 1_024;
const FORMAT = 1;

interface StoreFile {
  readonly format: number;
  readonly cluster: string;
  readonly service: string;
  readonly instance: RandomId;
  readonly records: readonly QuorumRecord[];
  /** CRC-32 of the JSON text of the document without this field. */
  readonly crc: number;
}

const storeFile: Check<StoreFile> = shape<StoreFile>({
  format: count,
  cluster: name,
  service: name,
  instance: randomId,
  records: listOf(quorumRecord, RECORDS_MAX),
  crc: uint32,
});

export interface StoreOwner {
  readonly cluster: string;
  readonly service: string;
}

/**
 * Opens the store, or creates a new instance that grants nothing until a pair registers.
 *
 * @throws EndProcess badFile, with a code from docs/guides/troubleshooting.md, if the store is
 *   corrupt or has another owner. The file is left untouched and the process grants nothing.
 * @throws EndProcess diskFailed if the store cannot be created
 */
export function openQuorumStore(file: string, owner: StoreOwner) {
  const found = readStore(file, owner);
  const instance = found?.instance ?? randomBytes(16).toString("hex");
  const exitOnError = (act: () => void): void => {
    try {
      act();
    } catch (error: unknown) {
      throw new EndProcess("diskFailed", `store ${file}: ${codeOf(error)}`, error);
    }
  };
  /**
   * Returns when the records are durable: a power failure at any moment leaves the old file or the
   * new one.
   *
   * @throws EndProcess diskFailed
   */
  const persist = (records: readonly QuorumRecord[]): void =>
    exitOnError(() => replaceFile(file, textOf({ format: FORMAT, ...owner, instance, records })));
  // The store's random id, `instance`, must be durable before the first reply carries it.
  if (found === null) persist([]);
  // The previous incarnation may have died between the rename and the folder's fsync. Sync now, so
  // that what was just read survives a power failure.
  else exitOnError(() => syncFolder(dirname(file)));
  return { instance, records: found?.records ?? [], persist };
}

const HINTS = {
  /** None of the file can be trusted, and a grant may depend on the corrupt part. */
  DAMAGED_STORE:
    "Move the file away while both hosts are connected to each other: a new store grants nothing until they register anew.",
  FOREIGN_STORE: "Name this service's own store in the process file; this one was left as it is.",
  STORE_FORMAT: "Start the version that wrote it.",
} as const;

type StoreFault = keyof typeof HINTS;

function readStore(file: string, owner: StoreOwner): StoreFile | null {
  const text = readText(file);
  if (text === null) return null;
  const fault = (code: StoreFault, why: string): EndProcess =>
    new EndProcess("badFile", `store ${file}: ${code}: ${why}. ${HINTS[code]}`);
  const value = jsonOf(text);
  if (value === undefined)
    throw fault("DAMAGED_STORE", `expected JSON, found ${text.length} characters that are none`);
  const format: unknown = isRecord(value) ? value["format"] : undefined;
  if (count(format) === null && format !== FORMAT) {
    throw fault("STORE_FORMAT", `expected format ${FORMAT}, found ${Number(format)}`);
  }
  const wrong = storeFile(value);
  if (wrong !== null) throw fault("DAMAGED_STORE", `wrong field ${wrong === "" ? "none" : wrong}`);
  const { crc, ...content } = value as StoreFile;
  const found = crc32(JSON.stringify(content));
  if (found !== crc)
    throw fault("DAMAGED_STORE", `wrong checksum: expected ${crc}, found ${found}`);
  for (const what of ["cluster", "service"] as const) {
    if (content[what] === owner[what]) continue;
    throw fault("FOREIGN_STORE", `it belongs to ${what} ${content[what]}, expected ${owner[what]}`);
  }
  checkRecords(content, (why) => fault("DAMAGED_STORE", why));
  return { crc, ...content };
}

/** Rejects duplicates, and records from another store, which do not describe this one's grants. */
function checkRecords(store: Omit<StoreFile, "crc">, fault: (why: string) => EndProcess): void {
  const known = new Set<string>();
  for (const record of store.records) {
    if (known.has(record.vm)) throw fault(`two records of VM ${record.vm}`);
    known.add(record.vm);
    for (const what of ["cluster", "instance"] as const) {
      const own = store[what];
      if (record[what] === own) continue;
      throw fault(`the record of VM ${record.vm} is of ${what} ${record[what]}, expected ${own}`);
    }
  }
}

function readText(file: string): string | null {
  try {
    return readFileSync(file, "utf8");
  } catch (error: unknown) {
    if (codeOf(error) === "ENOENT") return null;
    throw new EndProcess("badFile", `store ${file}: ${codeOf(error)}`, error);
  }
}

function textOf(content: Omit<StoreFile, "crc">): string {
  return JSON.stringify({ ...content, crc: crc32(JSON.stringify(content)) });
}

function replaceFile(file: string, text: string): void {
  const fresh = `${file}.new`;
  const handle = openSync(fresh, "w", 0o600);
  try {
    const bytes = Buffer.from(text);
    for (let done = 0; done < bytes.length; ) done += writeSync(handle, bytes, done);
    fsyncSync(handle);
  } finally {
    closeSync(handle);
  }
  renameSync(fresh, file);
  syncFolder(dirname(file));
}
