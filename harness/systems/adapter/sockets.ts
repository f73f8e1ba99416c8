/** The TCP connections that the nodes hold, according to the kernel. */
import { readdirSync, readlinkSync, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { execa } from "execa";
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

export async function socketsOf(nodes: readonly Child[]): Promise<readonly NodeSocket[]> {
  const owners = new Map<string, string>();
  for (const { name, pid } of nodes.filter((node) => node.exit() === null)) {
    for (const file of await openFiles(pid)) owners.set(file, name);
  }
  const tables = await Promise.all([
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

async function openFiles(root: number): Promise<readonly string[]> {
  const folders = treeOf(root).map((pid) => `/proc/${pid}/fd`);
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
