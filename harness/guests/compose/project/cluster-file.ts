/**
 * Derives from Faultline's docker-compose.yml a cluster whose guest is made of a user's services.
 * run-file.ts puts it into the project of one run, and overlay.ts adds it to the user's.
 */

import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { invariant } from "../../../../node/core/invariant.ts";
import { DEFAULT_PLATFORM } from "../../../docker/engine.ts";
import { packageRoot } from "../../../support/package-paths.ts";
import { ACCELERATOR } from "../../image/accelerator.ts";
import {
  ENTRY_POINTS,
  OUTLINE_VARIABLE,
  type Outline,
  ROOTS,
  RUNTIME,
  START_MS,
} from "../manifest/layout.ts";
import { literal } from "../read/compose-yaml.ts";
import { listOf, pathIn } from "../read/fields.ts";
import type { ComposeGuest } from "../read/members.ts";
import { joinGuest } from "../read/name.ts";
import { SETUP, type ShippedService, shippedCluster, VOLUME_PREFIX } from "../read/shipped.ts";
import { ROOTS_VOLUME, RUNTIME_VOLUME } from "./hand-over.ts";
import { type HostPlace, hostServiceOf } from "./host-service.ts";

/** A client that logs in as another user than the service's own takes its password from these. */
const PASSWORDS = { PGPASSWORD: null, MYSQL_PWD: null, REDISCLI_AUTH: null, NATS_PASSWORD: null };

export interface ClusterFile {
  readonly services: Readonly<Record<string, object>> & {
    readonly "switch-a": { readonly ports: readonly string[] };
    readonly [SETUP]: { readonly image: string; readonly volumes: readonly string[] };
  };
  readonly networks: object;
  readonly volumes: object;
}

/** Ends the tag of the image that can mount the mirrored volume. That of Level 3 has QEMU too. */
export function imageSuffixOf({ level }: ComposeGuest): string {
  return level === 3 ? "-vm" : "-mounts";
}

/** The version is in the name, so that an upgrade builds a new image. */
function imageName(guest: ComposeGuest): string {
  const { version } = JSON.parse(readFileSync(join(packageRoot(), "package.json"), "utf8")) as {
    version: string;
  };
  return `\${FAULTLINE_IMAGE:-localhost/faultline:${version}}${imageSuffixOf(guest)}`;
}

/**
 * Overrides the user's default platform, since crun does not run under emulation. Without that
 * variable it is empty, so the file also works on an engine of another architecture.
 */
function platformOf({ enginePlatform = "linux" }: ComposeGuest): string {
  return `\${${DEFAULT_PLATFORM}:+${enginePlatform}}`;
}

export function clusterOf(guest: ComposeGuest, outline: Outline, place: HostPlace): ClusterFile {
  const shipped = shippedCluster(guest.level);
  const image = imageName(guest);
  const platform = platformOf(guest);
  const own = (name: string): ShippedService & { readonly volumes: readonly string[] } => {
    const found = shipped.services[name];
    invariant(found !== undefined, "docker-compose.yml has the services of a pair");
    const { volumes = [], profiles, ...settings } = found;
    // Each waits for the controller, and so for the copies of the images and the guest's start.
    const healthcheck = { start_period: `${START_MS / 1_000}s` };
    // A pool needs all of its containers.
    const optional = guest.level !== 1 && profiles && { profiles };
    return {
      ...settings,
      ...optional,
      image,
      platform,
      healthcheck,
      volumes: volumes.map((mount) => VOLUME_PREFIX + mount),
    };
  };
  const switchOf = (
    base: ShippedService,
  ): ShippedService & { readonly ports: readonly string[] } => ({
    ...base,
    networks: [...base.networks, ...place.networks],
    ports: listOf(base.ports).map((mapping) => mapping.replace(/\d+$/, String(outline.ports[0]))),
  });
  const setup = {
    image,
    platform,
    pull_policy: "never",
    user: "0:0",
    network_mode: "none",
    healthcheck: { disable: true },
    command: ["sh", `${ENTRY_POINTS}/set-up.sh`],
    volumes: [
      `${RUNTIME_VOLUME}:${RUNTIME}`,
      `${ROOTS_VOLUME}:${ROOTS}`,
      ...own("controller").volumes,
    ],
  };
  const nodes = Object.keys(shipped.services)
    .filter((name) => name !== "toxiproxy" && !(name === "quorum" && guest.level === 1))
    .map((name) => {
      const [, host] = /^host-(.+)/.exec(name) ?? [];
      return [name, host ? hostServiceOf(host, own(name), guest, place) : own(name)] as const;
    });
  return {
    services: {
      toxiproxy: { ...shipped.services["toxiproxy"], platform },
      ...Object.fromEntries(nodes),
      controller: controllerOf(own("controller"), guest, outline),
      "switch-a": switchOf(own("switch-a")),
      "switch-b": switchOf(own("switch-b")),
      [SETUP]: setup,
    },
    networks: shipped.networks,
    volumes: Object.fromEntries(setup.volumes.map((mount) => [mount.replace(/:.*/, ""), {}])),
  };
}

function controllerOf(base: ShippedService, guest: ComposeGuest, outline: Outline): object {
  const flag = literal(`--guest=${joinGuest(`/${basename(guest.file)}`, guest.listed)}`);
  const { level } = guest;
  const command = listOf(base.command).map((word) =>
    word.startsWith("--guest=") ? flag : word.replace("LEVEL:-2", `LEVEL:-${level}`),
  );
  return {
    ...base,
    build: {
      context: literal(pathIn(guest, packageRoot())),
      args: {
        ...base.build?.args,
        MOUNT_TOOLS: "1",
        ...(level === 3 && { EMULATOR_BASE: "debian:12-slim" }),
      },
    },
    command,
    environment: {
      ...base.environment,
      ...PASSWORDS,
      ...(level === 3 && { [ACCELERATOR]: null }),
      [OUTLINE_VARIABLE]: literal(JSON.stringify({ ...outline, ...(level !== 2 && { level }) })),
    },
  };
}
