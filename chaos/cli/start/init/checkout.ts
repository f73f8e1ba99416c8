/** Tells the user what a workflow would miss in a fresh checkout. */

import { spawnSync } from "node:child_process";
import { relative } from "node:path";
import { quoted } from "../../../../harness/support/command-line.ts";
import { kindOf } from "../../../uses/ci/select.ts";
import { installFilesOf, type Project } from "./project.ts";

const GIT_WITHIN_MS = 10_000;

/** Absolute paths of what the workflow reads, apart from Faultline's package. */
export interface Needed {
  readonly files: readonly string[];
  /** These may hold secrets, so they must not simply be committed. */
  readonly privateFiles?: readonly string[];
}

export function notesOnCheckout(
  project: Project,
  { files, privateFiles = [] }: Needed,
): readonly string[] {
  const notes: string[] = [];
  if (!project.dependencies.includes("faultline")) {
    const manifest = relative(project.folder, `${project.package}/package.json`);
    notes.push(`The workflow needs Faultline in ${manifest}: see docs/guides/install.md.`);
  }
  const ignored = ignoredAmong([...installFilesOf(project), ...files], project);
  if (ignored !== "")
    notes.push(
      `Git ignores files that the workflow needs: ${ignored}. Add them with git add --force.`,
    );
  const secret = ignoredAmong(privateFiles, project);
  if (secret !== "")
    notes.push(
      `Git ignores settings that the workflow needs: ${secret}. Let a step of the job write them, with test values.`,
    );
  return notes;
}

/** As a list for a message. Empty outside a repository. Git does not report a tracked file. */
function ignoredAmong(paths: readonly string[], { folder }: Project): string {
  const options = { cwd: folder, timeout: GIT_WITHIN_MS };
  // One call for each, since Git gives up at a path outside the repository.
  const isIgnored = (path: string): boolean =>
    spawnSync("git", ["check-ignore", "--quiet", "--", path], options).status === 0;
  // An ignored folder holds data or dependencies, which a job makes for itself.
  return [...new Set(paths)]
    .filter((path) => kindOf(path) === "file" && isIgnored(path))
    .map((path) => quoted(relative(folder, path)))
    .join(", ");
}
