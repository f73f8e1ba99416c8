/** The one-off services that pass each member's root, command and environment on to the hosts. */
import { createHash } from "node:crypto";
import { BUSYBOX, ROOTS, RUNTIME } from "../manifest/layout.ts";
import { rootOwnerOf } from "../plan/launch.ts";
import { replacing } from "../read/compose-yaml.ts";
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

/** @param settingsOf gives the service the member's `HANDED_OVER` */
export function handOversOf(
  guest: ComposeGuest,
  settingsOf: (member: Member) => object,
): Readonly<Record<string, object>> {
  const services = guest.members.map((member) => {
    const { name, settings, image } = member;
    const imageKey = createHash("sha256").update(image.tag).digest("hex").slice(0, 12);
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
      volumes: replacing([`${RUNTIME_VOLUME}:${RUNTIME}`, `${ROOTS_VOLUME}:${ROOTS}`]),
    };
    return [handOverName(name), service] as const;
  });
  return Object.fromEntries(services);
}
