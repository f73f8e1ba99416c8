/** Keeps the last incidents of a live cluster, in memory and in `incidents.json`. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import {
  INCIDENTS_FILE,
  type Incident,
  notChecked,
  readIncidents,
  type StoredIncident,
  writeIncidents,
} from "../../../../harness/record/incidents.ts";
import { messageOf } from "../../../../harness/support/errors.ts";

const KEPT_MAX = 100;

type Key = Pick<Incident, "vm" | "startedAt">;
/** What is learnt beside the tracker, also after an incident has ended. */
type Notes = Pick<Incident, "distance" | "waits" | "writes">;

export class IncidentStore {
  /** Why the last save has failed, or null. */
  failure: string | null = null;
  readonly #cluster: string;
  readonly #onError: (message: string) => void;
  readonly #folders: readonly string[];
  #ended: readonly StoredIncident[] = [];
  /** Those of the open incidents. */
  readonly #notes = new Map<string, Notes>();
  #isSaved = false;

  /** @param folders each gets the file. The incidents in the first are taken over */
  constructor(cluster: string, folders: readonly string[], onError: (message: string) => void) {
    this.#cluster = cluster;
    this.#folders = folders;
    this.#onError = onError;
    const [first = ""] = folders;
    try {
      if (existsSync(join(first, INCIDENTS_FILE)))
        for (const incident of readIncidents(first).incidents) this.add(incident);
      this.endReading();
    } catch (error: unknown) {
      onError(`earlier incidents are left out: ${messageOf(error)}`);
    }
  }

  /** Takes an incident that is no longer watched. */
  add(incident: StoredIncident): void {
    const state = incident.state === "open" ? "interrupted" : incident.state;
    const ended = { ...this.#withNotes(incident), state } as const;
    this.#notes.delete(keyOf(incident));
    this.#ended = [...this.#ended, ended].slice(-KEPT_MAX);
    this.#isSaved = false;
  }

  note(incident: Key, notes: Notes): void {
    const key = keyOf(incident);
    const index = this.#ended.findLastIndex((other) => keyOf(other) === key);
    const ended = this.#ended[index];
    if (ended === undefined) this.#notes.set(key, { ...this.#notes.get(key), ...notes });
    else this.#ended = this.#ended.with(index, { ...ended, ...notes });
    this.#isSaved = false;
  }

  /** The writes of the incidents so far will not be read any more. */
  endReading(): void {
    for (const incident of this.#ended) {
      const { writes } = incident;
      if (writes?.state !== "pending" && writes?.state !== "waiting") continue;
      const late = writes.lost ? ", so a queue may still have held those that were missing" : "";
      this.note(incident, { writes: notChecked(`the recording stopped first${late}`, writes) });
    }
  }

  #withNotes(incident: StoredIncident): StoredIncident {
    return { ...incident, ...this.#notes.get(keyOf(incident)) };
  }

  /** Oldest first. */
  list(open: readonly StoredIncident[]): readonly StoredIncident[] {
    return [...this.#ended, ...open.map((incident) => this.#withNotes(incident))].sort(
      (left, right) => Date.parse(left.startedAt) - Date.parse(right.startedAt),
    );
  }

  save(open: readonly StoredIncident[], savedAtUs: number): void {
    if (this.#isSaved && open.length === 0) return;
    const log = { cluster: this.#cluster, savedAtUs, incidents: this.list(open) };
    let failure: string | null = null;
    for (const folder of this.#folders) {
      try {
        writeIncidents(folder, log);
      } catch (error: unknown) {
        // A full disk must not stop the cluster. The next call tries again.
        failure = `the incidents cannot be saved in ${folder}: ${messageOf(error)}`;
      }
    }
    if (failure !== null && this.failure === null) this.#onError(failure);
    this.failure = failure;
    this.#isSaved = failure === null;
  }
}

function keyOf({ vm, startedAt }: Key): string {
  return `${vm} ${startedAt}`;
}
