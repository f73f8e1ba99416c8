/** Records what a native guest logged in the fault phase, to explain a missed recovery. */
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { digestOfLog } from "../../harness/check/logs/quotes.ts";
import { guestHostOf } from "../../harness/check/shared/events.ts";
import { RECOVERY_HOST } from "../../harness/record/dr.ts";
import type { Rig } from "../../harness/rig/rig.ts";
import { hideSecrets } from "../../harness/support/secrets.ts";

const POLL_MS = 50;

type Source = Pick<Rig, "events" | "report"> & {
  readonly topology: Pick<Rig["topology"], "hosts">;
};

export class GuestLogs {
  readonly #rig: Source;
  readonly #runDir: string;
  /** By host, how many bytes of its log to leave out. */
  readonly #offsets = new Map<string, number>();
  readonly #timer: NodeJS.Timeout;
  #eventsSeen: number;

  constructor(rig: Source, runDir: string) {
    this.#rig = rig;
    this.#runDir = runDir;
    this.#eventsSeen = rig.events().length;
    for (const host of [...rig.topology.hosts, RECOVERY_HOST]) this.#skipToEnd(host);
    this.#timer = setInterval(() => this.#skipStarts(), POLL_MS).unref();
  }

  /** Reports `guest-log` for each host whose guest has logged something. */
  report(): void {
    for (const [host, offset] of this.#offsets) {
      const digest = digestOfLog(hideSecrets(stripVTControlCharacters(this.#read(host, offset))));
      if (digest !== null) this.#rig.report("guest-log", { host, ...digest });
    }
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** A server logs each client that it refuses while it starts, which would outnumber its errors. */
  #skipStarts(): void {
    const fresh = this.#rig.events().slice(this.#eventsSeen);
    this.#eventsSeen += fresh.length;
    for (const { source, what, state, role } of fresh) {
      const host = guestHostOf(source);
      const serves =
        what === "vm" ? state === "announced" : what === "dr-role" && role === "active";
      if (host !== null && serves) this.#skipToEnd(host);
    }
  }

  #skipToEnd(host: string): void {
    this.#offsets.set(host, statSync(this.#pathOf(host), { throwIfNoEntry: false })?.size ?? 0);
  }

  #read(host: string, offset: number): string {
    try {
      const bytes = readFileSync(this.#pathOf(host));
      // A shorter log has been rotated.
      return bytes.toString("utf8", bytes.length < offset ? 0 : offset);
    } catch {
      // A host that never ran the guest has no log.
      return "";
    }
  }

  #pathOf(host: string): string {
    return join(this.#runDir, `${host}.guest.log`);
  }
}
