/** Records what a native guest logged in the fault phase, to explain a missed recovery or a wrong write. */
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { isErrorLine } from "../../harness/check/logs/error-lines.ts";
import { digestOfLog } from "../../harness/check/logs/quotes.ts";
import { faultsOf, guestHostOf } from "../../harness/check/shared/events.ts";
import { LINE_LENGTH_MAX, LINES_AROUND } from "../../harness/check/stories/fault-logs.ts";
import { RECOVERY_HOST } from "../../harness/record/dr.ts";
import type { Rig } from "../../harness/rig/rig.ts";
import { hideSecrets } from "../../harness/support/secrets.ts";

const POLL_MS = 50;
/** The result quotes the last distinct ones. */
const ERRORS_MAX = 100;

type Source = Pick<Rig, "events" | "report"> & {
  readonly topology: Pick<Rig["topology"], "hosts">;
};

export class GuestLogs {
  readonly #rig: Source;
  readonly #runDir: string;
  /** By host, how many bytes of its log to leave out. */
  readonly #offsets = new Map<string, number>();
  readonly #timer: NodeJS.Timeout;
  /** The size of each host's log at each fault. */
  readonly #marks: { readonly atInjectUs: number; readonly sizes: ReadonlyMap<string, number> }[] =
    [];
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

  /** Reports the last errors since the guest began to serve as `log`, for a load that did not start. */
  reportErrors(): void {
    for (const [host, offset] of this.#offsets) {
      const lines = stripVTControlCharacters(this.#read(host, offset)).split("\n");
      for (const line of clean(lines.filter(isErrorLine).slice(-ERRORS_MAX)))
        this.#rig.report("log", { process: `guest on ${host}`, line });
    }
  }

  /** Reports `guest-log-around` for each fault and host. The lines of a log have no times. */
  reportAroundFaults(): void {
    for (const host of this.#offsets.keys()) {
      const log = this.#bytesOf(host);
      const ends = [0, ...this.#marks.map(({ sizes }) => sizes.get(host) ?? 0), log.length];
      const parts = ends.slice(1).map((end, index) => linesOf(log.subarray(ends[index], end)));
      for (const [index, { atInjectUs }] of this.#marks.entries()) {
        const before = clean(parts[index]?.slice(-LINES_AROUND.before));
        const after = clean(parts[index + 1]?.slice(0, LINES_AROUND.after));
        if (before.length + after.length > 0)
          this.#rig.report("guest-log-around", { host, atInjectUs, before, after });
      }
    }
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** A server logs each client that it refuses while it starts, which would outnumber its errors. */
  #skipStarts(): void {
    const fresh = this.#rig.events().slice(this.#eventsSeen);
    this.#eventsSeen += fresh.length;
    for (const { at: atInjectUs } of faultsOf(fresh)) {
      const sizes = [...this.#offsets.keys()].map((host) => [host, this.#sizeOf(host)] as const);
      this.#marks.push({ atInjectUs, sizes: new Map(sizes) });
    }
    for (const { source, what, state, role } of fresh) {
      const host = guestHostOf(source);
      const serves =
        what === "vm" ? state === "announced" : what === "dr-role" && role === "active";
      if (host !== null && serves) this.#skipToEnd(host);
    }
  }

  #skipToEnd(host: string): void {
    this.#offsets.set(host, this.#sizeOf(host));
  }

  #sizeOf(host: string): number {
    return statSync(this.#pathOf(host), { throwIfNoEntry: false })?.size ?? 0;
  }

  #read(host: string, offset: number): string {
    const bytes = this.#bytesOf(host);
    // A shorter log has been rotated.
    return bytes.toString("utf8", bytes.length < offset ? 0 : offset);
  }

  #bytesOf(host: string): Buffer {
    try {
      return readFileSync(this.#pathOf(host));
    } catch {
      // A host that never ran the guest has no log.
      return Buffer.alloc(0);
    }
  }

  #pathOf(host: string): string {
    return join(this.#runDir, `${host}.guest.log`);
  }
}

function linesOf(bytes: Buffer): readonly string[] {
  return bytes
    .toString()
    .split("\n")
    .filter((line) => line.trim() !== "");
}

function clean(lines: readonly string[] = []): readonly string[] {
  return lines.map((line) => hideSecrets(stripVTControlCharacters(line)).slice(0, LINE_LENGTH_MAX));
}
