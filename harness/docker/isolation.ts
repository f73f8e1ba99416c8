/**
 * Rewrites the user's compose file into an isolated one for a run. The result names no volume,
 * network, container, port or image tag of the user's project. `--system` adds its holders to this
 * copy, and `--guest` its hosts.
 */
import { type Copy, fileGrantsOf } from "./copies.ts";
import {
  type Config,
  type ContainerNode,
  networkOwner,
  type ServiceConfig,
} from "./file/deployment.ts";
import { builderOf } from "./file/image-names.ts";
import type { RunProject } from "./project.ts";

export type Fields = Readonly<Record<string, unknown>>;

export interface Isolation {
  readonly project: Pick<RunProject, "name" | "deployment" | "containerOf">;
  readonly copies: readonly Copy[];
  readonly devices?: readonly DeviceVolume[];
}

/** A compose file with one service for each node. It holds secrets. */
export interface IsolatedCopy {
  readonly services: Readonly<Record<string, Fields>>;
  readonly networks: Fields;
  readonly volumes: Fields;
  readonly secrets: Fields;
  readonly configs: Fields;
}

/** A volume that is the ext4 file system on a block device. */
export interface DeviceVolume {
  /** Its key under `volumes`. */
  readonly name: string;
  readonly device: string;
  /** Set if it replaces an anonymous volume of the file or the image. */
  readonly replaces?: { readonly node: string; readonly target: string } | undefined;
}

/** The options with which Docker's `local` driver mounts a device. */
export function deviceOptions(device: string): Readonly<Record<string, string>> {
  return { type: "ext4", o: "noatime", device };
}

/** Faults act on IPv4, and an engine's default may be dual stack. */
export const IPV4_ONLY = { enable_ipv6: false };
/** Fields removed from each service. Labels could make a reverse proxy send real requests here. */
const DROPPED = [
  ...["ports", "expose", "networks", "links", "mac_address", "labels", "label_file", "env_file"],
  ...["scale", "profiles", "develop", "pull_policy", "pull_refresh_after"],
];
/** The user's driver could send logs elsewhere, or keep none. */
export const LOGGING = { driver: "json-file", options: { "max-size": "20m", "max-file": "2" } };

export function without(fields: Fields, names: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([name]) => !names.includes(name)));
}

function mapValues<From>(
  map: Readonly<Record<string, From>>,
  to: (item: From, key: string) => unknown,
): Fields {
  return Object.fromEntries(Object.entries(map).map(([key, it]) => [key, to(it, key)]));
}

/** The host names of a node on one of its networks. */
export function aliasesOn(network: string, { aliases, config }: ContainerNode): readonly string[] {
  return [...new Set([...aliases, ...(config.networks[network]?.aliases ?? [])])];
}

/** A node's `networks`, with all its names. */
export function attachmentsOf(node: ContainerNode): Fields {
  return mapValues(node.config.networks, (network, name) => ({
    aliases: aliasesOn(name, node),
    ipv4_address: network?.ipv4_address,
  }));
}

export function isolate(isolation: Isolation): IsolatedCopy {
  const { project, copies, devices = [] } = isolation;
  const { nodes, config } = project.deployment;
  const used = [...new Set(nodes.flatMap(({ networks }) => networks))];
  const idle = Object.entries(config.services).filter(
    ([name, { build }]) => build !== undefined && !nodes.some(({ service }) => service === name),
  );
  const volumes = [
    ...Object.keys(config.volumes),
    ...copies.flatMap(({ kind, name }) => (kind === "file" ? [] : name)),
  ];
  return {
    services: Object.fromEntries([
      ...nodes.map((node) => [node.name, serviceOf(node, isolation)] as const),
      ...idle.map(([name, it]) => [name, { ...builtOf(it, name, project), scale: 0 }] as const),
    ]),
    networks: Object.fromEntries(used.map((name) => [name, networkOf(name, config, nodes)])),
    volumes: Object.fromEntries([
      ...volumes.map((name) => [name, {}] as const),
      ...devices.map(({ name, device }) => [name, { driver_opts: deviceOptions(device) }] as const),
    ]),
    secrets: mapValues(config.secrets, (entry) => without(entry, ["name"])),
    configs: mapValues(config.configs, (entry) => without(entry, ["name"])),
  };
}

function networkOf(name: string, config: Config, nodes: readonly ContainerNode[]): Fields {
  const { internal = false, driver = "bridge", ipam } = config.networks[name] ?? {};
  const members = nodes.filter(({ networks }) => networks.includes(name));
  // A fixed subnet clashes with the running project, and that of a macvlan is the user's LAN.
  const isFixed =
    driver === "bridge" && members.some((member) => member.config.networks[name]?.ipv4_address);
  const subnets = ipam?.config?.filter(({ subnet }) => !subnet?.includes(":"));
  return {
    ...IPV4_ONLY,
    internal: internal || !members.some(({ mayGoOutside }) => mayGoOutside),
    ...(isFixed ? { ipam: { ...ipam, config: subnets } } : {}),
  };
}

/** Tags the build for this run. A context such as `service:base` is renamed to its node. */
function builtOf({ build }: ServiceConfig, name: string, project: Isolation["project"]): Fields {
  const { nodes, config } = project.deployment;
  const contexts = mapValues(build?.additional_contexts ?? {}, (context) => {
    const node = nodes.find(({ service }) => context === `service:${service}`);
    return node === undefined ? context : `service:${node.name}`;
  });
  const names = [...nodes.map((node) => node.name), ...Object.keys(config.services)];
  return {
    build: { ...without(build ?? {}, ["tags", "cache_to", "pull"]), additional_contexts: contexts },
    image: `localhost/${project.name}-${names.indexOf(name)}`,
  };
}

/** The fields that mount something. A copied secret or config becomes a mount of its copy. */
function mountsOf(node: ContainerNode, { project, copies, devices = [] }: Isolation): Fields {
  const { config } = node;
  const mountOf = (mount: ServiceConfig["volumes"][number]): Fields => {
    const copy = copies.find(({ source }) => mount.type === "bind" && source === mount.source);
    if (copy === undefined) return mount;
    // The engine refuses a private mount from its own data folder, where a copy may be.
    const bind = without({ ...(mount["bind"] as Fields | undefined) }, ["propagation"]);
    if (copy.kind === "file") return { ...mount, source: copy.name, bind };
    const { target, read_only: isReadOnly = false } = mount;
    const volume = { nocopy: true };
    return { type: "volume", source: copy.name, target, read_only: isReadOnly, volume };
  };
  const added = devices.flatMap(({ name, replaces }) =>
    replaces?.node === node.name ? { type: "volume", source: name, target: replaces.target } : [],
  );
  const kept = config.volumes.filter(
    (mount) => !added.some(({ target }) => target === mount.target),
  );
  const copied = fileGrantsOf(config, project.deployment.config).filter(({ file }) =>
    copies.some(({ source }) => source === file),
  );
  const granted = copied
    .filter(({ target }) => !kept.some((mount) => mount.target === target))
    .map(({ file, target }) => ({ type: "bind", source: file, target, read_only: true }));
  const isUncopied = (grant: object): boolean => !copied.some(({ entry }) => entry === grant);
  return {
    volumes: [...[...kept, ...granted].map(mountOf), ...added],
    secrets: config.secrets?.filter(isUncopied),
    configs: config.configs?.filter(isUncopied),
  };
}

function serviceOf(node: ContainerNode, isolation: Isolation): Fields {
  const { project } = isolation;
  const { deployment } = project;
  const { config } = node;
  const owner = networkOwner(deployment, node);
  const built = builderOf(node.service, deployment.config);
  const builder = built === undefined ? undefined : deployment.config.services[built];
  const needed = deployment.nodes.filter(({ service }) => service in config.depends_on);
  const shared = owner.networks.length === 0 ? "none" : `service:${owner.name}`;
  return {
    ...without(config, DROPPED),
    ...(builder === undefined ? {} : builtOf(builder, node.name, project)),
    // Pulling a newer image would move the user's tag.
    pull_policy: builder === undefined ? "missing" : "build",
    container_name: project.containerOf(node.name),
    ...(node.networks.length > 0 ? { networks: attachmentsOf(node) } : { network_mode: shared }),
    depends_on: Object.fromEntries(
      needed.map((node) => [node.name, config.depends_on[node.service]]),
    ),
    deploy: without(config.deploy ?? {}, ["replicas", "mode", "labels"]),
    ...mountsOf(node, isolation),
    logging: LOGGING,
  };
}
