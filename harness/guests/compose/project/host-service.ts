/** The compose service of a host that runs a compose guest, and the networks of its switch. */
import type { ServiceConfig } from "../../../docker/file/deployment.ts";
import { ACCELERATOR } from "../../image/accelerator.ts";
import {
  ENTRY_POINTS,
  guestAddressOf,
  HOST_GATEWAY,
  MANIFEST_VARIABLE,
  memberVariableOf,
  ROOTS,
  RUNTIME,
} from "../manifest/layout.ts";
import type { Manifest } from "../manifest/manifest.ts";
import { NO_NEW_PRIVILEGES } from "../plan/launch.ts";
import { devicesOf, type Inputs } from "../plan/mounts.ts";
import type { PortPlan } from "../plan/ports.ts";
import { literal } from "../read/compose-yaml.ts";
import { DEVICES } from "../read/engine.ts";
import { type GivenMount, listOf, namesOf, pathIn } from "../read/fields.ts";
import type { ComposeGuest } from "../read/members.ts";
import type { ShippedService } from "../read/shipped.ts";
import { handOverName, ROOTS_VOLUME, RUNTIME_VOLUME } from "./hand-over.ts";

const STARTED = { condition: "service_started" } as const;
/** A new environment or image restarts the hosts, which read the hand-over only at their start. */
const HANDED_OVER = { condition: "service_completed_successfully", restart: true } as const;
/** To mount, to build the members' network, and to run a health check beside another user. */
const HOST_CAPABILITIES = ["SYS_ADMIN", "NET_ADMIN", "SYS_PTRACE"];
/** A container's lowest usual hard limits. A member can only lower one, so its host gets a higher one. */
const USUAL_LIMITS: Readonly<Record<string, number>> = {
  nofile: 524_288,
  memlock: 65_536,
  msgqueue: 819_200,
  nice: 0,
  rtprio: 0,
};
/** Rules for devices whose files host.sh makes. */
const LOOP = "b 7:* rwm";
/** Without the variable it allows only `mknod`, as Docker does for every device. */
const KVM = `c 10:232 \${${ACCELERATOR}:+rw}m`;
const FLUSH_AT_STOP_MS = 10_000;
/** A VM counts the grace periods by its own clock, which stops for each checkpoint. */
const VM_STOP_FACTOR = 3;

/** What differs between the user's project and a run's own. */
export interface HostPlace {
  /** The networks on which the guest and the switches meet. */
  readonly networks: readonly string[];
  readonly dependsOn: object;
  readonly inputs: Inputs;
  readonly manifest: Manifest;
}

/** @param members their settings, with their inputs as their mounts */
export function placeAmong(
  members: readonly Partial<ServiceConfig>[],
  guest: ComposeGuest,
): Omit<HostPlace, "manifest"> {
  const needed = members.flatMap((member) => Object.entries(member.depends_on ?? {}));
  const isMember = (service: string): boolean => guest.members.some(({ name }) => name === service);
  // Of two conditions on one service, the stronger must come last.
  const outside = needed
    .filter(([service]) => !isMember(service))
    .sort(([, left], [, right]) => (right.condition ?? "").localeCompare(left.condition ?? ""));
  return {
    networks: [...new Set(members.flatMap(({ networks = {} }) => Object.keys(networks)))],
    dependsOn: Object.fromEntries(outside),
    inputs: {
      volumes: members.flatMap(({ volumes = [] }) =>
        volumes.map((it) => readOnlyMountOf(it, guest)),
      ),
      secrets: members.flatMap(({ secrets = [] }) => secrets),
      configs: members.flatMap(({ configs = [] }) => configs),
    },
  };
}

/** Nothing may write to the user's files. */
export function readOnlyMountOf(mount: GivenMount, guest: ComposeGuest): GivenMount {
  const source = mount.type === "bind" ? pathIn(guest, mount.source ?? "") : mount.source;
  return { ...mount, source, read_only: true };
}

/** The switch takes a member's names only if no other member would answer on one of its ports. */
export function frontNetworksOf({ members, config }: ComposeGuest, { forwards }: PortPlan): object {
  const networks = new Map<string, { readonly aliases?: readonly string[] }>([["clients", {}]]);
  for (const { name, settings } of members) {
    const isMoved = forwards.some(({ member, port, outer }) => member === name && port !== outer);
    for (const [network, own] of Object.entries(settings.networks)) {
      const aliases = [
        ...listOf(networks.get(network)?.aliases),
        ...(isMoved ? [] : namesOf(name, config, network)),
      ];
      const address = own?.ipv4_address === undefined ? {} : { ipv4_address: own.ipv4_address };
      networks.set(network, { ...address, aliases: [...new Set(aliases)] });
    }
  }
  return Object.fromEntries(networks);
}

export function hostServiceOf(
  host: string,
  shipped: ShippedService,
  guest: ComposeGuest,
  place: HostPlace,
): object {
  const { manifest } = place;
  const inputs = literal(place.inputs);
  const guestNetworks = place.networks.map(
    (network) => [network, { aliases: [guestAddressOf(host)] }] as const,
  );
  const siteNetworks = shipped.networks.map((network) => [network, {}] as const);
  const stopMs = manifest.members.reduce(
    (sum, { stopGraceMs }) => sum + stopGraceMs,
    FLUSH_AT_STOP_MS,
  );
  const rights = literal(rightsOf(guest, manifest));
  const hasVm = guest.level === 3;
  return {
    ...shipped,
    ...rights,
    device_cgroup_rules: [...rights.device_cgroup_rules, ...(hasVm ? [KVM] : [])],
    ...inputs,
    command: ["busybox", "sh", `${ENTRY_POINTS}/host.sh`, host],
    environment: {
      ...literal(variablesOf(manifest)),
      ...(hasVm && { [ACCELERATOR]: null }),
    },
    // Compose writes a secret that comes from a variable into the container.
    read_only: false,
    tmpfs: ["/tmp:exec"],
    stop_grace_period: `${Math.ceil(((hasVm ? VM_STOP_FACTOR : 1) * stopMs) / 1_000)}s`,
    // Compose stops the last two after the hosts, so the guest can shut down without its peer.
    depends_on: {
      ...place.dependsOn,
      ...Object.fromEntries(guest.members.map(({ name }) => [handOverName(name), HANDED_OVER])),
      toxiproxy: STARTED,
      [guest.level === 1 ? "storage" : "quorum"]: STARTED,
    },
    networks: Object.fromEntries<object>([...siteNetworks, ...guestNetworks]),
    volumes: [
      `${RUNTIME_VOLUME}:${RUNTIME}:ro`,
      // At Level 3 it adds the disk with the roots.
      `${ROOTS_VOLUME}:${ROOTS}${hasVm ? "" : ":ro"}`,
      ...listOf(shipped.volumes),
      ...inputs.volumes,
    ],
  };
}

function variablesOf(manifest: Manifest): Readonly<Record<string, string>> {
  const members = manifest.members.map(
    (member, index) => [memberVariableOf(index), JSON.stringify(member)] as const,
  );
  const rest = JSON.stringify({ ...manifest, members: [] });
  return { [MANIFEST_VARIABLE]: rest, ...Object.fromEntries(members) };
}

/** A host needs its own rights, and all that it passes on to a member. */
function rightsOf(
  { members }: ComposeGuest,
  manifest: Manifest,
): { readonly device_cgroup_rules: readonly string[]; readonly [field: string]: unknown } {
  const ofMembers = (field: string, own: readonly string[] = []): readonly string[] => [
    ...new Set([...own, ...members.flatMap(({ settings }) => listOf(settings[field]))]),
  ];
  const devices = members
    .flatMap(({ settings }) => devicesOf(settings))
    .map(({ source }) => source);
  const security = ofMembers("security_opt").filter(
    (option) => !NO_NEW_PRIVILEGES.test(option) && !option.startsWith("apparmor"),
  );
  const sizeOf = (hard: number): number => (hard === -1 ? Number.MAX_VALUE : hard);
  const raised = manifest.members
    .flatMap(({ limits }) =>
      Object.entries(limits).map(([kind, { hard }]) => [kind, hard] as const),
    )
    .filter(([kind, hard]) => sizeOf(hard) > (USUAL_LIMITS[kind] ?? Number.MAX_SAFE_INTEGER))
    .sort(([, left], [, right]) => sizeOf(left) - sizeOf(right));
  const names = ["dns", "dns_opt", "dns_search"].map((field) => [field, ofMembers(field)] as const);
  return {
    // Engine 20.10 cannot write a secret into a container whose user has a group.
    user: "root",
    cap_drop: [],
    cap_add: ofMembers("cap_add", HOST_CAPABILITIES),
    devices: [...new Set([...Object.keys(DEVICES), ...devices])],
    device_cgroup_rules: ofMembers("device_cgroup_rules", [LOOP]),
    // Docker's AppArmor profile denies every mount.
    security_opt: [...security, "apparmor=unconfined"],
    sysctls: { "net.ipv4.ip_forward": "1" },
    extra_hosts: ofMembers("extra_hosts").some((entry) => entry.endsWith(HOST_GATEWAY))
      ? [`${HOST_GATEWAY}:${HOST_GATEWAY}`]
      : [],
    ulimits: Object.fromEntries(raised),
    ...Object.fromEntries(names.filter(([, values]) => values.length > 0)),
  };
}
