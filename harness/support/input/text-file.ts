/** Reads users' text files: UTF-8 or UTF-16, plain or gzipped, from a file, a pipe or stdin. */

import { closeSync, constants, fstatSync, openSync, readSync } from "node:fs";
import { addAbortSignal, pipeline } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { setImmediate, setTimeout as sleep } from "node:timers/promises";
import { getSystemErrorMap } from "node:util";
import { createGunzip, gunzipSync } from "node:zlib";
import { UsageError } from "../usage-error.ts";

export const MIB = 1_048_576;
const CHUNK_BYTES = 65_536;
const POLL_MS = 2;
const CORRUPT_GZIP = "the gzip data is truncated or corrupt";
/** How long a named pipe may lack a writer, and how long a synchronous read may block. */
const PIPE_WAIT_MS = 1_000;

export interface ReadOptions {
  /** Applies both before and after decompression. */
  readonly maxBytes: number;
  readonly signal?: AbortSignal;
}

/**
 * Reads a file, a pipe, or stdin if `path` is `-`.
 *
 * @throws UsageError "cannot read <path>: <reason>", or the abort error of `signal`
 */
export async function readText(path: string, { maxBytes, signal }: ReadOptions): Promise<string> {
  const content = new Content(maxBytes);
  try {
    if (path === "-" || path === "/dev/stdin") {
      if (signal !== undefined) addAbortSignal(signal, process.stdin);
      for await (const chunk of process.stdin) content.add(chunk as Buffer);
    } else {
      for (const _ of fill(content, path)) await sleep(POLL_MS, undefined, { signal });
    }
    return content.text();
  } catch (error: unknown) {
    throw signal?.aborted === true ? error : unreadable(path, error);
  }
}

/**
 * Like `readText`, without stdin. Signal handlers cannot run meanwhile, so a slow pipe is refused.
 *
 * @throws UsageError "cannot read <path>: <reason>"
 */
export function readTextSync(path: string, { maxBytes }: Pick<ReadOptions, "maxBytes">): string {
  return readWhole(path, maxBytes, (content) => content.text());
}

/** Like `readTextSync`, but neither decompresses nor decodes. */
export function readBytesSync(path: string, { maxBytes }: Pick<ReadOptions, "maxBytes">): Buffer {
  return readWhole(path, maxBytes, (content) => content.bytes());
}

/** Whether the bytes are UTF-8 or UTF-16, without a zero character. */
export function isText(bytes: Buffer): boolean {
  return !/[\0\ufffd]/.test(new TextDecoder(encodingOf(bytes)).decode(bytes));
}

function readWhole<Result>(path: string, maxBytes: number, take: (all: Content) => Result): Result {
  const content = new Content(maxBytes);
  try {
    for (const waitedMs of fill(content, path)) {
      if (waitedMs > PIPE_WAIT_MS) throw new Error("the pipe was not closed within a second");
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);
    }
    return take(content);
  } catch (error: unknown) {
    throw unreadable(path, error);
  }
}

/**
 * Reads a file or pipe in pieces, for text that may not fit into memory.
 *
 * @throws UsageError "cannot read <path>: <reason>", or the abort error of `signal`
 */
export async function* streamText(path: string, signal?: AbortSignal): AsyncGenerator<string> {
  const chunks = chunksOf(path, signal);
  try {
    const { value: first = Buffer.alloc(0) } = await chunks.next();
    const all = (async function* () {
      yield first;
      yield* chunks;
    })();
    // The reader of the last stream gets the errors of both.
    const plain: AsyncIterable<Buffer> = isGzip(first)
      ? pipeline(all, createGunzip(), () => undefined)
      : all;
    let decode: ((bytes: Buffer) => string) | undefined;
    for await (const bytes of plain) {
      decode ??= decoderOf(encodingOf(bytes));
      yield decode(bytes);
    }
  } catch (error: unknown) {
    if (signal?.aborted === true) throw error;
    const isCorrupt = (error as NodeJS.ErrnoException).code?.startsWith("Z_") === true;
    throw unreadable(path, isCorrupt ? new Error(CORRUPT_GZIP) : error);
  } finally {
    await chunks.return(undefined);
  }
}

/** For UTF-8, `StringDecoder` is the faster of the two. */
function decoderOf(encoding: string): (bytes: Buffer) => string {
  const narrow = new StringDecoder();
  const wide = new TextDecoder(encoding);
  return (bytes) =>
    encoding === "utf-8" ? narrow.write(bytes) : wide.decode(bytes, { stream: true });
}

async function* chunksOf(path: string, signal?: AbortSignal): AsyncGenerator<Buffer, undefined> {
  for (const piece of piecesOf(path)) {
    await (typeof piece === "number" ? sleep(POLL_MS) : setImmediate());
    signal?.throwIfAborted();
    if (typeof piece !== "number") yield piece;
  }
}

/** Reads without blocking. Whenever a pipe has no data yet, yields the time spent so far. */
function* fill(content: Content, path: string): Generator<number> {
  for (const piece of piecesOf(path, (bytes) => content.checkSize(bytes))) {
    if (typeof piece === "number") yield piece;
    else content.add(piece);
  }
}

/** The bytes as they come. While a pipe has none, the time spent so far. */
function* piecesOf(path: string, checkSize?: (bytes: number) => void): Generator<Buffer | number> {
  let hasData = false;
  const start = performance.now();
  const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = fstatSync(file);
    if (stats.isDirectory()) throw new Error("it is a directory");
    if (!stats.isFile() && !stats.isFIFO()) throw new Error("it is a device, not a file");
    checkSize?.(stats.size);
    const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
    for (;;) {
      const length = readAvailable(file, buffer);
      const waitedMs = performance.now() - start;
      hasData ||= (length ?? 0) > 0;
      if (length === null) yield waitedMs;
      else if (length > 0) yield Buffer.from(buffer.subarray(0, length));
      else if (stats.isFile() || hasData) return;
      else if (waitedMs < PIPE_WAIT_MS) yield waitedMs;
      else throw new Error("nothing was written to the pipe");
    }
  } finally {
    closeSync(file);
  }
}

function readAvailable(file: number, buffer: Buffer): number | null {
  try {
    return readSync(file, buffer);
  } catch (error: unknown) {
    if ((error as NodeJS.ErrnoException).code === "EAGAIN") return null;
    throw error;
  }
}

/** The bytes read so far, bounded in size. */
class Content {
  size = 0;
  readonly #chunks: Buffer[] = [];
  readonly #maxBytes: number;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  checkSize(bytes: number): void {
    if (bytes > this.#maxBytes) throw this.#tooLarge();
  }

  add(chunk: Buffer): void {
    this.size += chunk.length;
    this.checkSize(this.size);
    this.#chunks.push(chunk);
  }

  bytes(): Buffer {
    return Buffer.concat(this.#chunks.splice(0));
  }

  text(): string {
    const bytes = this.#decompress(this.bytes());
    // TextDecoder drops the byte order mark.
    return new TextDecoder(encodingOf(bytes)).decode(bytes);
  }

  #decompress(bytes: Buffer): Buffer {
    if (!isGzip(bytes)) return bytes;
    try {
      return gunzipSync(bytes, { maxOutputLength: this.#maxBytes });
    } catch (cause: unknown) {
      if (cause instanceof RangeError) throw this.#tooLarge();
      throw new Error(CORRUPT_GZIP, { cause });
    }
  }

  #tooLarge(): Error {
    return new Error(`it is larger than the limit of ${this.#maxBytes / MIB} MiB`);
  }
}

function isGzip([first, second]: Buffer): boolean {
  return first === 0x1f && second === 0x8b;
}

/** Without a byte order mark, UTF-16 shows as a zero byte beside the first ASCII character. */
function encodingOf([first, second]: Buffer): string {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return "utf-16le";
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return "utf-16be";
  return "utf-8";
}

/** Describes a file error without its code and system call: "permission denied". */
export function reasonOf(error: unknown): string {
  const { errno = 0, message } = error as NodeJS.ErrnoException;
  return getSystemErrorMap().get(errno)?.[1] ?? message;
}

function unreadable(path: string, error: unknown): UsageError {
  const name = path === "-" ? "standard input" : path;
  return new UsageError(`cannot read ${name}: ${reasonOf(error)}`, "Check the path and the file.");
}
