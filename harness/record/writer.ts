/** Writes the files of a run folder: buffered NDJSON lines, and atomic JSON documents. */

import { closeSync, openSync, renameSync, writeFileSync } from "node:fs";
import { HarnessError, messageOf } from "../support/errors.ts";
import { canonicalJson, encodeEvent, encodeHistoryLine } from "./json.ts";
import type { HistoryLine, RunEvent } from "./types.ts";

/** Flush interval in milliseconds. It bounds how much of its record a killed process can lose. */
const FLUSH_EVERY = 100;
/** Buffer size, in UTF-16 code units, that triggers an immediate flush. */
const BUFFER_MAX = 64 * 1024;

/** Appends lines to one file, in order. */
export interface LineWriter<Line> {
  /** @throws HarnessError RUN_FOLDER when this or an earlier line could not be written */
  write(line: Line): void;
  /** Hands everything written so far to the kernel. */
  flush(): void;
  /** Flushes and closes. A second call does nothing. */
  close(): void;
}

/** @throws HarnessError RUN_FOLDER when the file exists or cannot be made */
export function openHistory(path: string): LineWriter<HistoryLine> {
  return openLines(path, encodeHistoryLine);
}

/** @throws HarnessError RUN_FOLDER when the file exists or cannot be made */
export function openEvents(path: string): LineWriter<RunEvent> {
  return openLines(path, encodeEvent);
}

/**
 * Writes a JSON document (`plan.json`, `verdict.json`, `environment.json`) atomically: readers see
 * the old file or the new one.
 * @param isLasting fsync the file against power loss; unnecessary for a run that is quick to repeat
 * @throws HarnessError RUN_FOLDER if it could not be written
 */
export function writeDocument(path: string, document: unknown, isLasting = true): void {
  const draft = `${path}.draft`;
  guarded(path, () => {
    writeFileSync(draft, `${canonicalJson(document, 2)}\n`, { flush: isLasting });
    renameSync(draft, path);
  });
}

function openLines<Line>(
  path: string,
  encode: (line: Line, index: number) => string,
): LineWriter<Line> {
  const file = guarded(path, () => openSync(path, "ax"));
  let held = "";
  let failure: Error | null = null;
  let isOpen = true;
  let count = 0;
  const flush = (): void => {
    if (failure !== null) throw failure;
    if (held === "") return;
    const text = held;
    held = "";
    guarded(path, () => writeFileSync(file, Buffer.from(text)));
  };
  const timer = setInterval(() => {
    try {
      flush();
    } catch (error: unknown) {
      // A timer has no caller to throw to, so the next write or the close reports it.
      failure = error instanceof Error ? error : new Error(String(error));
    }
  }, FLUSH_EVERY);
  timer.unref();
  return {
    write(line) {
      if (!isOpen) throw folderError(path, "a line was written after the close", null);
      held += `${encode(line, count)}\n`;
      count += 1;
      if (held.length >= BUFFER_MAX || failure !== null) flush();
    },
    flush,
    close() {
      if (!isOpen) return;
      isOpen = false;
      clearInterval(timer);
      try {
        flush();
      } finally {
        closeSync(file);
      }
    },
  };
}

function guarded<T>(path: string, act: () => T): T {
  try {
    return act();
  } catch (cause: unknown) {
    throw folderError(path, messageOf(cause), cause);
  }
}

function folderError(path: string, why: string, cause: unknown): HarnessError {
  return new HarnessError("RUN_FOLDER", `cannot write ${path}: ${why}`, {
    hint: "Check that the folder exists, is writable and has space left; --out names another one.",
    cause,
  });
}
