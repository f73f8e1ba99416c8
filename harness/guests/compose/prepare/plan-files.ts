/** The files of the plan that the scripts read, by their path in its folder. They hold secrets. */
import { quote } from "../../../../node/block/shell.ts";
import { startsAfterReboot } from "../../../docker/restart-policy.ts";
import { bootPlanOf, firstCheckMsOf } from "../manifest/boot-plan.ts";
import { COMMAND_PORT, HOST_GATEWAY, RUN } from "../manifest/layout.ts";
import { type Manifest, peersOf } from "../manifest/manifest.ts";
import { COMMAND_SERVER } from "./command-server.ts";
import type { HostedMember } from "./member.ts";
import { commandTemplateOf, configOf, processOf } from "./oci.ts";
import { storageScriptOf } from "./storage.ts";

/** Private, and just below the ranges that Docker hands out. */
const SUBNET = "172.16.255";
/** A member may exit until another one is ready. With the back-off, these take about 100 s. */
const SET_UP_ATTEMPTS = 11;
/** An image may check itself once an hour. A first boot does not wait so long, unless a service does. */
const FIRST_CHECK_AWAITED_MS = 60_000;

export interface HostedGuest extends Manifest {
  readonly members: readonly HostedMember[];
  /** The host's /etc/hosts and /etc/resolv.conf. */
  readonly hosts: string;
  readonly resolver: string;
}

type Variables = Readonly<Record<string, string | number>>;

export function planFilesOf(guest: HostedGuest): ReadonlyMap<string, string> {
  const { members, client } = guest;
  const settings = {
    members: members.map(({ name }) => name).join(" "),
    client,
    gateway: `${SUBNET}.1`,
    set_up_attempts: members.length === 1 ? 1 : SET_UP_ATTEMPTS,
    order: guest.boot ?? "compose",
    command_port: guest.takesCommands ? COMMAND_PORT : "",
    facts: JSON.stringify(bootPlanOf(guest)),
  };
  const files = new Map([
    ["settings", scriptOf(settings)],
    ["storage", storageScriptOf(members)],
    ["forwarding", forwardingOf(guest)],
    ["roots", members.map(({ root }) => `${root}\n`).join("")],
  ]);
  if (guest.takesCommands) files.set("commands.pl", COMMAND_SERVER);
  for (const member of members) {
    const own = `members/${member.name}`;
    const peers = Object.entries(peersOf(member, guest)).map(
      ([peer, names]) => `${addressOf(peer, guest)} ${names.join(" ")}\n`,
    );
    files.set(`${own}/settings`, scriptOf(settingsOf(member, guest)));
    files.set(`${own}/config.json`, JSON.stringify(configOf(member)));
    files.set(`${own}/hostname`, `${member.hostname}\n`);
    files.set(`${own}/hosts`, hostsOf(member, guest) + peers.join(""));
    files.set(`${own}/resolv.conf`, guest.resolver);
    if (guest.takesCommands) {
      files.set(`${own}/command`, commandTemplateOf(member));
      files.set(`${own}/folder`, member.folder);
    }
    if (member.health !== undefined)
      files.set(`${own}/check.json`, JSON.stringify(processOf(member, member.checkCommand)));
  }
  return files;
}

function hostsOf({ extraHosts }: HostedMember, { hosts }: HostedGuest): string {
  const [gateway = ""] = new RegExp(`^[\\d.]+(?=\\s${HOST_GATEWAY}$)`, "m").exec(hosts) ?? [];
  const lines = extraHosts.map((line) => `${line.replace(`${HOST_GATEWAY} `, `${gateway} `)}\n`);
  return hosts + lines.join("");
}

function addressOf(member: string, { members }: Manifest): string {
  return `${SUBNET}.${2 + members.findIndex(({ name }) => name === member)}`;
}

function scriptOf(variables: Variables): string {
  return Object.entries(variables)
    .map(([name, value]) => `${name}=${quote(String(value))}\n`)
    .join("");
}

/** The members with ports that a set-up waits for, and the servers that they depend on. */
function servingOf({ members, forwards }: Manifest): ReadonlySet<string> {
  const hasPort = (name: string): boolean => forwards.some(({ member }) => member === name);
  const serving = new Set<string>();
  for (const { name, needs, setUpPorts } of members.toReversed()) {
    if (setUpPorts.length === 0 && !serving.has(name)) continue;
    for (const member of [name, ...Object.keys(needs).filter(hasPort)]) serving.add(member);
  }
  return serving;
}

function settingsOf(member: HostedMember, guest: HostedGuest): Variables {
  const { name, health, identity } = member;
  const awaited = guest.members.map(({ needs }) => needs[name]);
  const needsOf = (isOptional: boolean): string =>
    Object.entries(member.needs)
      .filter(([needed]) => (member.optionalNeeds ?? []).includes(needed) === isOptional)
      .map((need) => need.join("/"))
      .join(" ");
  const isCheckedSoon = firstCheckMsOf(member) <= FIRST_CHECK_AWAITED_MS;
  // The scripts count in hundredths of a second, as /proc/uptime does.
  const ticksOf = (milliseconds = 0): number => Math.ceil(milliseconds / 10);
  return {
    address: addressOf(name, guest),
    instance: member.instance,
    folder: member.folder,
    user: `${identity.uid}:${identity.gid}`,
    prefix: guest.members.length === 1 ? "" : `${name} | `,
    input: member.keepsInputOpen ? `${RUN}/members/${name}/input` : "/dev/null",
    needs: needsOf(false),
    optional_needs: needsOf(true),
    is_awaited: member.isAwaited ? "yes" : "no",
    is_serving: servingOf(guest).has(name) ? "yes" : "no",
    is_health_awaited: awaited.includes("healthy") ? "yes" : "no",
    is_first_check_awaited: member.isAwaited || isCheckedSoon ? "yes" : "no",
    ports: member.awaitedPorts.join(" "),
    set_up_ports: member.setUpPorts.join(" "),
    job: member.job,
    restart: member.restart,
    starts_after_reboot: startsAfterReboot(member.restart) ? "yes" : "no",
    stop_signal: member.stopSignal,
    stop_grace: ticksOf(member.stopGraceMs),
    check_interval: ticksOf(health?.intervalMs),
    check_start_interval: ticksOf(health?.startIntervalMs),
    check_start_period: ticksOf(health?.startPeriodMs),
    check_timeout: Math.ceil((health?.timeoutMs ?? 0) / 1_000),
    check_retries: health?.retries ?? 0,
  };
}

/** For iptables-restore. The host's own probe of the guest passes through OUTPUT. */
function forwardingOf(guest: HostedGuest): string {
  const inwards = guest.forwards.map(
    ({ member, port, outer }) =>
      `-A GUEST -p tcp --dport ${outer} -j DNAT --to-destination ${addressOf(member, guest)}:${port}`,
  );
  return [
    "*nat",
    ":GUEST - [0:0]",
    "-A PREROUTING ! -i guest -m addrtype --dst-type LOCAL -j GUEST",
    "-A OUTPUT ! -d 127.0.0.0/8 -m addrtype --dst-type LOCAL -j GUEST",
    `-A POSTROUTING -s ${SUBNET}.0/24 ! -d ${SUBNET}.0/24 -j MASQUERADE`,
    ...inwards,
    "COMMIT\n",
  ].join("\n");
}
