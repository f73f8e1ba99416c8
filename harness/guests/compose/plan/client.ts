/** Chooses the guest's client port. Its reply ends a boot, and built-in workloads and pings use it. */

import { httpPortsOf, isAsLikely } from "../../../docker/file/http-ports.ts";
import { isTask, kindOf } from "../../../docker/file/kinds.ts";
import { type ClientUrl, parseClientUrl } from "../../../servers/protocols/client-url.ts";
import { HarnessError } from "../../../support/errors.ts";
import { namesOf } from "../read/fields.ts";
import type { ComposeGuest, Member } from "../read/members.ts";
import { clientOf, ownPortsOf, portSettingOf, portsOf, serverPortOf } from "./member-ports.ts";

export interface Entrance {
  readonly member: Member;
  readonly port: number;
}

const EXAMPLE = "Example: --option client=postgres://vm:5432, or tcp://vm:27017 for any protocol.";

/**
 * @param given the option `client`, or empty
 * @param called the ports to which requests go
 * @throws HarnessError BAD_SCENARIO
 */
export function chooseClient(
  guest: ComposeGuest,
  given: string,
  called: readonly Entrance[],
): Entrance & { readonly url: string } {
  const url = given || defaultClientOf(guest, called) || webServerOf(guest);
  if (url === "") throw noClient(guest);
  const { host: address = "", port = 0 } = parseClient(url).hosts[0] ?? {};
  const { members, config } = guest;
  const member =
    members.find(({ name }) =>
      namesOf(name, config).some((it) => it.toLowerCase() === address.toLowerCase()),
    ) ??
    members.find((it) => serverPortOf(it) === port || ownPortsOf(it).includes(port)) ??
    members.find((it) => members.length === 1 || portsOf(it).includes(port));
  if (member !== undefined) return { member, port, url };
  throw new HarnessError(
    "BAD_SCENARIO",
    `the option client has port ${port}, which no member declares`,
    {
      hint: `Name the member in place of ${address}: ${members.map(({ name }) => name).join(", ")}.`,
    },
  );
}

/** A database comes first, since its ping proves more than an open port. Empty if nothing shows one. */
export function defaultClientOf({ members }: ComposeGuest, called: readonly Entrance[]): string {
  const ofRequests = called.map(({ member, port }) => `tcp://${member.name}:${port}`);
  if (members.length === 1) return [...members.map(clientOf), ...ofRequests].find(Boolean) ?? "";
  const urlOf = (member: Member): string => clientOf(member).replace("//vm:", `//${member.name}:`);
  const servers = members.filter((member) => serverPortOf(member) !== undefined);
  const databases = servers.filter((member) => portSettingOf(member)?.protocol !== "redis");
  const published = members.filter(({ settings }) => settings.ports.length > 0);
  return (
    [...databases.map(urlOf), ...servers.map(urlOf), ...ofRequests, ...published.map(urlOf)].find(
      Boolean,
    ) ?? ""
  );
}

/** The likeliest HTTP port of an application or a proxy, such as 80 beside 443. Empty without one. */
function webServerOf({ members }: ComposeGuest): string {
  const nodes = members.map(({ node }) => node);
  const urls = nodes
    .filter((node) => ["app", "proxy"].includes(kindOf(node)) && !isTask(node))
    .flatMap((node) => {
      const [best, ...others] = httpPortsOf(node, nodes, []).filter(({ isHttp }) => isHttp);
      if (best === undefined || others.some((other) => isAsLikely(other, best))) return [];
      return `tcp://${members.length === 1 ? "vm" : node.service}:${best.port}`;
    });
  return urls[0] ?? "";
}

/** @throws HarnessError BAD_SCENARIO */
function parseClient(text: string): ClientUrl {
  const url = parseClientUrl(text);
  if ("problem" in url) throw badClient(url.problem);
  return url;
}

export function badClient(problem: string): HarnessError {
  return new HarnessError("BAD_SCENARIO", `the option client ${problem}`, { hint: EXAMPLE });
}

function noClient({ members }: ComposeGuest): HarnessError {
  const name = members.length === 1 ? members[0]?.name : "the guest";
  const ports = [...new Set(members.flatMap(portsOf))];
  const [first] = members.filter((member) => portsOf(member).length > 0);
  const host = members.length === 1 ? "vm" : (first?.name ?? "SERVICE");
  if (first === undefined)
    return new HarnessError(
      "BAD_SCENARIO",
      `the option client is needed: ${name} declares no TCP port`,
      {
        hint: `Add the port that its clients use to \`expose\`, or give it as client=tcp://${host}:PORT in --option.`,
      },
    );
  const question = `${name} declares the ports ${ports.join(", ")}, and no known protocol. Which port do its clients use?`;
  return new HarnessError("BAD_SCENARIO", question, {
    hint: `Name it, as in --option client=tcp://${host}:${portsOf(first)[0]}, or with http:// for a web server.`,
  });
}
