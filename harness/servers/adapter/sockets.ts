/** The TCP connections that the nodes hold, according to the kernel. */
import { readdirSync, readlinkSync, statSync } from "node:fs";
import { Worker } from "node:worker_threads";
import { execa } from "execa";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import type { Child } from "../../bed/process/child.ts";
import { builtFile } from "../../support/package-paths.ts";
import { treeOf, unlessGone } from "./process-tree.ts";

/** Both ends are `address:port`. */
export interface NodeSocket {
  readonly node: string;
  readonly local: string;
  readonly remote: string;
}

const LISTENING = "0A";
const IPV4_MAPPED = /^0{16}FFFF0000/;

export class SocketTable {
  readonly #worker = new Worker(builtFile("harness/servers/adapter/socket-worker.js"), {
    execArgv: [],
  });
  /** The worker replies in order. */
  readonly #waiting: ((rows: string) => void)[] = [];

  constructor(onError: (error: unknown) => void) {
    this.#worker.on("message", (rows: string) => this.#waiting.shift()?.(rows));
    this.#worker.on("error", onError).on("exit", () => {
      for (const reply of this.#waiting.splice(0)) reply("");
    });
    this.#worker.unref();
  }

  async socketsOf(nodes: readonly Child[]): Promise<readonly NodeSocket[]> {
    const owners = new Map<string, string>();
    for (const { name, pid } of nodes.filter(isRunning)) {
      for (const file of await openFiles(pid)) owners.set(file, name);
    }
    return (await this.#read()).split("\n").flatMap((line) => {
      const [, local = "", remote = "", state, ...rest] = line.trim().split(/ +/, 10);
      const node = owners.get(`socket:[${rest.at(-1)}]`);
      if (node === undefined || state === LISTENING) return [];
      return { node, local: endpointOf(local), remote: endpointOf(remote) };
    });
  }

  /** The node that holds one connection. Every new peer connection waits for this. */
  async ownerOf(
    nodes: readonly Child[],
    from: Endpoint,
    to: Endpoint,
  ): Promise<string | undefined> {
    const inode = await this.#inodeOf(from, to);
    return inode === undefined ? undefined : holderOf(inode, nodes.filter(isRunning));
  }

  /** Whether any process still holds the connection, be it a node or not. */
  async isHeld(from: Endpoint, to: Endpoint): Promise<boolean> {
    return (await this.#inodeOf(from, to)) !== undefined;
  }

  /** Whether one of these listeners has a connection, or had one in the last minute. */
  async hasConnection(listeners: readonly Endpoint[]): Promise<boolean> {
    const row = new RegExp(`(?:${listeners.map(hexOf).join("|")}) (?!0+:0000)`);
    return row.test(await this.#read());
  }

  close(): void {
    void this.#worker.terminate();
  }

  async #inodeOf(from: Endpoint, to: Endpoint): Promise<string | undefined> {
    // A closed connection with the same ends may still be listed, with inode 0.
    const row = new RegExp(`${hexOf(from)} \\w*${hexOf(to)}(?: +\\S+){6} +([1-9]\\d*)`);
    return row.exec(await this.#read())?.[1];
  }

  #read(): Promise<string> {
    if (this.#worker.threadId === -1) return Promise.resolve("");
    this.#worker.postMessage(process.hrtime.bigint());
    return new Promise((resolve) => void this.#waiting.push(resolve));
  }
}

function isRunning(node: Child): boolean {
  return node.exit() === null;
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
