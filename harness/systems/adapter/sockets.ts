/** The TCP connections that the nodes hold, according to the kernel. */
import { readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { execa } from "execa";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import type { Child } from "../../bed/process/child.ts";
import { treeOf, unlessGone } from "./process-tree.ts";

/** Both ends are `address:port`. */
export interface NodeSocket {
  readonly node: string;
  readonly local: string;
  readonly remote: string;
}

const LISTENING = "0A";
const IPV4_MAPPED = /^0{16}FFFF0000/;
/** Each with the prefix of its IPv4 addresses. */
const TABLES = [
  ["/proc/net/tcp", ""],
  ["/proc/net/tcp6", "0000000000000000FFFF0000"],
] as const;

/** @param mayBlock reads synchronously, which is far faster on a busy machine but stalls clients */
export async function socketsOf(
  nodes: readonly Child[],
  mayBlock = false,
): Promise<readonly NodeSocket[]> {
  const owners = new Map<string, string>();
  for (const { name, pid } of nodes.filter((node) => node.exit() === null)) {
    for (const file of await openFiles(pid)) owners.set(file, name);
  }
  const tables = mayBlock
    ? TABLES.map(([table]) => readTable(table))
    : await Promise.all([
        readFile("/proc/net/tcp", "latin1"),
        readFile("/proc/net/tcp6", "latin1").catch(() => ""),
      ]);
  return tables
    .join("")
    .split("\n")
    .flatMap((line) => {
      const [, local = "", remote = "", state, ...rest] = line.trim().split(/ +/, 10);
      const node = owners.get(`socket:[${rest.at(-1)}]`);
      if (node === undefined || state === LISTENING) return [];
      return { node, local: endpointOf(local), remote: endpointOf(remote) };
    });
}

/**
 * Finds the node that holds one connection. Every new peer connection waits for this, so it reads
 * the kernel's table synchronously: the table comes a page at a time, and on a busy machine each
 * asynchronous read waits for a thread and then for the event loop.
 */
export class Owners {
  /** The tables as last read. Connections that arrive together need only one read. */
  readonly #tables = new Map<string, string>();

  async find(nodes: readonly Child[], from: Endpoint, to: Endpoint): Promise<string | undefined> {
    const running = nodes.filter((node) => node.exit() === null);
    for (const isFresh of [false, true]) {
      for (const [table, prefix] of TABLES) {
        if (isFresh) this.#tables.set(table, readTable(table));
        const row = `${prefix}${hexOf(from)} ${prefix}${hexOf(to)}`;
        const inode = inodeIn(this.#tables.get(table) ?? "", row);
        const owner = inode === undefined ? undefined : await holderOf(inode, running);
        if (owner !== undefined) return owner;
      }
    }
    return undefined;
  }
}

/** Whether one of these listeners has a connection, or had one in the last minute. */
export function hasConnection(listeners: readonly Endpoint[]): boolean {
  const ends = `(?:${listeners.map(hexOf).join("|")})`;
  const row = new RegExp(`${ends} (?!0+:0000)`);
  return TABLES.some(([table]) => row.test(readTable(table)));
}

function readTable(path: string): string {
  return unlessGone(() => [readFileSync(path, "latin1")])[0] ?? "";
}

/** A closed connection with the same ends may still be listed, with inode 0. */
function inodeIn(table: string, ends: string): string | undefined {
  return new RegExp(`${ends}(?: +\\S+){6} +([1-9]\\d*)`).exec(table)?.[1];
}

/** Listing descendants takes a read for each thread, so the nodes' first processes come first. */
async function holderOf(inode: string, nodes: readonly Child[]): Promise<string | undefined> {
  for (const processesOf of [(pid: number) => [pid], (pid: number) => treeOf(pid)]) {
    for (const { name, pid } of nodes) {
      if ((await openFiles(pid, processesOf(pid))).includes(`socket:[${inode}]`)) return name;
    }
  }
  return undefined;
}

function hexOf({ address, port }: Endpoint): string {
  const host = Buffer.from(address.split(".").map(Number)).reverse().toString("hex");
  return `${host}:${port.toString(16).padStart(4, "0")}`.toUpperCase();
}

async function openFiles(root: number, pids = treeOf(root)): Promise<readonly string[]> {
  const folders = pids.map((pid) => `/proc/${pid}/fd`);
  try {
    return folders.flatMap((folder) =>
      unlessGone(() => readdirSync(folder)).flatMap((fd) =>
        unlessGone(() => [readlinkSync(`${folder}/${fd}`)]),
      ),
    );
  } catch {
    // Root in a container may not read another user's descriptors, but that user may.
    const [owner] = unlessGone(() => [statSync(`/proc/${root}`)]);
    if (owner === undefined) return [];
    const as = { uid: owner.uid, gid: owner.gid, cwd: "/", reject: false };
    const { stdout } = await execa("ls", ["-l", ...folders], as);
    return stdout.match(/socket:\[\d+\]/g) ?? [];
  }
}

/** `0100007F:1F90` is `127.0.0.1:8080`. An IPv6 address stays hexadecimal. */
function endpointOf(field: string): string {
  const [hex = "", port = ""] = field.replace(IPV4_MAPPED, "").split(":");
  const address = hex.length === 8 ? Buffer.from(hex, "hex").reverse().join(".") : hex;
  return `${address}:${Number.parseInt(port, 16)}`;
}
