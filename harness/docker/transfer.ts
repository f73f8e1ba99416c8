/**
 * Copies a file or folder of this machine into a volume, with its owners and modes.
 *
 * If the engine sees the source, a helper container copies it. The helper is root, so it can read
 * a database's files. Otherwise, as for a CI job in a container, `docker cp` sends the source.
 */
import { randomBytes } from "node:crypto";
import { accessSync, constants, lstatSync, readdirSync, realpathSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { HarnessError, messageOf } from "../support/errors.ts";
import type { RunProject } from "./project.ts";

export interface Transfer {
  readonly project: RunProject;
  /** The image of the helper containers. */
  readonly image: string;
  readonly limitMB: number;
  /** The engine sees the project's temporary folder. */
  readonly isShared: boolean;
}

/** The name of a single file in its volume. */
export const FILE_IN_VOLUME = "file";

const STATUS = { otherSource: 10, tooLarge: 11, notStarted: 125 };
/** The engine's machine may have other files at the same path, so device and inode must match. */
const SCRIPT = `[ -z "$INODE" ] || [ "$(find /from -maxdepth 0 -printf %D:%i)" = "$INODE" ] || exit ${STATUS.otherSource}
[ "$(du -sm /from | { read -r size _; echo "$size"; })" -le "$LIMIT" ] || exit ${STATUS.tooLarge}
cp -aT /from "$TO"`;

/** Docker reads the fields as CSV. */
function mountFlag(...fields: readonly string[]): string {
  return `--mount=${fields.map((field) => `"${field.replaceAll('"', '""')}"`).join()}`;
}

const sourceFlag = (path: string): string =>
  mountFlag("type=bind", `source=${path}`, "target=/from", "readonly");

/** With this name, the container is removed with the project. */
export function helperFlags({ name }: Pick<RunProject, "name">): readonly string[] {
  return [`--name=${name}_copy-${randomBytes(4).toString("hex")}`, "--network=none"];
}

/** Whether the engine has this path. It refuses to create a container that mounts a missing one. */
export async function engineHas(
  path: string,
  { project, image }: Pick<Transfer, "project" | "image">,
): Promise<boolean> {
  const flags = [...helperFlags(project), sourceFlag(path)];
  return (await project.attempt(["docker", "create", ...flags, image])).isOk;
}

/** @throws HarnessError COMPOSE_FAILED */
export async function copyToVolume(source: string, volume: string, by: Transfer): Promise<void> {
  const { project, image, limitMB } = by;
  const stats = statSync(source, { bigint: true });
  const real = realpathSync(source);
  // `docker cp` sets the owner of a volume's root only if the copy has an entry of that name.
  const mountPoint = stats.isFile() ? "/to" : `/to/${basename(real)}`;
  const target = stats.isFile() ? `/to/${FILE_IN_VOLUME}` : mountPoint;
  const mount = mountFlag("type=volume", `source=${volume}`, `target=${mountPoint}`);
  if (by.isShared) {
    // A VM gives shared files other numbers.
    const inode = process.platform === "linux" ? `${stats.dev}:${stats.ino}` : "";
    const { status, all } = await project.attempt([
      "docker",
      ...[
        "run",
        "--rm",
        ...helperFlags(project),
        "--user=0:0",
        "--entrypoint=sh",
        sourceFlag(source),
        mount,
      ],
      // Relabelling the source for SELinux would change it.
      ...["--security-opt=label=disable", `--env=INODE=${inode}`, `--env=LIMIT=${limitMB}`],
      ...[`--env=TO=${target}`, image, "-c", SCRIPT],
    ]);
    if (status === 0) return;
    if (status === STATUS.tooLarge) throw tooLarge(source, limitMB);
    if (status !== STATUS.otherSource && status !== STATUS.notStarted)
      throw new HarnessError("COMPOSE_FAILED", `cannot copy ${source}:${project.excerpt(all)}`, {
        hint: "If a running service changes these files, stop it or mount another folder.",
      });
  }
  if (readableBytesOf(real) > limitMB * 2 ** 20) throw tooLarge(source, limitMB);
  const helper = await project.docker("create", ...helperFlags(project), mount, image);
  await project.docker("cp", "--archive", real, `${helper}:${stats.isFile() ? target : "/to"}`);
}

/** Also checks that every file can be read, so that no copy is incomplete. */
function readableBytesOf(source: string): number {
  const sizeOf = (path: string): number => {
    const stats = lstatSync(path);
    if (stats.isFile()) accessSync(path, constants.R_OK);
    if (!stats.isDirectory()) return stats.size;
    return readdirSync(path).reduce((sum, name) => sum + sizeOf(join(path, name)), 0);
  };
  try {
    return sizeOf(source);
  } catch (cause: unknown) {
    const hint =
      "The engine does not see these files, so run Faultline as a user who can read them.";
    const message = `cannot copy ${source}: ${messageOf(cause)}`;
    throw new HarnessError("COMPOSE_FAILED", message, { hint, cause });
  }
}

export function tooLarge(source: string, limitMB: number): HarnessError {
  const message = `${source} is mounted and must be copied, but has more than ${limitMB} MB`;
  return new HarnessError("COMPOSE_FAILED", message, {
    hint: "Raise the limit with --option copyMB=<size>, or mount a smaller folder.",
  });
}
