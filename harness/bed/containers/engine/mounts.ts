/**
 * Replaces the bind mounts of a user's compose file with copies, so that a run cannot change the
 * user's files. A folder becomes a volume that a helper container fills. The helper can read a
 * database's files and keep their owners, and Docker can remove what the service writes.
 */
import { chownSync, copyFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { HarnessError, messageOf } from "../../../support/errors.ts";
import type { Deployment } from "../deployment.ts";
import { PROJECT_LABEL } from "./leftovers.ts";
import type { RunProject } from "./project.ts";

export interface Copy {
  readonly source: string;
  /** Docker would create a `missing` source as a folder. Its copy starts empty. */
  readonly kind: "file" | "folder" | "missing";
  /** The name of the volume, or of the file in the project's folder. */
  readonly name: string;
}

const TOO_LARGE = "too large";
const SCRIPT = `set -- $(du -sm /from) "$1"; [ "$1" -le "$3" ] || { echo ${TOO_LARGE}; exit 1; }; cp -a /from/. /to`;

/** Services that mount the same source share its copy. */
export function copiesOf({ nodes }: Pick<Deployment, "nodes">): readonly Copy[] {
  const sources = nodes.flatMap(({ config }) =>
    config.volumes.flatMap(({ type, source = "" }) => (type === "bind" ? source : [])),
  );
  return [...new Set(sources)].map((source, index) => {
    const stats = statSync(source, { throwIfNoEntry: false });
    const kind = stats?.isFile() === true ? "file" : "folder";
    return { source, kind: stats === undefined ? "missing" : kind, name: `faultline-copy${index}` };
  });
}

/** Call it before the containers are created. @throws HarnessError COMPOSE_FAILED */
export function copyFiles(project: RunProject, copies: readonly Copy[], limitMB: number): void {
  for (const { source, name } of copies.filter(({ kind }) => kind === "file")) {
    const { uid, gid, size } = statSync(source);
    if (size > limitMB * 2 ** 20) throw tooLarge(source, limitMB);
    try {
      copyFileSync(source, join(project.folder, name));
      if (process.getuid?.() === 0) chownSync(join(project.folder, name), uid, gid);
    } catch (cause: unknown) {
      const message = `cannot copy ${source}: ${messageOf(cause)}`;
      throw new HarnessError("COMPOSE_FAILED", message, { hint: "Make it readable.", cause });
    }
  }
}

/** Call it once the volumes exist. @throws HarnessError COMPOSE_FAILED */
export async function copyFolders(
  project: RunProject,
  copies: readonly Copy[],
  { image, limitMB }: { readonly image: string; readonly limitMB: number },
): Promise<void> {
  const copy = async ({ source, name }: Copy): Promise<void> => {
    const volume = `${project.name}_${name}`;
    const { isOk, all } = await project.attempt([
      "docker",
      ...["run", "--rm", "--name", volume, "--network", "none", "--entrypoint", "sh"],
      // Relabelling the source for SELinux would change it.
      ...["--label", `${PROJECT_LABEL}=${project.name}`, "--security-opt", "label=disable"],
      ...["--mount", `type=bind,"source=${source.replaceAll('"', '""')}",target=/from,readonly`],
      ...["--mount", `type=volume,source=${volume},target=/to`],
      ...[image, "-c", SCRIPT, "copy", String(limitMB)],
    ]);
    if (isOk) return;
    if (all.includes(TOO_LARGE)) throw tooLarge(source, limitMB);
    throw new HarnessError("COMPOSE_FAILED", `cannot copy ${source}:${project.excerpt(all)}`, {
      hint: "If a running service changes these files, stop it or mount another folder.",
    });
  };
  await Promise.all(copies.filter(({ kind }) => kind === "folder").map(copy));
}

/** Advice for a service that did not start, if it was denied access and has a bind mount. */
export function ownerHints(
  volumes: readonly { readonly type: string }[],
  log: string,
): readonly string[] {
  const isDenied = /permission denied|EACCES|operation not permitted/i.test(log);
  if (!isDenied || !volumes.some(({ type }) => type === "bind")) return [];
  return [
    "Bind mounts are copied, and on Docker Desktop the copies belong to root.",
    "Give the service's user access with chmod, or mount a named volume in an override file.",
  ];
}

function tooLarge(source: string, limitMB: number): HarnessError {
  const message = `${source} is mounted and must be copied, but has more than ${limitMB} MB`;
  return new HarnessError("COMPOSE_FAILED", message, {
    hint: "Raise the limit with --option copyMB=<size>, or mount a smaller folder.",
  });
}
