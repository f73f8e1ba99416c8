/**
 * The ordinary database that `limits` describes unless a guest, system or workload is named. It
 * stands between the clients and the key-value guest, which serves as its log on the mirrored disk.
 *
 * One flush runs at a time, and commits that arrive during it share the next. At Level 2 a read
 * waits for no flush. At Level 3 it goes to the guest, whose replies wait for the standby.
 */

import type {
  Clock,
  DialOptions,
  Ending,
  SystemSession,
} from "../../../../harness/rig/connection.ts";
import { RECORD_BYTES } from "../load/load.ts";
import type { Testbed } from "./testbed.ts";

export interface DatabaseOptions {
  readonly isLockstep: boolean;
  /** The time of each statement, during which the log is free. */
  readonly processingMs: number;
  /** The file system's journal commits compete with the log. Only the simulator samples that. */
  readonly hasJournal: boolean;
}

interface Store {
  readonly clock: Clock;
  readonly dial: (options: DialOptions) => SystemSession;
  /** A flush of up to `valueBytes` keeps its own key. A larger one overwrites `logKey`. */
  readonly valueBytes: number;
  readonly logKey: string;
  /** The bytes that each character of a value stands for. Over 1 for a large write. */
  readonly scale: number;
  readonly charge: Testbed["chargeMirror"];
}

interface Commit {
  readonly key: string;
  readonly value: string;
  readonly done: (ending: Ending) => void;
}

/** As much as a host lets its guest have in flight. */
const FLUSH_BYTES_MAX = 16 * 1_024 * 1_024;
/** A large flush on a thin link takes long, and sending it again would not help. */
const FLUSH_TIMEOUT_MS = 15_000;

/** By default, ext4 commits its journal this often, with a flush before and after its last block. */
const JOURNAL_EVERY_US = 5_000_000;
const JOURNAL_FLUSHES = 2;

/** Returns the function that connects a client. The database runs while it has clients. */
export function databaseOn(store: Store, options: DatabaseOptions): Store["dial"] {
  let database: Database | null = null;
  return (dialled) => {
    if (database?.hasClients !== true) database = new Database(store, options);
    return database.connect(dialled);
  };
}

class Database {
  readonly #store: Store;
  readonly #options: DatabaseOptions;
  readonly #guest: SystemSession;
  readonly #clients = new Set<DialOptions>();
  readonly #waiting: Commit[] = [];
  #isFlushing = false;
  #journalFlushesDue = 0;
  #wasJournalLast = false;

  constructor(store: Store, options: DatabaseOptions) {
    this.#store = store;
    this.#options = options;
    const opened = (): void => {
      for (const client of this.#clients) client.opened?.();
    };
    this.#guest = store.dial({ opened, timeoutMs: FLUSH_TIMEOUT_MS });
    if (options.hasJournal && !store.clock.isReal) this.#scheduleJournal();
  }

  get hasClients(): boolean {
    return this.#clients.size > 0;
  }

  connect(options: DialOptions): SystemSession {
    const client = { ...options };
    const processingUs = Math.round(1_000 * this.#options.processingMs);
    this.#clients.add(client);
    return {
      isOpen: () => this.#guest.isOpen(),
      invoke: (method, args, done) => {
        const execute = (): void => this.#execute(method, args, done);
        if (this.#store.clock.isReal) queueMicrotask(execute);
        else this.#store.clock.after(processingUs, execute);
      },
      close: () => {
        this.#clients.delete(client);
        if (!this.hasClients) this.#guest.close();
      },
    };
  }

  #execute(method: string, args: readonly unknown[], done: Commit["done"]): void {
    if (method === "write") {
      this.#waiting.push({ key: String(args[0]), value: String(args[1]), done });
      this.#flush();
      return;
    }
    // The guest would hold the reply until the flush has ended. Timed reads are not checked.
    const isCached = !this.#options.isLockstep && (this.#isFlushing || !this.#store.clock.isReal);
    if (isCached) done({ kind: "ok", value: null });
    else this.#guest.invoke(method, args, done);
  }

  #scheduleJournal(): void {
    const { clock } = this.#store;
    clock.after(JOURNAL_EVERY_US - (clock.now() % JOURNAL_EVERY_US), () => {
      if (!this.hasClients) return;
      this.#journalFlushesDue = JOURNAL_FLUSHES;
      this.#flush();
      this.#scheduleJournal();
    });
  }

  /** The device takes one flush at a time, so the journal and the log take turns. */
  #flush(): void {
    if (this.#isFlushing) return;
    const isLogTurn = this.#wasJournalLast && this.#waiting.length > 0;
    this.#wasJournalLast = this.#journalFlushesDue > 0 && !isLogTurn;
    if (this.#wasJournalLast) this.#flushJournal();
    else this.#flushLog();
  }

  #flushJournal(): void {
    const { clock, logKey } = this.#store;
    this.#isFlushing = true;
    this.#journalFlushesDue -= 1;
    this.#guest.invoke("write", [logKey, `journal ${clock.now()}`], () => {
      this.#isFlushing = false;
      this.#flush();
    });
  }

  #flushLog(): void {
    const [first] = this.#waiting;
    if (first === undefined) return;
    const { charge, valueBytes, logKey, scale } = this.#store;
    this.#isFlushing = true;
    const commits = this.#takeCommits();
    const length = commits.reduce((sum, { value }) => sum + value.length, 0);
    const bytes = Math.round(scale * length);
    const key = length <= valueBytes ? first.key : logKey;
    const entry = { key, value: first.value };
    if (charge === undefined || bytes <= RECORD_BYTES) {
      this.#write(entry, bytes, commits);
      return;
    }
    // The guest would flush each record by itself, so the others are only charged to the link.
    charge({ bytes, sentBytes: RECORD_BYTES }, () => this.#write(entry, RECORD_BYTES, commits));
  }

  #takeCommits(): readonly Commit[] {
    let bytes = 0;
    const last = this.#waiting.findIndex(({ value }) => {
      bytes += this.#store.scale * value.length;
      return bytes >= FLUSH_BYTES_MAX;
    });
    return this.#waiting.splice(0, last < 0 ? Infinity : last + 1);
  }

  /**
   * Logs this many bytes, of which the guest keeps only the short value. Its checkpoints write all
   * that it keeps again, which would add spikes that the database's log does not have.
   */
  #write({ key, value }: Omit<Commit, "done">, bytes: number, commits: readonly Commit[]): void {
    const records = Math.max(1, Math.ceil(bytes / RECORD_BYTES));
    const endings: Ending[] = [];
    const written = (ending: Ending): void => {
      if (endings.push(ending) < records) return;
      this.#isFlushing = false;
      this.#flush();
      const worst = endings.find(({ kind }) => kind !== "ok") ?? ending;
      for (const { done } of commits) done(worst);
    };
    for (let index = 0; index < records; index += 1) {
      const size = Math.min(RECORD_BYTES, bytes - index * RECORD_BYTES);
      const filler = "".padEnd(size - value.length, value);
      this.#guest.invoke("write", [key, value, filler], written);
    }
  }
}
