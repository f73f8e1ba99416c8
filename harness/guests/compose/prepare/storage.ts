/** Plans a boot's calls of scripts/storage.sh, and says where each mount then is. */
import { createHash } from "node:crypto";
import { line } from "../../../../node/block/shell.ts";
import { RUN } from "../manifest/layout.ts";
import type { Mount } from "../manifest/manifest.ts";
import { type HostedMember, isFolder } from "./member.ts";

type Step = readonly string[];

function digestOf(value: unknown): string {
  return createHash("sha256").update(JSON.stringify(value)).digest("hex").slice(0, 16);
}

export function rootOf({ name }: HostedMember): string {
  return `${RUN}/overlays/root-${name}`;
}

export function sourceOf(mount: Mount, { name, mounts }: HostedMember): string {
  switch (mount.kind) {
    case "memory":
      return `${RUN}/memory/${mount.shared}`;
    case "input":
      return mount.input;
    case "volume":
      return `${RUN}/data/volumes/${mount.volume}`;
    case "file":
      return `${RUN}/data/files/${mount.volume}/copy`;
    case "folder":
      return `${RUN}/members/${name}/folder${mounts.indexOf(mount)}`;
  }
}

/** Old data moves first, since any member could otherwise fill its volume. */
export function storageScriptOf(members: readonly HostedMember[]): string {
  const overlays = new Map<string, Step>();
  for (const member of members) {
    for (const mount of member.mounts) {
      if (mount.kind !== "folder" || overlays.has(mount.place)) continue;
      overlays.set(mount.place, [
        "bound_folder",
        digestOf(mount.place),
        mount.input,
        mount.place,
        ownerOf(writerOf(mount, members) ?? member),
      ]);
    }
  }
  const steps = [
    ...members.flatMap(migrationsOf),
    ...members.map((member) => ["layer", member.name, layerDigestOf(member), member.root]),
    ...overlays.values(),
    ...members.flatMap((member) => member.mounts.flatMap((mount) => stepsOf(mount, member))),
  ];
  return steps.map((step) => `${line(step)}\n`).join("");
}

/** It covers what shapes the files that a member writes, and nothing that depends on other members. */
function layerDigestOf({
  root,
  invocation,
  folder,
  identity,
  hostname,
  mounts,
}: HostedMember): string {
  const environment = [...invocation.environment].map((pair) => pair.join("=")).sort();
  const targets = mounts.map(({ target }) => target).sort();
  return digestOf([
    root,
    invocation.command,
    environment,
    folder,
    identity.uid,
    identity.gid,
    hostname,
    targets,
  ]);
}

function migrationsOf({ name, mounts }: HostedMember): readonly Step[] {
  return mounts
    .filter((mount) => mount.kind === "volume" || mount.kind === "folder")
    .map(({ target, volume }) => ["migrate", name, encodeURIComponent(target), volume]);
}

function writerOf(
  { place }: Extract<Mount, { kind: "folder" }>,
  members: readonly HostedMember[],
): HostedMember | undefined {
  return members.find(({ mounts }) =>
    mounts.some((mount) => mount.kind === "folder" && mount.place === place && !mount.isReadOnly),
  );
}

/** Empty for root, whose entry point gives a folder away by itself. */
function ownerOf({ identity: { uid, gid } }: HostedMember): string {
  return uid === 0 ? "" : `${uid}:${gid}`;
}

function stepsOf(mount: Mount, member: HostedMember): readonly Step[] {
  if (mount.kind === "memory" && mount.shared !== undefined)
    return [["mkdir", "-p", "-m", "1777", sourceOf(mount, member)]];
  if (mount.kind === "file") return [["bound_file", member.name, mount.input, mount.volume]];
  if (mount.kind === "folder")
    return [
      ["link_folder", sourceOf(mount, member), mount.volume, digestOf(mount.place) + mount.subpath],
    ];
  if (mount.kind !== "volume") return [];
  const inImage = member.root + mount.target;
  const seed = mount.takesImageFiles && isFolder(inImage) ? inImage : "";
  const owner = mount.replacesBind && !mount.isReadOnly ? ownerOf(member) : "";
  return [["volume", member.name, mount.volume, seed, owner]];
}
