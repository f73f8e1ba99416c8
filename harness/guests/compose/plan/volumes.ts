/** Describes the volumes of a compose guest, so that a result can say which of them had no flush. */
import { unescape as decoded } from "node:querystring";
import type { GuestVolume } from "../../../check/native/volume-blocks.ts";
import type { ComposeGuest } from "../read/members.ts";
import { serverOf } from "../servers/settings.ts";
import { mountsOf } from "./mounts.ts";

const FOR_FILES = "If a write stores a file there, fsync the file and its folder before the reply";

export function volumesOf(guest: ComposeGuest): readonly GuestVolume[] {
  const volumes = new Map<string, GuestVolume>();
  const layers: GuestVolume[] = [];
  for (const member of guest.members.filter(({ node }) => !node.isJob)) {
    const { name } = member;
    const layer = {
      name,
      members: [name],
      path: `/data/layers/${name}/files`,
      isLayer: true,
    } as const;
    if (serverOf(member.invocation) === undefined)
      layers.push({ ...layer, advice: FOR_FILES, isOfServer: false });
    for (const mount of mountsOf(member, guest)) {
      if (mount.isReadOnly || (mount.kind !== "volume" && mount.kind !== "folder")) continue;
      const folder =
        mount.kind === "folder"
          ? `binds/${mount.place}${mount.subpath}`
          : `volumes/${mount.volume}`;
      const server = mount.kind === "volume" ? serverOf(member.invocation) : undefined;
      const earlier = volumes.get(folder);
      volumes.set(folder, {
        name: decoded(mount.volume).replace(`${member.name}:`, ""),
        members: [...new Set([...(earlier?.members ?? []), member.name])],
        advice: server?.toFlush ?? earlier?.advice ?? FOR_FILES,
        path: `/data/${folder}`,
        isOfServer: server !== undefined || earlier?.isOfServer === true,
      });
    }
  }
  return [...volumes.values(), ...layers];
}
