/**
 * The names, paths and addresses that docker-compose.yml and the Dockerfile define, for the test
 * bed `compose`. It maps the harness's process names (`a`, `q1`, `s1`) to Compose services.
 */
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { HarnessError } from "../../support/errors.ts";
import {
  type AddressPlan,
  type LoopPlan,
  type Members,
  planAddresses,
} from "../local/address-plan.ts";

/** A volume that all our containers mount: secret, process files and agent sockets. */
export const STATE = "/state";
/** The patterns of the secrets in a user's project, which each `docker compose up` writes. */
export const PROJECT_SECRETS = `${STATE}/project-secrets`;
/** Exists while a container is healthy. */
export const HEALTH_FILE = "/tmp/healthy";
export const PROXY_API: Endpoint = { address: "toxiproxy", port: 8474 };

const FIRST_PROXY_PORT = 7_100;
/** A container has one address, so the second replication link needs a port of its own. */
const SECOND_ALINK_PORT = 7_012;
const FIRST_NODE_PORT = 7_001;
/** A switch has one port for each link's loop, and Toxiproxy has one for each switch and link. */
const LOOP_PORTS = { first: 7_300, last: 7_319 } as const;
const SERVICES: Readonly<Record<string, string>> = {
  a: "host-a",
  b: "host-b",
  dr: "host-dr",
  c: "host-c",
  d: "host-d",
  q1: "quorum",
  q2: "quorum-2",
  s1: "switch-a",
  s2: "switch-b",
};

const NETWORKS: Readonly<Record<string, string>> = {
  a: "site-a",
  c: "site-a",
  b: "site-b",
  d: "site-b",
  s1: "clients",
  s2: "clients",
};

export const networkOf = (process: string): string => NETWORKS[process] ?? "site-q";
export const serviceOf = (process: string): string => SERVICES[process] ?? process;
export const agentSocketOf = (process: string): string => `${STATE}/${process}.sock`;
export const volumeOf = (process: string): string => `/data/${process}`;

/** Hosts or switches listen on it, so a guest that shares their addresses cannot. */
export function isClusterPort(port: number): boolean {
  const isOfNode = port >= FIRST_NODE_PORT && port <= SECOND_ALINK_PORT;
  return isOfNode || (port >= LOOP_PORTS.first && port <= LOOP_PORTS.last);
}

/** @throws HarnessError BAD_SCENARIO for more hosts than docker-compose.yml has */
export function requireContainers(hosts: readonly string[]): void {
  if (hosts.every((host) => host in SERVICES)) return;
  throw new HarnessError("BAD_SCENARIO", `bed compose has at most 4 hosts, not ${hosts.length}`, {
    hint: "Use fewer hosts, or bed local or sim.",
  });
}

/** The same links as for local processes, with service names in place of loopback addresses. */
export function planServices(members: Members): AddressPlan {
  const plan = planAddresses(0, members);
  const renamed = (endpoints: ReadonlyMap<string, Endpoint>): ReadonlyMap<string, Endpoint> =>
    new Map(
      [...endpoints].map(([key, { port }]) => {
        const [process = "", vm] = key.split("/");
        // A switch has one address, so its VMs take consecutive ports.
        const offset = vm === undefined ? 0 : members.vms.indexOf(vm);
        const first = vm === undefined ? port : (members.servicePort ?? port);
        return [key, { address: serviceOf(process), port: first + offset }];
      }),
    );
  return {
    ...plan,
    proxyApi: PROXY_API,
    control: renamed(plan.control),
    clients: renamed(plan.clients),
    links: plan.links.map((link, index) => ({
      ...link,
      listen: { address: PROXY_API.address, port: FIRST_PROXY_PORT + index },
      upstream: {
        address: serviceOf(link.listener),
        port: link.channel === "alink1" ? SECOND_ALINK_PORT : link.upstream.port,
      },
      from: null,
      ...(link.loops && { loops: link.loops.map(({ owner }) => loopOf(owner, index, members)) }),
    })),
  };
}

function loopOf(owner: string, link: number, { switches }: Members): LoopPlan {
  const nth = link * switches.length + switches.indexOf(owner);
  return {
    owner,
    listen: { address: PROXY_API.address, port: LOOP_PORTS.first + nth },
    upstream: { address: serviceOf(owner), port: LOOP_PORTS.first + link },
  };
}
