/** Works out the TCP ports of one member, and which of them its clients use. */
import { isClusterPort } from "../../../bed/compose/layout.ts";
import { isTask, protocolOf } from "../../../docker/file/kinds.ts";
import { PROTOCOLS } from "../../../servers/protocols/registry.ts";
import type { PortSetting } from "../manifest/manifest.ts";
import type { Member } from "../read/members.ts";
import { configuredPortOf, serverOf } from "../servers/settings.ts";

/**
 * The URL of a known protocol's port, or else of the only port that the compose file or the image
 * declares. Images declare ports that never open, so it is empty if there are several.
 */
export function clientOf(member: Member): string {
  const setting = portSettingOf(member);
  if (setting !== undefined) return `${setting.protocol}://vm:${setting.port}`;
  const own = ownPortsOf(member);
  const candidates = own.length > 0 ? own : portsOf(member);
  return candidates.length === 1 ? `tcp://vm:${candidates[0]}` : "";
}

/** Undefined unless its port or image is that of a server with a built-in protocol. */
export function portSettingOf(member: Member): PortSetting | undefined {
  const [only, ...others] = [...PROTOCOLS.values()].filter(
    (server) => server.monitor === undefined && portsOf(member).includes(server.port),
  );
  const guessed = PROTOCOLS.get(protocolOf(member.node) ?? "");
  const protocol = only !== undefined && others.length === 0 ? only : guessed;
  if (protocol === undefined) return undefined;
  const port = configuredPortOf(protocol.name, member.invocation) ?? protocol.port;
  return { protocol: protocol.name, port, usual: protocol.port };
}

/** As `portSettingOf`, if it also starts that server. A job or a backup may use the same image. */
export function serverPortOf(member: Member): number | undefined {
  const { settings, invocation, node } = member;
  const isDefault = settings.command == null && settings.entrypoint == null;
  const isSentinel = invocation.command.includes("--sentinel");
  if (isTask(node) || isSentinel || !(isDefault || serverOf(invocation))) return undefined;
  return portSettingOf(member)?.port;
}

/** The ports that the compose file gives it. */
export function ownPortsOf({ settings }: Member): readonly number[] {
  const published = settings.ports.map(({ target }) => target);
  return [...new Set([...published, ...settings.expose.flatMap(tcpPortsIn)])];
}

/** A compose file cannot remove an `EXPOSE`, so a clash with the cluster's ports is no error. */
export function leftOutPortsOf(member: Member): readonly number[] {
  const own = ownPortsOf(member);
  return imagePortsOf(member).filter((port) => isClusterPort(port) && !own.includes(port));
}

export function portsOf(member: Member): readonly number[] {
  const ofImage = imagePortsOf(member).filter((port) => !isClusterPort(port));
  return [...new Set([...ownPortsOf(member), ...ofImage])];
}

function imagePortsOf({ image }: Member): readonly number[] {
  return image.config.ExposedPorts.flatMap(tcpPortsIn).sort((left, right) => left - right);
}

/** @param exposed such as `80`, `53/udp` or `8000-8002/tcp` */
function tcpPortsIn(exposed: string | number): readonly number[] {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?(?:\/tcp)?$/.exec(String(exposed)) ?? [];
  if (first === undefined) return [];
  return Array.from(
    { length: Number(last) - Number(first) + 1 },
    (_, index) => Number(first) + index,
  );
}
