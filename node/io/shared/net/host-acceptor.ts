/**
 * Accepts hosts' connections at a quorum service or at a switch (the process that forwards clients
 * to the active host). `acceptHosts` numbers each connection, parses its frames and passes them to
 * the caller. An invalid frame closes its connection, and is counted with `reporter.mark`.
 */
import type { HostId } from "../../../core/identity.ts";
import type { Endpoint } from "../../../ports/process-file.ts";
import { FRAME_BYTES_MAX } from "../../../wire/envelope.ts";
import { type Parsed, refuse } from "../../../wire/parsed.ts";
import type { Reporter } from "../process/reporter.ts";
import { listenWithHandshake, type Self } from "./handshake-server.ts";
import type { Link } from "./link.ts";

export interface HostAcceptorOptions<Frame> {
  readonly endpoint: Endpoint;
  readonly self: Self;
  readonly reporter: Reporter;
  parse(data: Uint8Array): Parsed<Frame>;
  /** A host's new connection does not replace its older ones, which close on their own. */
  up(conn: number, host: HostId, link: Link): void;
  down(conn: number): void;
  frame(conn: number, frame: Frame): void;
}

/**
 * Returns a function that sends on a connection, unless that is gone.
 * @throws EndProcess addressTaken when the address cannot be bound
 */
export async function acceptHosts<Frame>(
  options: HostAcceptorOptions<Frame>,
): Promise<(conn: number, bytes: Uint8Array) => void> {
  const { endpoint, self, reporter } = options;
  const links = new Map<number, Link>();
  let lastConn = 0;
  await listenWithHandshake({
    endpoint,
    self,
    kind: "binary",
    frameBytesMax: FRAME_BYTES_MAX,
    admit: ({ role }) => (role === "host" ? { ok: true, value: null } : refuse("wrong role")),
    connected({ name }, openLink) {
      lastConn += 1;
      const conn = lastConn;
      const link = openLink({
        message(data) {
          const parsed = options.parse(data);
          if (parsed.ok) return options.frame(conn, parsed.value);
          reporter.mark(`bad frame of host ${name}: ${parsed.why}`);
          return link.close();
        },
        closed() {
          links.delete(conn);
          options.down(conn);
        },
      });
      links.set(conn, link);
      options.up(conn, name, link);
    },
    refused: (why) => reporter.mark(`refused: ${why}`),
  });
  return (conn, bytes) => links.get(conn)?.send(bytes);
}
