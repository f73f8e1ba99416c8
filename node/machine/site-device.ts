/**
 * The virtual device for disaster recovery (DR). It lets the host read and write the VM's volumes
 * through the input log, and switches the guest on and off: with a DR volume, the guest runs only
 * while the role stored there is `active`. On a replica it is off, so that only replication changes
 * the disk. The role lives on the volume, so a copy of the machine inherits it.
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
      guestBlocks: blocks.cache.count(GUEST_VOLUME),
      peek: (volume, lba) => blocks.cache.peek({ volume, lba }),
      write: (volume, lba, data) => blocks.write({ volume, lba }, data, devices.cause),
      flush: () => blocks.flush(),
    };
    this.#isGuestOn =
      blocks.cache.count(DR_VOLUME) === 0 || readRecord(this.#copy).role === "active";
  }

  /**
   * While the guest is off, handles its logged inputs: a boot recovers the replica's journal, new
   * connections are reset, and client bytes are dropped. Returns true if it consumed the entry.
   */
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

  /** Executes a DR request. A promotion boots the guest; a demotion resets its connections. */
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

  /** Removes and returns the replies to the requests served so far. */
  take(): Pick<MachineResult, "replies"> | null {
    return this.#replies.length === 0 ? null : { replies: this.#replies.splice(0) };
  }

  #resetSessions(): void {
    const { nic, blocks, cause } = this.#devices;
    for (const { id } of nic.copy().sessions) nic.reset(id, { cause, barrier: blocks.flushes() });
  }
}
