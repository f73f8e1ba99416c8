/** The commit and branch of the user's project, which place a run in the project's history. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { parsedFile } from "../support/read-or-empty.ts";
import { gitOutput } from "./origin.ts";
import { readDocument } from "./reader.ts";
import { RUN_FILES } from "./run-folder.ts";
import { writeDocument } from "./writer.ts";

/** Null: unknown. */
export interface Revision {
  /** Ends in `-dirty` if tracked files had changes. */
  readonly commit: string | null;
  readonly branch: string | null;
}

interface Place {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** Those of GitHub Actions, GitLab and Jenkins. They often check out a commit without its branch. */
const CI_VARIABLES = {
  commit: ["GITHUB_SHA", "CI_COMMIT_SHA", "GIT_COMMIT"],
  branch: ["GITHUB_HEAD_REF", "GITHUB_REF_NAME", "CI_COMMIT_REF_NAME", "BRANCH_NAME"],
} as const;

const STATUS = ["--no-optional-locks", "status", "--porcelain=v2", "--branch", "-uno"];

/** By folder. A command's runs belong to one commit, even if the user commits meanwhile. */
const statuses = new Map<string, string>();

export function revisionOf({ cwd, env }: Place): Revision {
  const status = statuses.get(cwd) ?? gitOutput(cwd, STATUS);
  statuses.set(cwd, status);
  const fromCi = (names: readonly string[]): string | null =>
    names.map((name) => env[name]).find(Boolean) ?? null;
  const head = /^# branch\.oid ([0-9a-f]+)$/m.exec(status)?.[1];
  const suffix = /^[12u] /m.test(status) ? "-dirty" : "";
  const branch = /^# branch\.head (?!\(detached\)$)(.+)$/m.exec(status)?.[1];
  const checkedOut = head ?? fromCi(CI_VARIABLES.commit);
  const commit = (checkedOut === env["GITHUB_SHA"] ? pullRequestHead(env) : null) ?? checkedOut;
  return {
    commit: commit === null ? null : `${commit}${suffix}`,
    branch: branch ?? fromCi(CI_VARIABLES.branch),
  };
}

const eventSchema = v.object({ pull_request: v.object({ head: v.object({ sha: v.string() }) }) });

/** For a pull request, GitHub checks out a merge commit of its own, which the user has never seen. */
function pullRequestHead(env: Place["env"]): string | null {
  if (env["GITHUB_EVENT_NAME"] !== "pull_request") return null;
  // A container may have the job's variables without that file.
  const event = parsedFile(env["GITHUB_EVENT_PATH"] ?? "", eventSchema);
  return event?.pull_request.head.sha ?? null;
}

/** Completes a record from a container or a queue's worker, which cannot see the project. */
export function recordRevision(folder: string, place: Place): void {
  const path = join(folder, RUN_FILES.environment);
  if (!existsSync(path)) return;
  writeDocument(path, { ...readDocument(path), project: revisionOf(place) }, false);
}
