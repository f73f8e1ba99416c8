/** Says how to use the containers that `--keep-cluster` has left up. */
import { serviceOf } from "../../../harness/bed/compose/layout.ts";
import { CONTROLLER } from "../../../harness/bed/compose/run-file.ts";
import type { StackNode } from "../../../harness/docker/file/deployment.ts";
import { chooseMembers, levelOf } from "../../../harness/guests/compose/read/members.ts";
import { clientCommandOf } from "../../../harness/guests/guest.ts";
import { guestOf } from "../../../harness/guests/registry.ts";
import type { ClusterSpec, Rig } from "../../../harness/rig/rig.ts";
import { containerOfService } from "./cluster-containers.ts";
import type { Deployed } from "./deploy.ts";
import { isInVm, servingHostOf } from "./services.ts";
import { clientOf } from "./store-clients.ts";

/** The Compose service in which `in-member` works. Undefined if no host serves the guest. */
export function entranceOf(rig: Rig): string | undefined {
  const host = servingHostOf(rig);
  if (host === undefined) return undefined;
  return isInVm(rig) ? CONTROLLER : serviceOf(host);
}

/** @param enter the words before a service's program */
function linesOn(node: StackNode, enter: string, isPiped = false): readonly string[] {
  const client = clientOf(node);
  if (client === undefined) return [];
  const query = isPiped ? [`  echo '${client.sample}' | \\`] : [];
  return [`Open ${node.name}:`, ...query, `  ${enter} \\`, `    sh -c '${client.script}'`];
}

async function linesOnMembers(
  { project }: Deployed,
  nodes: readonly StackNode[],
  entrance: string | undefined,
): Promise<readonly string[]> {
  if (entrance === undefined) return ["No host serves the guest, so its members cannot be opened."];
  const isPiped = entrance === CONTROLLER;
  const container = await containerOfService(project, entrance);
  const enter = `docker exec ${isPiped ? "-i" : "-it"} ${container} in-member`;
  return [
    ...nodes.flatMap((node) => linesOn(node, `${enter} ${node.service}`, isPiped)),
    "Run a command in a member:",
    `  ${enter} <member> <command>`,
  ];
}

async function linesOnGuest(
  deployed: Deployed,
  spec: ClusterSpec,
  entrance: string | undefined,
): Promise<readonly string[]> {
  const { project, file, clientPort, application } = deployed;
  const guest = guestOf(spec);
  if (guest.source === undefined) {
    const published = await project.compose(file, "port", serviceOf("s1"), String(clientPort));
    const [address = "", port] = published.split(":");
    return [
      "Connect:",
      `  ${clientCommandOf(guest, { address, port: Number(port) }) ?? published}`,
    ];
  }
  const { members } = chooseMembers(guest.source, spec.options, levelOf(spec));
  const nodes = members.map(({ node }) => node);
  const isOutside = ({ service }: StackNode): boolean =>
    !members.some(({ name }) => name === service);
  const outside = application?.project.deployment.nodes.filter(isOutside) ?? [];
  return [
    ...outside.flatMap((node) =>
      linesOn(node, `docker exec -it ${project.containerOf(node.name)}`),
    ),
    ...(await linesOnMembers(deployed, nodes, entrance)),
  ];
}

/** @param entrance the result of `entranceOf` */
export async function guideTo(
  deployed: Deployed,
  spec: ClusterSpec,
  entrance: string | undefined,
): Promise<readonly string[]> {
  return [
    `The cluster stays up as the Compose project ${deployed.project.name}.`,
    ...(await linesOnGuest(deployed, spec, entrance)),
    "Remove its containers and their data with Ctrl-C, or from another terminal:",
    `  kill -INT ${process.pid}`,
  ];
}
