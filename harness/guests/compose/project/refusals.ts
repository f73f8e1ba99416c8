/** Finds what keeps the cluster from joining the rest of a user's project. */
import type { Config } from "../../../docker/file/deployment.ts";
import { isWithin } from "../../../support/paths.ts";
import { mirroredMountsOf } from "../plan/mounts.ts";
import { listOf, namesOf, withDependencies } from "../read/fields.ts";
import type { ComposeGuest, Member } from "../read/members.ts";
import type { Problem } from "../read/refusals.ts";
import { shippedCluster, VOLUME_PREFIX } from "../read/shipped.ts";

export function problemsOfProject(guest: ComposeGuest): readonly Problem[] {
  const ofBorder = guest.members.flatMap((member) =>
    guest.outside.flatMap((other) => problemsBetween(member, other, guest)),
  );
  const ofProfiles = guest.members.flatMap(({ name, settings }) =>
    guest.inactive
      .filter((other) => Object.hasOwn(settings.depends_on, other))
      .map((other) => ({
        text: `${name} depends on ${other}, whose profile is off. Add that profile to COMPOSE_PROFILES`,
        add: other,
      })),
  );
  return [...problemsOfNames(guest), ...ofBorder, ...ofProfiles];
}

function problemsOfNames(guest: ComposeGuest): readonly Problem[] {
  const { config, members, outside, level } = guest;
  const shipped = shippedCluster(level);
  // faultline.yml is merged with every service of the files.
  const idle = guest.isIsolated ? [] : [...guest.inactive, ...guest.leftOut];
  const services = [...members.map(({ name }) => name), ...outside, ...idle];
  const clashes = [
    ...services
      .flatMap((service) => namesOf(service, config))
      .filter((name) => Object.hasOwn(shipped.services, name) || ONE_OFF.test(name))
      .map((name) => `service ${name}`),
    ...Object.keys(config.networks)
      .filter((name) => Object.hasOwn(shipped.networks, name))
      .map((name) => `network ${name}`),
    ...Object.keys(config.volumes)
      .filter((name) => name.startsWith(VOLUME_PREFIX))
      .map((name) => `volume ${name}`),
  ];
  return clashes.map((what) => ({
    text: `The cluster needs the name of your ${what}. Rename yours`,
  }));
}

const ONE_OFF = /^faultline-(setup$|yml-is-current$|member-)/;

function problemsBetween(member: Member, other: string, guest: ComposeGuest): readonly Problem[] {
  const { name, settings } = member;
  const { config, members } = guest;
  const service = config.services[other];
  if (service === undefined) return [];
  const texts: string[] = [];
  const data = mirroredMountsOf(member, guest).flatMap(({ source }) => source ?? []);
  const inheritsVolumes = listOf(service.volumes_from).some((it) => it.split(":")[0] === name);
  const mountsData = service.volumes.some(({ source = "" }) =>
    data.some((folder) => isWithin(source, folder)),
  );
  if (inheritsVolumes || mountsData)
    texts.push(
      `${other} shares a volume with ${name}, but would not see the mirror, or a socket there. Protect both, or remove that mount and connect by TCP. If ${name} only reads there, add :ro to its own`,
    );
  const needed = withDependencies(config, [other]);
  const earlier = members.find((it) => needed.includes(it.name));
  if (Object.hasOwn(settings.depends_on, other) && earlier !== undefined)
    texts.push(
      `${other} starts after ${earlier.name} and before ${name}, but a guest starts as a whole`,
    );
  const problems: Problem[] = texts.map((text) => ({ text, add: other }));
  if ([service.network_mode, service["pid"], service["ipc"]].includes(`service:${name}`))
    problems.push({
      text: `${other} shares the namespaces of ${name}, which move between hosts. Connect to ${name} by name`,
    });
  return problems;
}

const PORT_VARIABLES = {
  "switch-a": "FAULTLINE_PORT",
  "switch-b": "FAULTLINE_PORT_B",
  controller: "FAULTLINE_CONSOLE_PORT",
} as const;

/** @param merged the user's file with the generated one */
export function problemsOfPublished(
  { config: own, leftOut }: ComposeGuest,
  merged: Config,
): readonly string[] {
  return Object.entries(PORT_VARIABLES).flatMap(([service, variable]) => {
    const port = Number(merged.services[service]?.ports[0]?.published);
    return Object.entries(own.services)
      .filter(([name]) => !leftOut.includes(name))
      .filter(
        ([, { ports }]) => port > 0 && ports.some(({ published }) => Number(published) === port),
      )
      .map(
        ([user]) => `${user} and the cluster both publish port ${port}. Set ${variable} in .env`,
      );
  });
}
