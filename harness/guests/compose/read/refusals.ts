/** Finds the settings with which a service cannot be a member. Each problem ends with its remedy. */
import type { ServiceConfig } from "../../../docker/file/deployment.ts";
import { replicasOf } from "../../../docker/file/left-out.ts";

export interface Problem {
  readonly text: string;
  /** It goes away if this service joins the guest. */
  readonly add?: string;
  /** It goes away if this member leaves the guest. */
  readonly remove?: string;
}

const REFUSED_FIELDS = {
  network_mode: "a switch must own its address. Use networks and ports",
  privileged: "it could reach its host's disk. Use cap_add",
  pid: "it needs its own processes. Remove that",
  ipc: "it needs its own shared memory. Remove that",
  uts: "it needs one host name on both hosts. Remove that",
  volumes_from: "those volumes would not be mirrored. List them under volumes",
  pre_start: "a hook would run outside the guest, without its data. Use an init script",
  post_start: "a hook would run outside the guest. Use an init script",
  pre_stop: "a hook would run outside the guest. Use stop_signal",
  gpus: "the hosts have none. Remove that",
  runtime: "crun runs the members. Remove that",
  use_api_socket: "Docker does not know the members. Remove that",
  provider: "a member needs an image. Use one",
} as const;

/** These say what a member gets anyway. */
const USUAL = ["ipc: private", "ipc: shareable", "runtime: runc", "runtime: crun"];

/** A port beside the same TCP port, as for HTTP/3 or DNS. Its clients fall back to that one. */
export function hasTcpTwin(
  port: ServiceConfig["ports"][number],
  { ports }: ServiceConfig,
): boolean {
  const isTcp = ({ protocol = "tcp" }: typeof port): boolean => protocol === "tcp";
  return !isTcp(port) && ports.some((other) => isTcp(other) && other.target === port.target);
}

export function problemsOfSettings(name: string, service: ServiceConfig): readonly Problem[] {
  const texts = Object.entries(REFUSED_FIELDS)
    .filter(([field]) => Boolean(service[field]))
    .filter(([field]) => !USUAL.includes([field, service[field]].join(": ")))
    .map(([field, why]) => `has ${field}, but ${why}`);
  if (replicasOf(service) !== 1)
    texts.push(`has ${replicasOf(service)} replicas, but a member is one container. Use one`);
  for (const port of service.ports) {
    const { target, protocol = "tcp" } = port;
    if (protocol !== "tcp" && !hasTcpTwin(port, service))
      texts.push(
        `publishes ${target}/${protocol}, but a switch forwards only TCP. Remove that port`,
      );
  }
  if (service.volumes.some(({ source = "" }) => source.endsWith("/docker.sock")))
    texts.push("mounts Docker's socket, but Docker does not know the members. Remove that mount");
  return texts.map((text) => ({ text: `${name} ${text}`, remove: name }));
}
