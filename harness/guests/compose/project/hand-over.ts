/** The one-off services that pass each member's root, command and environment on to the hosts. */
import { createHash } from "node:crypto";
import { BUSYBOX, ROOTS, RUNTIME } from "../manifest/layout.ts";
import { imageKeyOf, rootOwnerOf } from "../plan/launch.ts";
import { literal, replacing } from "../read/compose-yaml.ts";
import { listOf } from "../read/fields.ts";
import type { ComposeGuest, Member } from "../read/members.ts";
import { SETUP, VOLUME_PREFIX } from "../read/shipped.ts";

export const RUNTIME_VOLUME = `${VOLUME_PREFIX}runtime`;
export const ROOTS_VOLUME = `${VOLUME_PREFIX}roots`;
/** The settings that travel so. */
export const HANDED_OVER = [
  "image",
  "platform",
  "command",
  "environment",
  "env_file",
  "working_dir",
];

export function handOverName(member: string): string {
  return `faultline-member-${member}`;
}

/** Docker would make an anonymous volume for each `VOLUME`, which `down` leaves. A run removes its own. */
function coversOf(member: Member, guest: ComposeGuest): readonly object[] {
  if (guest.isIsolated) return [];
  const isOwner = rootOwnerOf(member, guest) === member;
  return member.image.config.Volumes.flatMap((target, index): readonly object[] => {
    if (!isOwner) return [{ type: "tmpfs", target }];
    const source = imageVolumeOf(member, target);
    // hand-over.sh copies the image's files from the first mount, and empties the second.
    const again = { target: `${RUNTIME}-volumes/${index}`, volume: { nocopy: true } };
    return [
      { type: "volume", source, target },
      { type: "volume", source, ...again },
    ];
  });
}

function imageVolumeOf({ name, image }: Member, path: string): string {
  const digest = createHash("sha256").update(`${image.tag} ${path}`).digest("hex");
  return `${VOLUME_PREFIX}image-${name}-${digest.slice(0, 8)}`;
}

/** The volumes that the hand-overs of a live cluster add to its project. */
export function imageVolumesOf(guest: ComposeGuest): object {
  const names = guest.members
    .filter((member) => rootOwnerOf(member, guest) === member)
    .flatMap((member) => member.image.config.Volumes.map((path) => imageVolumeOf(member, path)));
  return Object.fromEntries(names.map((name) => [name, {}]));
}

/** @param settingsOf gives the service the member's `HANDED_OVER` */
export function handOversOf(
  guest: ComposeGuest,
  settingsOf: (member: Member) => object,
): Readonly<Record<string, object>> {
  const services = guest.members.map((member) => {
    const { name, settings, image } = member;
    const imageKey = createHash("sha256").update(imageKeyOf(member)).digest("hex").slice(0, 12);
    // Runs share their roots, and keep one for each image. A live cluster keeps one for each member.
    const rootName = guest.isIsolated ? imageKey : name;
    const isOwner = rootOwnerOf(member, guest) === member;
    const service = {
      ...settingsOf(member),
      pull_policy: image.isBuilt ? "never" : "missing",
      entrypoint: [BUSYBOX, "sh", `${RUNTIME}/hand-over.sh`, name, isOwner ? rootName : ""],
      hostname: settings.hostname ?? name,
      user: "0:0",
      init: false,
      restart: "no",
      network_mode: "none",
      healthcheck: replacing({ disable: true }),
      depends_on: replacing({ [SETUP]: { condition: "service_completed_successfully" } }),
      // It shows the hosts the confinement that the engine gives this service.
      security_opt: replacing(listOf(settings.security_opt).filter((it) => /^apparmor/.test(it))),
      volumes: replacing([
        `${RUNTIME_VOLUME}:${RUNTIME}`,
        `${ROOTS_VOLUME}:${ROOTS}`,
        ...literal(coversOf(member, guest)),
      ]),
    };
    return [handOverName(name), service] as const;
  });
  return Object.fromEntries(services);
}
