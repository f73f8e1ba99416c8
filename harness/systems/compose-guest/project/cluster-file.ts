/**
 * Derives from Faultline's docker-compose.yml a cluster whose guest is made of a user's services.
 * run-file.ts puts it into the project of one run, and overlay.ts adds it to the user's.
 */

import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { invariant } from "../../../../node/core/invariant.ts";
import { packageRoot } from "../../../support/package-paths.ts";
import {
  OUTLINE_VARIABLE,
  type Outline,
  ROOTS,
  RUNTIME,
  SCRIPTS,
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

/** Ends the tag of the image that can mount the mirrored volume. */
export const WITH_MOUNT_TOOLS = "-mounts";

/** The version is in the name, so that an upgrade builds a new image. */
function imageName(): string {
  const { version } = JSON.parse(readFileSync(join(packageRoot(), "package.json"), "utf8")) as {
    version: string;
  };
  return `\${FAULTLINE_IMAGE:-localhost/faultline:${version}}${WITH_MOUNT_TOOLS}`;
}

export function clusterOf(guest: ComposeGuest, outline: Outline, place: HostPlace): ClusterFile {
  const shipped = shippedCluster();
  const image = imageName();
  const own = (name: string): ShippedService & { readonly volumes: readonly string[] } => {
    const found = shipped.services[name];
    invariant(found !== undefined, "docker-compose.yml has the services of a pair");
    const volumes = (found.volumes ?? []).filter((mount) => !/^(storage|disk-dr):/.test(mount));
    // Each waits for the controller, and so for the copies of the images and the guest's start.
    const healthcheck = { ...found.healthcheck, start_period: `${START_MS / 1_000}s` };
    return { ...found, image, healthcheck, volumes: volumes.map((mount) => VOLUME_PREFIX + mount) };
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
    pull_policy: "never",
    user: "0:0",
    network_mode: "none",
    healthcheck: { disable: true },
    command: ["sh", `${SCRIPTS}/set-up.sh`],
    volumes: [
      `${RUNTIME_VOLUME}:${RUNTIME}`,
      `${ROOTS_VOLUME}:${ROOTS}`,
      ...own("controller").volumes,
    ],
  };
  return {
    services: {
      ...shipped.services,
      controller: controllerOf(own("controller"), guest, outline),
      "host-a": hostServiceOf("a", own("host-a"), guest, place),
      "host-b": hostServiceOf("b", own("host-b"), guest, place),
      quorum: own("quorum"),
      "quorum-2": own("quorum-2"),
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
  return {
    ...base,
    build: {
      context: literal(pathIn(guest, packageRoot())),
      args: { ...base.build?.args, MOUNT_TOOLS: "1" },
    },
    command: listOf(base.command).map((word) => (word.startsWith("--guest=") ? flag : word)),
    environment: {
      ...base.environment,
      ...PASSWORDS,
      [OUTLINE_VARIABLE]: literal(JSON.stringify(outline)),
    },
  };
}
