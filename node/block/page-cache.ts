/**
 * The requests that reach a sandbox's page cache. `flush` writes it back. `files` lists the files
 * that have changed since then, and says which of them a power loss would take.
 *
 * A loop in the sandbox serves one request at a time, and ends each reply with the line `done`.
 */
import type { Writable } from "node:stream";

/** A file on a native guest's volume. It is not empty. */
export interface ChangedFile {
  readonly path: string;
  /** Its first bytes are only in the page cache, and no process has it open to flush them. */
  readonly isAtRisk: boolean;
}

/** A longer list would not fit into a control message. */
const LIST_BYTES_MAX = 2 * 1_024 * 1_024;
/** ext4 has given the file's first bytes no place on the disk yet. */
const FIRST_EXTENT_DELAYED = /^ *0: +0\.\..*\bdelalloc\b/;

/**
 * Prints each file below the working directory that has changed since `marker` and is not empty,
 * then the inodes that are open, then the extents. In that order, a file with extents existed
 * throughout, so it was closed if its inode is not listed. No name has a control character.
 */
export function listFilesScript(marker: string): string {
  const changed = `find . -type f -size +0 -cnewer ${marker} ! -path '*[[:cntrl:]]*'`;
  return `export LC_ALL=C
    ${changed} -printf 'changed %i %p\\n'
    find -L /proc/[0-9]*/fd -mindepth 1 -maxdepth 1 -type f -printf 'open %i\\n'
    ${changed} -exec filefrag -e {} +`;
}

/** Reads the output of `listFilesScript`. Null if the list is too long. */
export function parseFiles(lines: readonly string[]): readonly ChangedFile[] | null {
  const inodes = new Map<string, string>();
  const open = new Set<string>();
  const delayed = new Set<string>();
  let described = "";
  for (const line of lines) {
    const [, inode, path] = /^changed (\d+) \.\/(.*)$/s.exec(line) ?? [];
    if (inode !== undefined && path !== undefined) inodes.set(path, inode);
    if (line.startsWith("open ")) open.add(line.slice("open ".length));
    described = /^File size of \.\/(.*) is \d+ \(/s.exec(line)?.[1] ?? described;
    if (FIRST_EXTENT_DELAYED.test(line)) delayed.add(described);
  }
  const files = [...inodes].map(([path, inode]) => ({
    path,
    isAtRisk: delayed.has(path) && !open.has(inode),
  }));
  return Buffer.byteLength(JSON.stringify(files)) > LIST_BYTES_MAX ? null : files;
}

interface Request {
  readonly name: "flush" | "files";
  readonly reply: string[];
  readonly done: (reply: readonly string[]) => void;
}

/** The host's end. A request is never answered if the sandbox ends first. */
export class PageCache {
  readonly #commands: Writable;
  readonly #queue: Request[] = [];

  constructor(commands: Writable) {
    this.#commands = commands;
  }

  ask(name: Request["name"], done: Request["done"]): void {
    if (this.#queue.push({ name, reply: [], done }) === 1) this.#sendNext();
  }

  /** Takes a line of a reply. */
  take(line: string): void {
    if (line !== "done") {
      this.#queue[0]?.reply.push(line);
      return;
    }
    const request = this.#queue.shift();
    this.#sendNext();
    request?.done(request.reply);
  }

  #sendNext(): void {
    const [request] = this.#queue;
    if (request !== undefined && this.#commands.writable) this.#commands.write(`${request.name}\n`);
  }
}
