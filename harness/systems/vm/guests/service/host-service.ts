/**
 * The compose service of a host whose guest is a user's service. It `extends` that service, so
 * Compose supplies the image, command, environment and secrets, and the generated file holds none.
 */
import { dirname, relative, sep } from "node:path";
import { HEALTH_FILE } from "../../../../bed/compose/layout.ts";
import { literal, replacing, without } from "./compose-yaml.ts";
import {
  type ComposeService,
  guestAddressOf,
  RUNTIME,
  SCRIPTS,
  SERVICE_VARIABLE,
} from "./contract.ts";
import { DEVICES } from "./engine.ts";
import { listOf, type Mount, NO_NEW_PRIVILEGES, targetOf } from "./launch.ts";
import { SETUP, type ShippedService, VOLUME_PREFIX } from "./shipped.ts";

export const BUSYBOX = `${RUNTIME}/busybox`;
export const RUNTIME_VOLUME = `${VOLUME_PREFIX}runtime`;
const AFTER_SETUP = { [SETUP]: { condition: "service_completed_successfully" } } as const;
const STARTED = { condition: "service_started" } as const;
/** Limits that would include the host's own process. */
export const LIMITS = ["deploy", "mem_limit", "memswap_limit", "cpus", "cpu_quota", "pids_limit"];
/** A label could send a proxy's requests past the switch. */
const NOT_INHERITED = [
  "build",
  "cap_drop",
  "container_name",
  "develop",
  "group_add",
  "labels",
  "mac_address",
  "ports",
  "profiles",
  ...LIMITS,
];

/** What differs between the user's project and a run's own. */
export interface HostPlace {
  /** The networks on which the guest and the switches meet. */
  readonly networks: readonly string[];
  readonly dependsOn: object;
  /** The name of the image, if the service builds it and gives it none. */
  readonly builtImage: string;
}

/** A path from the project's folder, so that the generated file works in another copy of it. */
export function pathIn({ file }: ComposeService, path: string): string {
  const inside = relative(dirname(file), path).replaceAll(sep, "/");
  return /^\.\.(\/|$)/.test(inside) ? path : `./${inside}`;
}

/** The service's mounts that hold no data. Nothing may write to the user's files. */
export function keptMountsOf(service: ComposeService): readonly Mount[] {
  return service.settings.volumes
    .filter((mount) => !service.launch.mirrored.includes(targetOf(mount)))
    .map((mount) =>
      mount.type === "bind"
        ? { ...mount, source: pathIn(service, mount.source ?? ""), read_only: true }
        : mount,
    );
}

export function hostServiceOf(
  host: string,
  shipped: ShippedService,
  service: ComposeService,
  place: HostPlace,
): object {
  const { name, file, settings, launch } = service;
  const guestNetworks = place.networks.map(
    (network) => [network, { aliases: [guestAddressOf(host)] }] as const,
  );
  const siteNetworks = shipped.networks.map((network) => [network, {}] as const);
  const security = listOf(settings.security_opt).filter(
    (option) => !NO_NEW_PRIVILEGES.test(option) && !option.startsWith("apparmor"),
  );
  return {
    extends: literal({ file: pathIn(service, file), service: name }),
    ...without(NOT_INHERITED),
    ...(settings.build !== undefined && { pull_policy: "never" }),
    ...(settings.image === undefined && { image: place.builtImage }),
    hostname: shipped["hostname"],
    entrypoint: [BUSYBOX, "sh", `${RUNTIME}${SCRIPTS}/enter.sh`, host],
    environment: { [SERVICE_VARIABLE]: literal(JSON.stringify(launch)) },
    user: "0:0",
    init: true,
    restart: "no",
    stop_signal: "SIGTERM",
    logging: replacing(shipped["logging"] ?? {}),
    cap_add: ["SYS_ADMIN"],
    devices: Object.keys(DEVICES),
    device_cgroup_rules: ["b 7:* rwm"],
    // Docker's AppArmor profile denies every mount.
    security_opt: replacing([...literal(security), "apparmor=unconfined"]),
    healthcheck: replacing({
      test: ["CMD", BUSYBOX, "test", "-f", RUNTIME + HEALTH_FILE],
      interval: "2s",
      start_period: "60s",
    }),
    // Compose stops these after the hosts, so the guest can shut down although its peer has gone.
    depends_on: replacing({
      ...place.dependsOn,
      ...AFTER_SETUP,
      toxiproxy: STARTED,
      quorum: STARTED,
    }),
    networks: replacing(Object.fromEntries<object>([...siteNetworks, ...guestNetworks])),
    volumes: replacing([
      `${RUNTIME_VOLUME}:${RUNTIME}:ro`,
      { type: "tmpfs", target: `${RUNTIME}/tmp` },
      ...(shipped.volumes ?? []).map((mount) => mount.replace(":", `:${RUNTIME}`)),
      // These anonymous volumes only supply the image's files for a new mirror.
      ...literal(launch.mirrored.map((target) => ({ type: "volume", target }))),
      ...literal(keptMountsOf(service)),
    ]),
  };
}
