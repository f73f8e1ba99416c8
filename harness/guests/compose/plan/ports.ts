/**
 * Maps the members' ports to the guest's one address. A port keeps its number there if it can.
 * Published ports and Faultline's own requests follow a moved one, but another service cannot.
 */
import { isClusterPort } from "../../../bed/compose/layout.ts";
import type { ServiceConfig } from "../../../docker/file/deployment.ts";
import { kindOf, WORKER } from "../../../docker/file/kinds.ts";
import { listPublished, type ServiceAddress } from "../../../docker/file/published.ts";
import { behindPublished, nodesNamed, nodesOf } from "../../../docker/file/stack.ts";
import type { Outline } from "../manifest/layout.ts";
import type { Forward } from "../manifest/manifest.ts";
import { namesOf } from "../read/fields.ts";
import { type ComposeGuest, type Member, refuseGuest } from "../read/members.ts";
import type { Problem } from "../read/refusals.ts";
import { chooseClient, type Entrance } from "./client.ts";
import { ownPortsOf, portsOf, serverPortOf } from "./member-ports.ts";

const FIRST_SPARE_PORT = 7_400;

export interface PortPlan {
  readonly client: Entrance;
  /** Besides the client's, the ports that must be open before the guest serves. */
  readonly entrances: readonly Entrance[];
  readonly forwards: readonly Forward[];
  /** The members' published ports, as the switch takes them. */
  readonly published: ServiceConfig["ports"];
  readonly outline: Outline;
}

/**
 * @param given the option `client`, or empty
 * @param origins where the requests go
 * @throws HarnessError BAD_SCENARIO
 */
export function planPorts(
  guest: ComposeGuest,
  given: string,
  origins: readonly ServiceAddress[],
): PortPlan {
  const { members, config } = guest;
  const stack = { nodes: nodesOf(config) };
  const called = origins.flatMap((origin) => {
    const { address, port } = behindPublished(stack, origin);
    const [node] = nodesNamed(stack, address);
    return members.filter(({ name }) => name === node?.service).map((member) => ({ member, port }));
  });
  const client = chooseClient(guest, given, called);
  const forwards = forwardsOf(guest, client, called);
  refuseGuest(guest, problemsOfAddress(guest, forwards));
  const outerOf = (member: string, port: number): number =>
    forwards.find((forward) => forward.member === member && forward.port === port)?.outer ?? port;
  const entrances =
    origins.length > 0
      ? called
      : members.filter((it) => it !== client.member).flatMap(likelyEntranceOf);
  return {
    client,
    entrances: entrances.filter(
      ({ member, port }) => member !== client.member || port !== client.port,
    ),
    forwards,
    published: members.flatMap(({ name, settings }) =>
      settings.ports.map((mapping) => ({ ...mapping, target: outerOf(name, mapping.target) })),
    ),
    outline: {
      client: client.url,
      clientMember: client.member.name,
      ports: forwards.map(({ outer }) => outer),
      memberPorts: forwards.map(({ member, port, outer }) => ({
        names: namesOf(member, config),
        port,
        outer,
      })),
      published: listPublished(stack.nodes),
    },
  };
}

/** Without requests, an application's only published port stands for them. */
function likelyEntranceOf(member: Member): readonly Entrance[] {
  const { node, settings } = member;
  const isFront =
    ["app", "proxy"].includes(kindOf(node)) && !WORKER.test(member.name) && !node.isJob;
  if (!isFront || settings.ports.length !== 1) return [];
  return settings.ports.map(({ target }) => ({ member, port: target }));
}

/** The first claim on a number gets it. */
function forwardsOf(
  guest: ComposeGuest,
  client: Entrance,
  called: readonly Entrance[],
): readonly Forward[] {
  const servers = guest.members.filter(({ node }) => !node.isJob);
  const allOf = (member: Member): readonly Entrance[] =>
    [...portsOf(member), serverPortOf(member) ?? []].flat().map((port) => ({ member, port }));
  const claims = [
    client,
    ...servers.filter(({ name }) => callersOf(name, guest).length > 0).flatMap(allOf),
    ...called,
    ...guest.members.flatMap((member) => ownPortsOf(member).map((port) => ({ member, port }))),
    ...servers.flatMap(allOf),
  ];
  const forwards: Forward[] = [];
  let spare = FIRST_SPARE_PORT;
  const isUsed = (port: number): boolean => forwards.some(({ outer }) => outer === port);
  for (const { member, port } of claims) {
    if (forwards.some((it) => it.member === member.name && it.port === port)) continue;
    while (isUsed(spare) || claims.some((claim) => claim.port === spare)) spare += 1;
    forwards.push({
      member: member.name,
      port,
      outer: isUsed(port) || isClusterPort(port) ? spare : port,
    });
  }
  return forwards;
}

/** The services outside the guest that depend on this member, or whose settings name it. */
function callersOf(member: string, { outside, config }: ComposeGuest): readonly string[] {
  const names = namesOf(member, config);
  return outside.filter((other) => {
    const { depends_on: needed = {}, environment = {}, command } = config.services[other] ?? {};
    const text = JSON.stringify([Object.keys(needed), Object.values(environment), command]);
    return text.split(/[^\w.-]+/).some((word) => names.includes(word));
  });
}

function problemsOfAddress(guest: ComposeGuest, forwards: readonly Forward[]): readonly Problem[] {
  const moved = forwards.filter(({ port, outer }) => port !== outer);
  const ofPorts = moved.flatMap(({ member, port }) => {
    const owner = forwards.find(({ outer }) => outer === port)?.member ?? "the cluster";
    return callersOf(member, guest).map((caller) => ({
      text: `${caller} calls ${member} at the guest's one address, where ${owner} uses port ${port}. Give ${member} another`,
      add: caller,
    }));
  });
  // The switch takes the fixed address of a single member.
  const fixed = guest.members.filter(({ settings }) =>
    Object.values(settings.networks).some((network) => network?.ipv4_address !== undefined),
  );
  const ofFixed = (guest.members.length === 1 ? [] : fixed).map(({ name }) => ({
    text: `${name} has ipv4_address, but members get their addresses from the guest. Remove that, and call it by name`,
    remove: name,
  }));
  return [...ofPorts, ...ofFixed];
}
