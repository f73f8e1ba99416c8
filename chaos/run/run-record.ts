/**
 * Writes a run's record: the folder with its plan, environment, events and verdict. Callers open it
 * before the run, `follow` the cluster's events, and `close` it with the verdict.
 */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { isNative } from "../../harness/guests/guest.ts";
import { guestOf } from "../../harness/guests/registry.ts";
import { isSimulated } from "../../harness/record/beds.ts";
import { copyEvents } from "../../harness/record/event-copy.ts";
import { createRunFolder, RUN_FILES } from "../../harness/record/run-folder.ts";
import { sweepAtExit, sweepSecrets } from "../../harness/record/secret-sweep.ts";
import type { RunEvent, VerdictDocument } from "../../harness/record/types.ts";
import { openEvents, writeDocument } from "../../harness/record/writer.ts";
import { hasSecrets } from "../../harness/support/secrets.ts";
import type { Plan } from "../plan/plan.ts";
import { setupOf } from "./judge-run.ts";

/** A run's folder. It is written incrementally and stays readable however the run ends. */
export interface RunRecord {
  /** Empty: nothing is written. */
  readonly folder: string;
  readonly historyPath: string;
  /** Starts copying new events to `events.ndjson`. The source must be append-only. */
  follow(events: () => readonly RunEvent[]): void;
  /** Adds an event that does not come from the cluster, such as a checker's result. */
  add(event: RunEvent): void;
  /** Everything written so far. */
  events(): readonly RunEvent[];
  /** Replaces `plan.json`, for a run whose steps were not known at its start. */
  rewritePlan(plan: Plan): void;
  /** Writes what is left of the events, and the verdict. */
  close(verdict: VerdictDocument, facts: Readonly<Record<string, unknown>>): void;
}

/**
 * Makes the folder with `plan.json`, `setup.json` and `environment.json` in it.
 *
 * @throws HarnessError RUN_FOLDER
 */
export function openRunRecord(options: RecordOptions & { readonly root: string }): RunRecord {
  const { root, startedAt, plan } = options;
  const { scenario, seed } = plan;
  const record = recordIn(createRunFolder({ root, startedAt, scenario, seed }).path, options);
  return {
    ...record,
    close(verdict, facts) {
      record.close(verdict, facts);
      // A native guest's disks are sparse, but an upload or a copy reads all 16 GiB of each.
      // They may also hold a password or a token, which cannot be hidden there.
      if ((verdict.verdict === "pass" || hasSecrets()) && isNative(guestOf(plan.topology)))
        rmSync(join(record.folder, "disks"), { recursive: true, force: true });
    },
  };
}

interface RecordOptions {
  readonly startedAt: Date;
  readonly plan: Plan;
  /** Machine details, stored only in `environment.json`. */
  readonly environment: Readonly<Record<string, unknown>>;
}

/** As `openRunRecord`, in an existing folder. */
export function recordIn(folder: string, options: RecordOptions): RunRecord {
  const { startedAt, plan, environment } = options;
  const facts = { schema: plan.schema, startedAt: startedAt.toISOString(), ...environment };
  const write = (name: string, document: unknown): void =>
    writeDocument(join(folder, name), document, !isSimulated(plan.bed));
  const writePlan = (current: Plan): void => {
    write(RUN_FILES.plan, current);
    write(RUN_FILES.setup, setupOf(current));
  };
  sweepAtExit(folder);
  writePlan(plan);
  write(RUN_FILES.environment, facts);
  const writer = openEvents(join(folder, RUN_FILES.events));
  const copied = copyEvents(writer);
  return {
    folder,
    historyPath: join(folder, RUN_FILES.history),
    follow: (events) => copied.follow(events),
    add: (event) => copied.add(event),
    events: () => copied.events(),
    rewritePlan: writePlan,
    close(verdict, more) {
      copied.close();
      writer.close();
      write(RUN_FILES.environment, { ...facts, ...more });
      write(RUN_FILES.verdict, verdict);
      sweepSecrets(folder);
    },
  };
}

/** A record that writes no files, for simulated runs, which keep the history in memory. */
export function unwrittenRecord(): RunRecord {
  let source: () => readonly RunEvent[] = () => [];
  const added: RunEvent[] = [];
  return {
    folder: "",
    historyPath: "",
    follow(events) {
      source = events;
    },
    add(event) {
      added.push(event);
    },
    events: () => (added.length === 0 ? source() : [...source(), ...added]),
    rewritePlan: () => undefined,
    close: () => undefined,
  };
}
