/** Works out how Docker would start each member, from its settings and those of its image. */
import type { ServiceConfig } from "../../../docker/file/deployment.ts";
import { isTask, mayBeTask, WORKER } from "../../../docker/file/kinds.ts";
import { readDuration } from "../../../support/input/duration.ts";
import {
  checkCommandOf,
  type HealthCheck,
  type Launch,
  type Limit,
  type Manifest,
} from "../manifest/manifest.ts";
import { defaultCommandOf, listOf, mapOf, namesOf } from "../read/fields.ts";
import type { ComposeGuest, Member } from "../read/members.ts";
import type { Problem } from "../read/refusals.ts";
import { portSettingOf, serverPortOf } from "./member-ports.ts";
import { mountsOf, problemsOfMounts, volumeTypeOf } from "./mounts.ts";
import type { PortPlan } from "./ports.ts";

/** Docker's defaults without MKNOD, with which a member could open its host's loop devices. */
const CAPABILITIES =
  `CHOWN DAC_OVERRIDE FOWNER FSETID KILL SETGID SETUID SETPCAP NET_BIND_SERVICE NET_RAW SYS_CHROOT
  AUDIT_WRITE SETFCAP`.split(/\s+/);
export const NO_NEW_PRIVILEGES = /^no-new-privileges([:=]true)?$/;
const CONDITIONS: Launch["needs"] = {
  service_healthy: "healthy",
  service_completed_successfully: "completed",
};
/** A member has no cgroup of its own, and Docker does not know it. */
const UNUSED_FIELDS =
  `logging mem_limit memswap_limit mem_reservation cpus cpu_quota cpu_shares cpuset pids_limit
  blkio_config oom_score_adj domainname mac_address external_links tty`.split(/\s+/);

export function manifestOf(guest: ComposeGuest, ports: PortPlan): Manifest {
  const members = guest.members.map((member) => ({
    ...processOf(member),
    ...lifeOf(member, guest, ports),
    name: member.name,
    rootOf: rootOwnerOf(member, guest).name,
    names: namesByNetwork(member, guest),
    mounts: mountsOf(member, guest),
  }));
  return {
    members,
    client: ports.client.member.name,
    forwards: ports.forwards,
    ...(guest.boot === "docker" && { boot: guest.boot }),
  };
}

export function problemsOfMembers(guest: ComposeGuest): readonly Problem[] {
  const unchecked = guest.members.filter((member) => healthCheckOf(member) === undefined);
  return guest.members.flatMap((member) => [
    ...problemsOfMounts(member, guest),
    ...unchecked
      .filter(({ name }) => member.settings.depends_on[name]?.condition === "service_healthy")
      .map(({ name }) => ({
        text: `${member.name} waits for the health of ${name}, which has no check. Add one`,
      })),
  ]);
}

/** One sentence for each member that has settings without an effect. */
export function notesOnUnusedSettings({ members, config }: ComposeGuest): readonly string[] {
  return members.flatMap(({ name, settings, node }) => {
    const unused = UNUSED_FIELDS.filter((field) => settings[field] !== undefined);
    if (Object.keys(mapOf(settings.deploy?.["resources"])).length > 0)
      unused.push("deploy.resources");
    if (Object.keys(settings.labels).some((label) => !label.startsWith("faultline.")))
      unused.push("labels");
    for (const { source = "" } of settings.volumes)
      if (![undefined, "tmpfs"].includes(volumeTypeOf(source, config)))
        unused.push(`the driver_opts of ${source}`);
    for (const port of node.config.ports)
      if (!settings.ports.includes(port))
        unused.push(`port ${port.target}/${port.protocol} (only TCP is forwarded)`);
    return unused.length === 0
      ? []
      : `These settings of ${name} will not apply: ${[...new Set(unused)].join(", ")}.`;
  });
}

/** One tag may hold the images of several platforms. */
export function imageKeyOf({ image, settings }: Member): string {
  return [image.tag, ...listOf(settings.platform)].join(" ");
}

export function rootOwnerOf(member: Member, { members }: ComposeGuest): Member {
  return members.find((other) => imageKeyOf(other) === imageKeyOf(member)) ?? member;
}

type Life = Pick<
  Launch,
  | "needs"
  | "optionalNeeds"
  | "isAwaited"
  | "health"
  | "job"
  | "restart"
  | "stopSignal"
  | "stopGraceMs"
  | "awaitedPorts"
  | "setUpPorts"
  | "portSetting"
>;

function processOf({
  name,
  settings,
  image: { config: image },
}: Member): Omit<Launch, keyof Life | "name" | "rootOf" | "names" | "mounts"> {
  const limits = Object.entries(settings.ulimits ?? {}).map(([kind, limit]): [string, Limit] => [
    kind,
    typeof limit === "object" ? limit : { soft: Number(limit), hard: Number(limit) },
  ]);
  return {
    entrypoint: listOf(settings.entrypoint ?? image.Entrypoint).filter(
      (word, index) => word !== "" || index > 0,
    ),
    command: defaultCommandOf(settings, image),
    imageCommand: image.Cmd,
    user: listOf(settings["user"])[0] ?? image.User,
    addedGroups: listOf(settings["group_add"]),
    hostname: settings.hostname ?? name,
    extraHosts: listOf(settings["extra_hosts"]).map((entry) =>
      entry.replace(/^(.*?)[=:]\[?(.*?)\]?$/, "$2 $1"),
    ),
    capabilities: capabilitiesOf(settings),
    hasNoNewPrivileges: listOf(settings.security_opt).some((it) => NO_NEW_PRIVILEGES.test(it)),
    hasInit: settings["init"] === true,
    isReadOnly: settings["read_only"] === true,
    keepsInputOpen: settings["stdin_open"] === true || settings["tty"] === true,
    sharedMemoryBytes: Number(settings["shm_size"] ?? 64 * 2 ** 20),
    limits: Object.fromEntries(limits),
    sysctls: Object.fromEntries(
      Object.entries(settings.sysctls).map(([key, value]) => [key, String(value)]),
    ),
  };
}

function lifeOf(
  member: Member,
  { members, config }: ComposeGuest,
  { client, entrances }: PortPlan,
): Life {
  const { settings, image } = member;
  const needs = Object.entries(settings.depends_on)
    .filter(([needed]) => members.some(({ name }) => name === needed))
    .map(([needed, { condition = "" }]) => [needed, CONDITIONS[condition] ?? "started"] as const);
  const optionalNeeds = needs
    .map(([needed]) => needed)
    .filter((needed) => settings.depends_on[needed]?.["required"] === false);
  const waits = Object.values(config.services)
    .map((service) => service.depends_on[member.name])
    .filter((wait) => (wait?.condition ?? "") in CONDITIONS);
  const isAwaited = waits.some((wait) => wait?.["required"] !== false);
  const [stopSignal = image.config.StopSignal || "TERM"] = listOf(settings["stop_signal"]);
  const health = healthCheckOf(member);
  const portSetting = portSettingOf(member);
  const awaitedPorts = entrances.filter((it) => it.member === member).map(({ port }) => port);
  const ofServer = health === undefined ? serverPortOf(member) : undefined;
  const setUpPorts = [
    ...awaitedPorts,
    (member === client.member ? client.port : ofServer) ?? [],
  ].flat();
  return {
    needs: Object.fromEntries(needs),
    ...(optionalNeeds.length > 0 && { optionalNeeds }),
    isAwaited,
    ...(health && { health }),
    job: setUpPorts.length > 0 ? "no" : jobKindOf(member, waits.length > 0 && !isAwaited),
    restart: restartPolicyOf(settings),
    stopSignal: stopSignal.replace(/^SIG/i, ""),
    stopGraceMs: millisecondsOf(settings["stop_grace_period"]) ?? 10_000,
    awaitedPorts,
    setUpPorts,
    ...(portSetting && { portSetting }),
  };
}

/**
 * A set-up service may have a health check, and exit once its dependants have started. It may also
 * stay, so no boot waits for its exit.
 *
 * @param isOptional its dependants start even if it fails
 */
function jobKindOf({ node }: Member, isOptional: boolean): Launch["job"] {
  if (node.isJob) return isOptional ? "likely" : "yes";
  const unchecked = { ...node, config: { ...node.config, healthcheck: undefined } };
  if (!mayBeTask(unchecked)) return "no";
  if (isTask(unchecked)) return mayBeTask(node) ? "yes" : "likely";
  return WORKER.test(node.service) ? "no" : "maybe";
}

function restartPolicyOf({ restart = "no", deploy }: ServiceConfig): string {
  if (deploy?.["restart_policy"] === undefined) return restart;
  const { condition, max_attempts: attempts } = mapOf(deploy["restart_policy"]);
  if (condition === "on-failure") return [condition, ...listOf(attempts)].join(":");
  return condition === "none" ? "no" : "always";
}

function millisecondsOf(setting: unknown): number | null {
  return typeof setting === "string" ? readDuration(setting) : null;
}

/** Each field of the service replaces that of the image. It may hold a secret. */
export function healthCheckOf({ settings, image }: Member): HealthCheck | undefined {
  const own = settings.healthcheck ?? {};
  const ofImage = image.config.Healthcheck;
  const command = checkCommandOf(own.test ?? ofImage?.Test ?? []);
  if (own.disable === true || command.length === 0) return undefined;
  const timeOf = (field: string, nanoseconds = 0): number =>
    millisecondsOf(own[field]) || nanoseconds / 1e6;
  return {
    command,
    intervalMs: timeOf("interval", ofImage?.Interval) || 30_000,
    timeoutMs: timeOf("timeout", ofImage?.Timeout) || 30_000,
    startPeriodMs: timeOf("start_period", ofImage?.StartPeriod),
    startIntervalMs: timeOf("start_interval", ofImage?.StartInterval) || 5_000,
    retries: Number(own["retries"] ?? ofImage?.Retries) || 3,
  };
}

function capabilitiesOf(settings: ServiceConfig): readonly string[] {
  const namesIn = (setting: unknown): readonly string[] =>
    listOf(setting).map((word) => word.toUpperCase().replace(/^CAP_/, ""));
  const dropped = namesIn(settings["cap_drop"]);
  const kept = CAPABILITIES.filter((name) => !dropped.includes(name) && !dropped.includes("ALL"));
  const added = namesIn(settings.cap_add).flatMap((name) => (name === "ALL" ? CAPABILITIES : name));
  return [...new Set([...kept, ...added])].map((name) => `CAP_${name}`);
}

function namesByNetwork(
  { name, settings }: Member,
  { config }: ComposeGuest,
): NonNullable<Launch["names"]> {
  const names = Object.keys(settings.networks).map(
    (network) =>
      [network, [...namesOf(name, config, network), `${config.name}-${name}-1`]] as const,
  );
  return Object.fromEntries(names);
}
