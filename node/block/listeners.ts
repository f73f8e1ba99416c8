/** Lists the TCP sockets that listen in this process's network namespace. */
import { existsSync, readFileSync } from "node:fs";

export interface Listener {
  /** The IPv4 address, also where an IPv6 address contains it. `::1` is 0.0.0.1. */
  readonly address: string;
  readonly port: number;
}

const LISTENING_ROW = /^ *\d+: (\w+):(\w+) \S+ 0A /gm;

export function listeners(): readonly Listener[] {
  return ["/proc/net/tcp", "/proc/net/tcp6"]
    .filter((table) => existsSync(table))
    .flatMap((table) => [...readFileSync(table, "latin1").matchAll(LISTENING_ROW)])
    .map(([, address = "", port = ""]) => ({
      address: Buffer.from(address.slice(-8), "hex").reverse().join("."),
      port: Number.parseInt(port, 16),
    }));
}
