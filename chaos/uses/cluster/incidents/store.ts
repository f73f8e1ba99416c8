/** Keeps the last incidents of a live cluster, in memory and in `incidents.json`. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import {
  INCIDENTS_FILE,
  readIncidents,
  type StoredIncident,
  writeIncidents,
} from "../../../../harness/record/incidents.ts";
import { messageOf } from "../../../../harness/support/errors.ts";

const KEPT_MAX = 100;

export class IncidentStore {
  /** Why the last save has failed, or null. */
  failure: string | null = null;
  readonly #cluster: string;
  readonly #onError: (message: string) => void;
  readonly #folders: readonly string[];
  #ended: readonly StoredIncident[] = [];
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
    } catch (error: unknown) {
      onError(`earlier incidents are left out: ${messageOf(error)}`);
    }
  }

  /** Takes an incident that is no longer watched. */
  add(incident: StoredIncident): void {
    const state = incident.state === "open" ? "interrupted" : incident.state;
    this.#ended = [...this.#ended, { ...incident, state } as const].slice(-KEPT_MAX);
    this.#isSaved = false;
  }

  /** Oldest first. */
  list(open: readonly StoredIncident[]): readonly StoredIncident[] {
    return [...this.#ended, ...open].sort(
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
