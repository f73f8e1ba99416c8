/** Finds ports that are still open after the teardown of a local run, which owns 127.n.0.0/16. */
import { existsSync, readFileSync } from "node:fs";

/** Linux's table of TCP sockets. On other systems, ports are not checked. */
const SOCKET_TABLE = "/proc/net/tcp";
const LISTENING = "0A";

/** Listeners in 127.n.0.0/16 as `address:port`; empty if the system has no socket table. */
export function listeningIn(number: number): readonly string[] {
  if (!existsSync(SOCKET_TABLE)) return [];
  const found: string[] = [];
  for (const line of readFileSync(SOCKET_TABLE, "utf8").split("\n").slice(1)) {
    const [, local = "", , state] = line.trim().split(/\s+/);
    // `0100017F:1F90`: the address's bytes in the order of a little-endian machine, then the port.
    const match = /^(..)(..)(..)(..):(....)$/.exec(local);
    if (state !== LISTENING || match === null) continue;
    const [port = 0, ...address] = match
      .slice(1)
      .reverse()
      .map((digits) => Number.parseInt(digits, 16));
    if (address[0] === 127 && address[1] === number) found.push(`${address.join(".")}:${port}`);
  }
  return found;
}
