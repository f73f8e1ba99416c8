/**
 * A Raft node's durable state, in one file of records: length, CRC-32, JSON. The file is filled with
 * zeros in advance, so that an append changes no metadata. When it is full, it is compacted into a
 * larger one.
 */
import { existsSync, readFileSync } from "node:fs";
import { type FileHandle, open, rename } from "node:fs/promises";
import { crc32 } from "node:zlib";
import type { Settings } from "./bugs.ts";

const FILE = "log";
const HEADER = 8;
const SPARE_MIN = 2 ** 19;

export interface Write {
  readonly id: string;
  readonly key: string;
  readonly value: string;
}

export interface Entry {
  /** From 1. An entry replaces all others from its index on. */
  readonly index: number;
  readonly term: number;
  readonly write?: Write;
}

interface Vote {
  readonly term: number;
  readonly votedFor: string | null;
}

export class Log {
  readonly entries: Entry[] = [];
  vote: Vote = { term: 0, votedFor: null };
  readonly #bug: Settings["bug"];
  /** The record of each entry. */
  readonly #records: Buffer[] = [];
  #queued: Buffer[] = [];
  #synced: Promise<void> = Promise.resolve();
  #file: FileHandle | undefined;
  #size = 0;
  #end = 0;

  constructor(bug: Settings["bug"]) {
    this.#bug = bug;
  }

  async recover(): Promise<void> {
    if (!existsSync(FILE)) return this.#compact();
    const bytes = readFileSync(FILE);
    for (let record = recordAt(bytes, 0); record !== null; record = recordAt(bytes, this.#end)) {
      this.#take(JSON.parse(record.toString("utf8", HEADER)) as Entry | Vote, record);
      this.#end += record.length;
    }
    let used = bytes.length;
    while (used > this.#end && bytes[used - 1] === 0) used -= 1;
    this.#size = bytes.length;
    this.#file = await open(FILE, "r+");
    // The next recovery would stop at the torn record too, before everything that follows it.
    if (this.#bug === "torn-tail") this.#end = used;
    else await this.#file.write(Buffer.alloc(used - this.#end), 0, used - this.#end, this.#end);
    // What was read may have come from the page cache.
    await this.#file.datasync();
    await this.#syncFolder();
  }

  /** Takes effect at once, and is durable after `sync`. */
  add(item: Entry | Vote): void {
    const record = encode(item);
    this.#take(item, record);
    this.#queued.push(record);
  }

  /** Resolves when everything added so far is durable. */
  sync(): Promise<void> {
    this.#synced = this.#synced
      .then(() => this.#flush())
      .catch((error: unknown) => {
        process.stderr.write(`cannot write the log: ${String(error)}\n`);
        if (this.#bug !== "ignored-error") process.exit(1);
      });
    return this.#synced;
  }

  termAt(index: number): number {
    return this.entries[index - 1]?.term ?? 0;
  }

  #take(item: Entry | Vote, record: Buffer): void {
    if ("index" in item) {
      this.entries.splice(item.index - 1, Infinity, item);
      this.#records.splice(item.index - 1, Infinity, record);
    } else this.vote = item;
  }

  async #flush(): Promise<void> {
    const batch = Buffer.concat(this.#queued);
    this.#queued = [];
    if (batch.length === 0) return;
    if (this.#end + batch.length > this.#size) return this.#compact();
    const written = await this.#file?.write(batch, 0, batch.length, this.#end);
    if (written?.bytesWritten !== batch.length) throw new Error("short write");
    this.#end += batch.length;
    if (this.#bug !== "no-fsync") await this.#file?.datasync();
  }

  async #compact(): Promise<void> {
    const live = Buffer.concat([encode(this.vote), ...this.#records]);
    const size = live.length + Math.max(SPARE_MIN, Math.floor(live.length / 4));
    const file = await open(`${FILE}.new`, "w+");
    await file.writeFile(Buffer.concat([live], size));
    await file.sync();
    await rename(`${FILE}.new`, FILE);
    await this.#syncFolder();
    await this.#file?.close();
    [this.#file, this.#size, this.#end] = [file, size, live.length];
  }

  async #syncFolder(): Promise<void> {
    if (this.#bug === "no-folder-fsync") return;
    const folder = await open(".", "r");
    await folder.sync();
    await folder.close();
  }
}

function encode(item: Entry | Vote): Buffer {
  const record = Buffer.from("\0".repeat(HEADER) + JSON.stringify(item));
  record.writeUInt32LE(record.length, 0);
  record.writeUInt32LE(crc32(record.subarray(HEADER)), 4);
  return record;
}

/** Null at the end of the log, and at a torn record. */
function recordAt(bytes: Buffer, offset: number): Buffer | null {
  if (offset + HEADER > bytes.length) return null;
  const record = bytes.subarray(offset, offset + bytes.readUInt32LE(offset));
  const isWhole =
    record.length > HEADER && crc32(record.subarray(HEADER)) === record.readUInt32LE(4);
  return isWhole ? record : null;
}
