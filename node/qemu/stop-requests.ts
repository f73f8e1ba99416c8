/**
 * Lets Docker stop a host of a compose guest at Level 3 without a loss. A standby that stays takes
 * the VM over. Otherwise the guest shuts down first, while its disk still works.
 *
 * The container's script sends what the peer does, `stays` or `stops`. It ends the host when the
 * connection closes, and Docker does so after the grace period.
 */
import { rmSync } from "node:fs";
import { createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { GuestRole } from "../checkpoint/checkpoint-client.ts";

const SOCKET = "/tmp/vm.sock";
const POLL_MS = 50;

export interface StoppableGuest {
  readonly role: () => GuestRole;
  /** May be repeated. */
  readonly shutDown: () => void;
}

/** A standby waits for the guest's end, since its peer may be gone and leave the VM to it. */
export async function untilSafeToStop(guest: StoppableGuest, doesPeerStay: boolean): Promise<void> {
  if (doesPeerStay && guest.role() !== "unprotected") return;
  for (; guest.role() !== "none"; await sleep(POLL_MS)) guest.shutDown();
}

export function acceptStopRequests(guest: StoppableGuest): void {
  rmSync(SOCKET, { force: true });
  const server = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.once("data", (peer: Buffer) => {
      void untilSafeToStop(guest, peer.toString() === "stays").then(() => socket.destroy());
    });
  });
  server.listen(SOCKET).unref();
}
