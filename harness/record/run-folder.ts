/** Creates the folder in which a run stores its plan, history, events and verdict. */

import {
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { threadId } from "node:worker_threads";
import { HarnessError, messageOf } from "../support/errors.ts";
import { makeFolder } from "./make-folder.ts";

/** Runs of one scenario and seed that may begin in the same millisecond. */
const NAME_TRIES = 100;
/** File systems limit a name to 255 bytes, and the name of a cell has no limit. */
const SCENARIO_LENGTH_MAX = 200;

/** Files of a run folder (docs/reference/record.md). Each process also has a `<process>.log`. */
export const RUN_FILES = {
  plan: "plan.json",
  setup: "setup.json",
  history: "history.ndjson",
  events: "events.ndjson",
  verdict: "verdict.json",
  environment: "environment.json",
} as const;

/**
 * Creates `<root>/runs/<time>-<scenario>-<seed>/` and points `<root>/runs/latest` at it. The link
 * is replaced atomically, so a reader finds either the previous run or this one.
 * @throws HarnessError RUN_FOLDER if the folder cannot be created
 */
export function createRunFolder(options: {
  readonly root: string;
  /** The folder below `root`. Default: `runs`. */
  readonly group?: string;
  readonly startedAt: Date;
  readonly scenario: string;
  readonly seed: number;
}): { readonly path: string } {
  const runs = join(options.root, options.group ?? "runs");
  const time = options.startedAt.toISOString().replaceAll(/[-:]/g, "").replace(".", "_");
  const scenario = options.scenario
    .replace(/\]$/, "")
    .replaceAll(/[^A-Za-z0-9.]+/g, "-")
    .slice(0, SCENARIO_LENGTH_MAX);
  const name = `${time}-${scenario}-${options.seed}`;
  makeFolder(runs);
  try {
    const chosen = makeFresh(runs, name);
    pointLatest(runs, chosen);
    return { path: join(runs, chosen) };
  } catch (cause: unknown) {
    const message = `cannot make a run folder in ${runs}: ${messageOf(cause)}`;
    const hint = "Name a writable folder with --out.";
    throw new HarnessError("RUN_FOLDER", message, { hint, cause });
  }
}

/** Removes the folder of a run that tested nothing, and points `latest` at the newest other one. */
export function removeRunFolder(path: string): void {
  const runs = dirname(path);
  rmSync(path, { recursive: true, force: true });
  // The names start with the time.
  const newest = readdirSync(runs).filter(isRunName).sort().at(-1);
  if (newest !== undefined) pointLatest(runs, newest);
  else if (isOwnLatest(runs)) rmSync(join(runs, "latest"), { force: true });
}

function isRunName(name: string): boolean {
  return /^\d{8}T\d{6}/.test(name);
}

/** Under `--out .`, `runs/latest` may be a file or a link of the user's. */
function isOwnLatest(runs: string): boolean {
  const path = join(runs, "latest");
  const stat = lstatSync(path, { throwIfNoEntry: false });
  return stat === undefined || (stat.isSymbolicLink() && isRunName(basename(readlinkSync(path))));
}

function pointLatest(runs: string, name: string): void {
  if (!isOwnLatest(runs)) return;
  const draft = join(runs, `.latest-${process.pid}-${threadId}`);
  try {
    rmSync(draft, { force: true });
    symlinkSync(name, draft, "dir");
    renameSync(draft, join(runs, "latest"));
  } catch {
    // The link is a convenience. Windows and some mounts do not allow it.
    rmSync(draft, { force: true });
  }
}

function makeFresh(runs: string, name: string): string {
  for (let attempt = 1; ; attempt += 1) {
    const candidate = attempt === 1 ? name : `${name}-${attempt}`;
    try {
      mkdirSync(join(runs, candidate));
      return candidate;
    } catch (error: unknown) {
      const isTaken = (error as NodeJS.ErrnoException).code === "EEXIST";
      if (!isTaken || attempt === NAME_TRIES) throw error;
    }
  }
}

/** The time in a run folder's name, in ISO 8601. Null for any other name. */
export function startedAtOf(name: string): string | null {
  const parts = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)_(\d{3})Z.*/s;
  const time = name.replace(parts, "$1-$2-$3T$4:$5:$6.$7Z");
  return parts.test(name) && !Number.isNaN(Date.parse(time)) ? time : null;
}
