/**
 * Reads users' text from a file, a pipe or stdin. It is UTF-8, unless a byte order mark says UTF-16,
 * and gzipped if its name ends in `.gz`.
 */

import { closeSync, constants, createReadStream, fstatSync, openSync, readSync } from "node:fs";
import { Socket } from "node:net";
import { addAbortSignal, pipeline, type Readable } from "node:stream";
import { getSystemErrorMap } from "node:util";
import { createGunzip, gunzipSync } from "node:zlib";
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import { UsageError } from "../usage-error.ts";

export const MIB = 1_048_576;
const GZIPPED = /\.gz$/i;
const CHUNK_BYTES = 65_536;
const POLL_MS = 2;

export interface ReadOptions {
  /** Applies after decompression. */
  readonly maxBytes: number;
  readonly signal?: AbortSignal;
}

/**
 * Reads a file, a pipe, or stdin if `path` is `-`.
 *
 * @throws UsageError "cannot read <path>: <reason>", or the abort error of `signal`
 */
export async function readText(path: string, { maxBytes, signal }: ReadOptions): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of chunksOf(path, signal)) {
    size += chunk.length;
    if (size > maxBytes) throw unreadable(path, tooLarge(maxBytes));
    chunks.push(chunk);
  }
  return requireText(path, textOf(Buffer.concat(chunks.splice(0))));
}

/** Like `readText`, in pieces, for text that may not fit into memory. */
export async function* streamText(path: string, signal?: AbortSignal): AsyncGenerator<string> {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  for await (const chunk of chunksOf(path, signal)) {
    decoder ??= decoderOf(chunk);
    yield decoder.decode(chunk, { stream: true });
  }
}

/** Like `readText`, without stdin. */
export function readTextSync(path: string, { maxBytes }: Pick<ReadOptions, "maxBytes">): string {
  const bytes = readBytesSync(path, { maxBytes });
  let text: string;
  try {
    text = textOf(GZIPPED.test(path) ? gunzipSync(bytes, { maxOutputLength: maxBytes }) : bytes);
  } catch (error: unknown) {
    throw unreadable(path, error instanceof RangeError ? tooLarge(maxBytes) : error);
  }
  return requireText(path, text);
}

/**
 * Like `readTextSync`, but neither decompresses nor decodes. `readFileSync` has no size limit, and
 * ignores Ctrl-C and SIGTERM for ever at a named pipe without a writer.
 */
export function readBytesSync(path: string, { maxBytes }: Pick<ReadOptions, "maxBytes">): Buffer {
  let file: number | undefined;
  try {
    file = open(path);
    const chunks: Buffer[] = [];
    for (let size = 0; size <= maxBytes; ) {
      const chunk = nextChunk(file);
      if (chunk.length === 0) return Buffer.concat(chunks);
      size += chunk.length;
      chunks.push(chunk);
    }
    throw tooLarge(maxBytes);
  } catch (error: unknown) {
    throw unreadable(path, error);
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

/** Whether the bytes decode without an error or a zero character. */
export function isText(bytes: Buffer): boolean {
  return !/[\0\ufffd]/.test(textOf(bytes));
}

/** A parser's error at the first line would not name the cause. */
function requireText(path: string, text: string): string {
  if (!text.startsWith("\u001f") && !text.slice(0, 2).includes("\0")) return text;
  const why =
    "it is not text. A gzipped file must be named .gz, and UTF-16 needs a byte order mark";
  throw unreadable(path, new Error(why));
}

function textOf(bytes: Buffer): string {
  return decoderOf(bytes).decode(bytes);
}

/** It drops the byte order mark. */
function decoderOf(start: Buffer): InstanceType<typeof TextDecoder> {
  return new TextDecoder(getBOMEncoding(start) ?? "utf-8");
}

async function* chunksOf(path: string, signal?: AbortSignal): AsyncGenerator<Buffer> {
  try {
    const source = streamOf(path);
    if (signal !== undefined) addAbortSignal(signal, source);
    // The reader of the last stream gets the errors of both.
    yield* GZIPPED.test(path) ? pipeline(source, createGunzip(), () => undefined) : source;
  } catch (error: unknown) {
    throw signal?.aborted === true ? error : unreadable(path, error);
  }
}

function streamOf(path: string): Readable {
  if (path === "-" || path === "/dev/stdin") return process.stdin;
  const fd = open(path);
  // As Node does for stdin: a file stream could not abort its read of a pipe.
  return fstatSync(fd).isFIFO()
    ? new Socket({ fd, writable: false })
    : createReadStream(path, { fd });
}

/** Does not wait for the writer of a named pipe. */
function open(path: string): number {
  const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const stats = fstatSync(file);
  if (stats.isFile() || stats.isFIFO()) return file;
  closeSync(file);
  throw new Error(stats.isDirectory() ? "it is a directory" : "it is a device, not a file");
}

/** Waits while a pipe has a writer, but no data. */
function nextChunk(file: number): Buffer {
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  for (;;) {
    try {
      return Buffer.from(buffer.subarray(0, readSync(file, buffer)));
    } catch (error: unknown) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);
    }
  }
}

function tooLarge(maxBytes: number): Error {
  return new Error(`it is larger than the limit of ${maxBytes / MIB} MiB`);
}

/** Describes a file error without its code and system call: "permission denied". */
export function reasonOf(error: unknown): string {
  const { errno = 0, message } = error as NodeJS.ErrnoException;
  return getSystemErrorMap().get(errno)?.[1] ?? message;
}

function unreadable(path: string, error: unknown): UsageError {
  const name = path === "-" ? "standard input" : path;
  const isGzipError = (error as NodeJS.ErrnoException).code?.startsWith("Z_") === true;
  const reason = isGzipError ? "the gzip data is truncated or corrupt" : reasonOf(error);
  return new UsageError(`cannot read ${name}: ${reason}`, "Check the path and the file.");
}
