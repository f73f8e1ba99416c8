/** Joins a member's part of the manifest with what it has handed over. */
import { existsSync, lstatSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { posix } from "node:path";
import { isWithin } from "../../../support/paths.ts";
import { handOverFolderOf, ROOTS } from "../manifest/layout.ts";
import type { Launch, Mount } from "../manifest/manifest.ts";
import type { Invocation } from "../servers/server.ts";
import { type Identity, identityOf } from "./identity.ts";
import { openFilesOf } from "./open-files.ts";

const LINKS_MAX = 40;

/** It holds secrets. The targets of its mounts have no links, and parents come first. */
export interface HostedMember extends Launch {
  /** The folder with its image's files. Its name is their digest. */
  readonly root: string;
  readonly invocation: Invocation;
  readonly folder: string;
  readonly identity: Identity;
  /** Empty without a health check. */
  readonly checkCommand: readonly string[];
  /** Changes whenever Compose would create a new container, and so run a job again. */
  readonly instance: string;
  /** The AppArmor profile under which the engine runs its container. Absent if there is none. */
  readonly profile?: string | undefined;
}

/** @throws Error for a user or group that the image does not have */
export function readMember(launch: Launch): HostedMember {
  const read = (file: string, member = launch.name): string =>
    readFileSync(`${handOverFolderOf(member)}/${file}`, "utf8");
  const wordsIn = (file: string): readonly string[] => read(file).split("\0").slice(0, -1);
  const root = `${ROOTS}/whole/${read("root", launch.rootOf)}`;
  const mounts = launch.mounts
    .map((mount) => ({ ...mount, target: resolveIn(root, mount.target) }))
    .sort((left, right) => left.target.length - right.target.length);
  const accounts = {
    passwd: readAsMember({ root, mounts }, "/etc/passwd"),
    group: readAsMember({ root, mounts }, "/etc/group"),
  };
  const identity = identityOf(launch, accounts);
  const pairs = wordsIn("environment").filter((pair) => pair.includes("="));
  const environment = new Map(pairs.map((pair) => pair.split(/=(.*)/s, 2) as [string, string]));
  // Docker has filled this in for root, unless the service sets it.
  if (environment.get("HOME") === identityOf({ user: "0", addedGroups: [] }, accounts).home)
    environment.set("HOME", identity.home);
  const given = wordsIn("command");
  const entrypoint = launch.entrypoint ?? (JSON.parse(read("entrypoint")) as readonly string[]);
  const command = [...entrypoint, ...(given.length > 0 ? given : launch.command)];
  const { command: check = [] } = launch.health ?? {};
  return {
    ...launch,
    root,
    mounts,
    identity,
    limits: {
      ...openFilesOf(read("limits"), readFileSync("/proc/self/limits", "utf8")),
      ...launch.limits,
    },
    invocation: { command, environment, imageCommand: launch.imageCommand },
    folder: read("folder"),
    checkCommand: check ?? (JSON.parse(read("check")) as readonly string[]),
    instance: read("instance").trim(),
    // Such as `docker-default (enforce)`. SELinux gives a context here, which has no mode.
    profile: /^(.+) \((?:enforce|complain|kill)\)$/m.exec(read("confinement"))?.[1],
  };
}

/** Follows symbolic links as a process with this root would. The path need not exist. */
export function resolveIn(root: string, path: string): string {
  const left = path.split("/");
  let resolved = "/";
  let links = 0;
  for (let name = left.shift(); name !== undefined; name = left.shift()) {
    const next = posix.resolve(resolved, name);
    if (links === LINKS_MAX || !isLink(root + next)) {
      resolved = next;
      continue;
    }
    links += 1;
    const target = readlinkSync(root + next);
    if (target.startsWith("/")) resolved = "/";
    left.unshift(...target.split("/"));
  }
  return resolved;
}

function isLink(path: string): boolean {
  return (
    isFolder(posix.dirname(path)) &&
    lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true
  );
}

export function isFolder(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}

/** The text of a file of the image or of the user, or an empty one. */
export function readAsMember(
  { root, mounts }: { readonly root: string; readonly mounts: readonly Mount[] },
  path: string,
): string {
  const resolved = resolveIn(root, path);
  const mount = mounts.findLast(({ target }) => isWithin(resolved, target));
  const subpath = mount?.kind === "folder" ? mount.subpath : "";
  const file =
    mount !== undefined && "input" in mount
      ? mount.input + subpath + resolved.slice(mount.target.length)
      : root + resolved;
  try {
    return readFileSync(file, "utf8").replace(/\n+$/, "");
  } catch {
    return "";
  }
}
