/**
 * The machine's part of disaster recovery. With a DR volume, the guest has power only while the
 * site record says `active`. That state is derived from the volume, so machine copies carry it.
 */

import type { CopyReply, CopyRequest } from "../core/dr/contract/messages.ts";
import {
  type CopyDevice,
  DR_VOLUME,
  GUEST_VOLUME,
  readRecord,
  recoverCopy,
  serveCopy,
} from "../core/dr/copy.ts";
import type { Entry, MachineResult } from "../core/machine/entry.ts";
import type { Devices } from "./guest-imports.ts";

export class SiteDevice {
  readonly #devices: Devices;
  readonly #copy: CopyDevice;
  readonly #reboot: () => void;
  readonly #replies: CopyReply[] = [];
  #isGuestOn: boolean;

  /** @param reboot boots the guest in cleared memory */
  constructor(devices: Devices, reboot: () => void) {
    const { blocks } = devices;
    this.#devices = devices;
    this.#reboot = reboot;
    this.#copy = {
      guestBlocks: blocks.count(GUEST_VOLUME),
      peek: (volume, lba) => blocks.peek({ volume, lba }),
      write: (volume, lba, data) => blocks.write({ volume, lba }, data, devices.cause),
      flush: () => blocks.flush(),
    };
    this.#isGuestOn = blocks.count(DR_VOLUME) === 0 || readRecord(this.#copy).role === "active";
  }

  /** Stands in for a guest without power. Returns true if it handled the entry. */
  intercept(entry: Entry): boolean {
    if (this.#isGuestOn) return false;
    const { entropy, nic, blocks } = this.#devices;
    if (entry.kind === "boot") {
      entropy.seed(entry.seed);
      recoverCopy(this.#copy);
    } else if (entry.kind === "session" && entry.what === "open") {
      nic.open(entry.session, { cause: entry.i, barrier: blocks.flushes() });
      this.#resetSessions();
    }
    return entry.kind === "boot" || entry.kind === "session" || entry.kind === "input";
  }

  serve(request: CopyRequest): void {
    const devices = this.#devices;
    const found = serveCopy(this.#copy, request);
    const record = readRecord(this.#copy);
    const wasOn = this.#isGuestOn;
    this.#isGuestOn = record.role === "active";
    if (this.#isGuestOn && !wasOn) this.#reboot();
    if (wasOn && !this.#isGuestOn) {
      devices.timerAt = null;
      this.#resetSessions();
    }
    const lastWrite = devices.blocks.registers().written;
    this.#replies.push({ entry: devices.cause, lastWrite, record, ...found });
  }

  take(): Pick<MachineResult, "replies"> | null {
    return this.#replies.length === 0 ? null : { replies: this.#replies.splice(0) };
  }

  #resetSessions(): void {
    const { nic, blocks, cause } = this.#devices;
    for (const { id } of nic.copy().sessions) nic.reset(id, { cause, barrier: blocks.flushes() });
  }
}
