/**
 * Decides where each mount of a member lives. All that a member can write is on the mirror, except
 * for a tmpfs. The hosts get the user's own files read-only, as *inputs*.
 */
import { readdirSync, statSync } from "node:fs";
import { posix } from "node:path";
import type { Config, ServiceConfig } from "../../../docker/file/deployment.ts";
import { kindOf } from "../../../docker/file/kinds.ts";
import { isWithin } from "../../../support/paths.ts";
import type { Mount } from "../manifest/manifest.ts";
import { type GivenMount, listOf, mapOf, pathIn, targetOf } from "../read/fields.ts";
import type { ComposeGuest, Member } from "../read/members.ts";
import type { Problem } from "../read/refusals.ts";
import {
  dataFoldersOf,
  keepsDataInWorkingFolder,
  problemsOfDataFolders,
  serverOf,
} from "../servers/settings.ts";

export type Inputs = Pick<ServiceConfig, "volumes" | "secrets" | "configs">;

/** One mount of one member. */
interface Use {
  readonly member: Member;
  readonly mount: GivenMount;
}

const GRANT_FOLDERS = { secrets: "/run/secrets", configs: "/" } as const;

export function mountsOf(member: Member, guest: ComposeGuest): readonly Mount[] {
  const { name, settings } = member;
  const inMemory = listOf(settings.tmpfs).map((entry): Mount => {
    const [path = "", options] = entry.split(":");
    const target = posix.resolve("/", path);
    return { kind: "memory", target, isReadOnly: false, options: options?.split(",") ?? [] };
  });
  const granted = (["secrets", "configs"] as const).flatMap((field) =>
    (settings[field] ?? []).map(
      ({ source, target, uid, gid }, index): Mount => ({
        kind: "input",
        target: posix.resolve(GRANT_FOLDERS[field], target || source),
        isReadOnly: true,
        input: `/inputs/${name}/${field}${index}`,
        ...(guest.config[field][source]?.file === undefined && { owner: { uid, gid } }),
      }),
    ),
  );
  const devices = devicesOf(settings).map(
    ({ source, target }): Mount => ({ kind: "input", target, isReadOnly: false, input: source }),
  );
  const given = [
    ...settings.volumes.map((mount) => mountOf({ member, mount }, guest)),
    ...inMemory,
  ];
  const anonymous = declaredVolumesOf(member)
    .filter((path) => !given.some(({ target }) => target === path))
    .map((target) => mountOf({ member, mount: { type: "volume", target } }, guest));
  return [...given, ...anonymous, ...granted, ...devices];
}

/** What the hosts must mount for this member. */
export function inputsOf(member: Member, guest: ComposeGuest): Inputs {
  const volumes = member.settings.volumes.flatMap((mount) => {
    const planned = mountOf({ member, mount }, guest);
    const target = inputOf({ member, mount });
    return "input" in planned && planned.input === target
      ? { ...mount, target, read_only: true }
      : [];
  });
  const granted = (field: keyof typeof GRANT_FOLDERS): Inputs["secrets"] =>
    (member.settings[field] ?? []).map((grant, index) => ({
      ...grant,
      target: `/inputs/${member.name}/${field}${index}`,
    }));
  return { volumes, secrets: granted("secrets"), configs: granted("configs") };
}

/** The mounts whose contents exist only in the guest. No service outside the guest can share one. */
export function mirroredMountsOf(member: Member, guest: ComposeGuest): readonly GivenMount[] {
  return member.settings.volumes.filter((mount) => {
    const { kind } = mountOf({ member, mount }, guest);
    if (kind === "memory") return mount.type === "volume";
    return kind === "volume" || (kind === "folder" && isEmpty(mount.source ?? ""));
  });
}

export function problemsOfMounts(member: Member, guest: ComposeGuest): readonly Problem[] {
  const { name, invocation } = member;
  const named = dataFoldersOf(invocation);
  const usual = serverOf(invocation) === undefined ? [] : declaredVolumesOf(member);
  const folders = named.length > 0 ? named : usual.map((path) => ({ setting: "its image", path }));
  const texts = problemsOfDataFolders(folders, mountsOf(member, guest));
  return texts.map((text) => ({ text: `${name}: ${text}` }));
}

export function devicesOf(
  settings: ServiceConfig,
): readonly { readonly source: string; readonly target: string }[] {
  return [settings["devices"] ?? []].flat().map((device: unknown) => {
    const fields = mapOf(device);
    const paths =
      typeof device === "string" ? device.split(":") : [fields["source"], fields["target"]];
    return { source: String(paths[0]), target: String(paths[1] ?? paths[0]) };
  });
}

/** The file system that a volume's `driver_opts` ask for. */
export function volumeTypeOf(volume: string, { volumes }: Config): string | undefined {
  return listOf(mapOf(volumes[volume]?.["driver_opts"])["type"])[0];
}

/** Whether a member writes to the common part of two bound folders shows only once it runs. */
export function notesOnOverlaps(guest: ComposeGuest): readonly string[] {
  const overlaid = writersOf("bind", guest).filter((use) => mountOf(use, guest).kind === "folder");
  return overlaid.flatMap((use) => {
    const own = sourceOf(use);
    const overlaps = ({ type, source = "" }: GivenMount): boolean =>
      type === "bind" && (isWithin(source, own) || isWithin(own, source));
    const others = guest.outside.filter((name) =>
      guest.config.services[name]?.volumes.some(overlaps),
    );
    if (others.length === 0) return [];
    const list = [...guest.listed, ...others].join(",");
    return `${others.join(", ")} will not see what ${use.member.name} writes to ${pathIn(guest, own)}. If that matters, protect #${list}.`;
  });
}

function inputOf({ member, mount }: Use): string {
  return `/inputs/${member.name}/${member.settings.volumes.indexOf(mount)}`;
}

function mountOf(use: Use, guest: ComposeGuest): Mount {
  const { member, mount } = use;
  const base = { target: targetOf(mount), isReadOnly: mount["read_only"] === true };
  const unchanged = { ...base, kind: "input", isReadOnly: true, input: inputOf(use) } as const;
  if (mount.type === "tmpfs") {
    const options = Object.entries(mapOf(mount["tmpfs"])).map(
      ([name, value]) => `${name}=${Number(value).toString(name === "mode" ? 8 : 10)}`,
    );
    return { ...base, kind: "memory", options };
  }
  if (mount.type === "bind") return boundMountOf(use, base, guest) ?? unchanged;
  const isWritten = writersOf("volume", guest).some((it) => it.mount.source === mount.source);
  if (mount.type !== "volume" || (mount.source !== undefined && !isWritten)) return unchanged;
  if (mount.source !== undefined && volumeTypeOf(mount.source, guest.config) === "tmpfs")
    return { ...base, kind: "memory", options: [], shared: mount.source };
  const { subpath, nocopy } = mapOf(mount["volume"]);
  const name = mount.source ?? encodeURIComponent(`${member.name}:${base.target}`);
  const volume = posix.join(name, ...listOf(subpath));
  return { ...base, kind: "volume", volume, takesImageFiles: nocopy !== true, replacesBind: false };
}

function writersOf(type: string, { members }: ComposeGuest): readonly Use[] {
  return members
    .flatMap((member) => member.settings.volumes.map((mount) => ({ member, mount })))
    .filter(({ mount }) => mount.type === type && mount["read_only"] !== true);
}

/** Null if the guest never changes it. */
function boundMountOf(
  { mount }: Use,
  base: Pick<Mount, "target" | "isReadOnly">,
  guest: ComposeGuest,
): Mount | null {
  const source = sourceOf({ mount });
  const volumeOf = (path: string): string => encodeURIComponent(pathIn(guest, path));
  const outermostFirst = writersOf("bind", guest)
    .filter((writer) => isWithin(source, sourceOf(writer)))
    .sort((left, right) => sourceOf(left).length - sourceOf(right).length);
  const store = outermostFirst.findLast(holdsStore);
  if (store !== undefined && isFolder(source)) {
    const volume = volumeOf(sourceOf(store)) + source.slice(sourceOf(store).length);
    return { ...base, kind: "volume", volume, takesImageFiles: true, replacesBind: true };
  }
  // A service outside the guest would not see a change, so the members only read a shared folder.
  const isShared = guest.outside.some((name) =>
    guest.config.services[name]?.volumes.some((other) => other.source === source),
  );
  const ofFile = outermostFirst.find((it) => sourceOf(it) === source && !isFolder(source));
  const writer = ofFile ?? outermostFirst.find((it) => !holdsStore(it));
  if (writer === undefined || (isShared && !isEmpty(source))) return null;
  const written = { ...base, volume: volumeOf(source), input: inputOf(writer) };
  if (ofFile !== undefined) return statSync(source).isFile() ? { ...written, kind: "file" } : null;
  // Places nest as the folders do, so a change of members finds the same data.
  const path = pathIn(guest, sourceOf(writer));
  const place = posix.join(path.startsWith("./") ? "project" : "machine", path, ".");
  return { ...written, kind: "folder", place, subpath: source.slice(sourceOf(writer).length) };
}

function sourceOf({ mount }: Pick<Use, "mount">): string {
  return mount.source ?? "";
}

/** The user's own server may be changing such a folder, so the guest starts without its files. */
function holdsStore({ member, mount }: Use): boolean {
  const { node, invocation } = member;
  const target = targetOf(mount);
  if (!isFolder(sourceOf({ mount })) || target.startsWith("/docker-entrypoint")) return false;
  const isStore = kindOf(node) === "store" || serverOf(invocation) !== undefined;
  const declared = isStore ? declaredVolumesOf(member) : [];
  const expected = [...declared, ...dataFoldersOf(invocation).map(({ path }) => path)];
  return expected.some((path) => isWithin(path, target) || isWithin(target, path));
}

/** Current Redis and Valkey images declare only their working folder. */
function declaredVolumesOf({ settings, image, invocation }: Member): readonly string[] {
  const declared = image.config.Volumes.map((path) => posix.resolve("/", path));
  const [folder = image.config.WorkingDir] = listOf(settings["working_dir"]);
  const working = posix.resolve("/", folder);
  const isCovered = [...declared, ...settings.volumes.map(targetOf)].some(
    (path) => path !== working && isWithin(working, path),
  );
  if (working === "/" || isCovered || !keepsDataInWorkingFolder(invocation)) return declared;
  return [...new Set([...declared, working])];
}

function isFolder(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    // Docker creates a missing source as a folder.
    return true;
  }
}

/** A placeholder that keeps the folder in Git does not count. */
function isEmpty(folder: string): boolean {
  try {
    return readdirSync(folder).every((name) => /^\.(git(keep|ignore)|keep)$/.test(name));
  } catch (error: unknown) {
    return (error as NodeJS.ErrnoException).code === "ENOENT";
  }
}
