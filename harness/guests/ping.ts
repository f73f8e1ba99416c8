/** Gives a live cluster the ping of its guest. For a native guest, the same ping ends each boot. */
import { DISK_WAIT_MIN_MS } from "../../node/native/disk-waits.ts";
import { isBare, openPing } from "../../node/native/ping/ping.ts";
import type { GuestPing } from "../rig/client.ts";
import { type GuestDefinition, isNative, programOf } from "./guest.ts";
import { pingOfProgram } from "./native/host-file.ts";

export function pingOf(guest: GuestDefinition): GuestPing {
  const source = guest.kind === "wasm" ? { handshake: guest.handshake } : programOf(guest);
  const imageBytes = guest.kind === "image" ? guest.imageBytes : undefined;
  const loginFile = guest.supervised?.loginFile;
  const definition = { ...pingOfProgram(source ?? {}), imageBytes, loginFile };
  return {
    open: (dial) => openPing(definition, dial),
    isBare: isBare(definition),
    isEmulated: guest.isEmulated === true,
    unseenWaitMs: isNative(guest) ? DISK_WAIT_MIN_MS : 0,
  };
}
