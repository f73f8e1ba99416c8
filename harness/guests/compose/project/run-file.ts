/**
 * The compose file of one run with a compose guest. It owns none of the user's volumes, so the
 * run's removal cannot reach one. It holds secrets.
 */
import { servicesOfRun } from "../../../bed/compose/run-file.ts";
import type { ServiceConfig } from "../../../docker/file/deployment.ts";
import type { Stack } from "../../../docker/file/stack.ts";
import type { Fields, IsolatedCopy } from "../../../docker/isolation.ts";
import type { SiteName } from "../../../rig/rig.ts";
import { manifestOf } from "../plan/launch.ts";
import { inputsOf } from "../plan/mounts.ts";
import type { PortPlan } from "../plan/ports.ts";
import { volumesOf } from "../plan/volumes.ts";
import { composeText, literal } from "../read/compose-yaml.ts";
import type { ComposeGuest } from "../read/members.ts";
import { nodesBefore } from "./application.ts";
import { clusterOf } from "./cluster-file.ts";
import { handOversOf, ROOTS_VOLUME } from "./hand-over.ts";
import { frontNetworksOf, type HostPlace, placeAmong } from "./host-service.ts";

type Services = Readonly<Record<string, object>>;

function clusterOfRun(
  guest: ComposeGuest,
  ports: PortPlan,
  place: Omit<HostPlace, "manifest">,
): { readonly services: Services; readonly networks: object; readonly volumes: object } {
  const outline = { ...ports.outline, volumes: volumesOf(guest), takesCommands: true } as const;
  const manifest = { ...manifestOf(guest, ports), takesCommands: true } as const;
  const cluster = clusterOf(guest, outline, { ...place, manifest });
  const handOvers = handOversOf(guest, ({ settings, image }) => {
    const { command, environment, platform, working_dir: folder } = settings;
    return literal({ image: image.tag, command, environment, platform, working_dir: folder });
  });
  return {
    services: { ...servicesOfRun(cluster.services), ...handOvers },
    networks: cluster.networks,
    // It outlasts the run, so that each image is copied once.
    volumes: { ...cluster.volumes, [ROOTS_VOLUME]: { external: true, name: ROOTS_VOLUME } },
  };
}

/** The members alone, without the user's other services. */
export function guestRunFile(guest: ComposeGuest, ports: PortPlan): string {
  const { config, members } = guest;
  const { inputs } = placeAmong(
    members.map((member) => inputsOf(member, guest)),
    guest,
  );
  const cluster = clusterOfRun(guest, ports, { networks: ["default"], dependsOn: {}, inputs });
  const granted = (kind: "secrets" | "configs"): object =>
    Object.fromEntries((inputs[kind] ?? []).map(({ source }) => [source, config[kind][source]]));
  const readOnly = inputs.volumes.flatMap(({ type, source }) =>
    type === "volume" && source !== undefined
      ? [[source, { external: true, name: config.volumes[source]?.["name"] }] as const]
      : [],
  );
  const mayGoOutside = members.length === 1 || members.some(({ node }) => node.mayGoOutside);
  return composeText({
    ...cluster,
    // The application of a stack could send mail, or call a real service.
    networks: { ...cluster.networks, default: { internal: !mayGoOutside } },
    volumes: { ...cluster.volumes, ...Object.fromEntries(readOnly) },
    secrets: literal(granted("secrets")),
    configs: literal(granted("configs")),
  });
}

export interface IsolatedApplication {
  readonly stack: Stack;
  readonly copy: IsolatedCopy;
  readonly site: SiteName;
}

/**
 * The cluster inside the isolated copy of the whole stack. The switch of the clients' site takes the
 * members' names, and the controller joins every network to send the requests.
 */
export function applicationRunFile(
  guest: ComposeGuest,
  ports: PortPlan,
  application: IsolatedApplication,
): string {
  const copy = literal(application.copy);
  const members = guest.members.map(({ name }) => name);
  const copied = members.map((name) => application.copy.services[name] as Partial<ServiceConfig>);
  const { services, networks, volumes } = clusterOfRun(guest, ports, placeAmong(copied, guest));
  const front = `switch-${application.site}`;
  const onEveryNetwork = (name: string): object => {
    const base = services[name] as { readonly networks: readonly string[] };
    return { ...base, networks: [...base.networks, ...Object.keys(copy.networks)] };
  };
  return composeText({
    ...copy,
    services: {
      ...otherServices(members, { ...application, copy }),
      ...services,
      [front]: { ...services[front], networks: frontNetworksOf(guest, ports) },
      // The controller shares its networks.
      toxiproxy: onEveryNetwork("toxiproxy"),
    },
    networks: { ...copy.networks, ...networks },
    volumes: { ...copy.volumes, ...volumes },
  });
}

/** A service that starts late keeps no dependency on an early one: Compose would repeat its job. */
function otherServices(members: readonly string[], { stack, copy }: IsolatedApplication): Services {
  const early = nodesBefore(stack, members).map((node) => node.name);
  const withoutEarly = (service: Fields): Fields => {
    const needed = Object.entries(service["depends_on"] ?? {});
    const late = needed.filter(([other]) => !members.includes(other) && !early.includes(other));
    return { ...service, depends_on: Object.fromEntries(late) };
  };
  const others = Object.entries(copy.services).filter(([other]) => !members.includes(other));
  return Object.fromEntries(
    others.map(([other, service]) => [
      other,
      early.includes(other) ? service : withoutEarly(service),
    ]),
  );
}
