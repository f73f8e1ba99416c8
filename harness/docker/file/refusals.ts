/**
 * Finds the compose settings that would let a service reach the user's machine or real data, or
 * escape the faults. stack.ts refuses to test a file for which `refusalsOf` returns any.
 */
import { readdirSync, realpathSync, statSync } from "node:fs";
import type { Config, ServiceConfig } from "./deployment.ts";
import { withLodgers } from "./left-out.ts";

const HOST = "gives it access to this machine";
const NAMESPACES = ["pid", "ipc", "uts", "userns_mode", "cgroup"];
const CAPABILITIES =
  /^(CAP_)?(ALL|BPF|(NET|MAC)_ADMIN|SYS_(ADMIN|MODULE|RAWIO|BOOT|TIME)|DAC_READ_SEARCH)$/i;
const SYSTEM_FOLDER = /^\/($|(dev|proc|sys)(\/|$)|(var\/)?run$|var\/lib\/docker(\/|$))/;

/** Fields that are refused whenever they are set. */
const FIELDS: Readonly<Record<string, string>> = {
  privileged: HOST,
  devices: "gives it this machine's devices",
  device_cgroup_rules: "gives it this machine's devices",
  gpus: "gives it this machine's devices",
  use_api_socket: "gives it control of Docker",
  external_links: "connects it to containers outside the test",
  provider: "runs it outside Docker",
  models: "connects it to a model runner outside the test",
};

/** One line for each refusal, which starts with the name of a service, secret or config. */
export function refusalsOf({ services, secrets, configs }: Config): readonly string[] {
  const ofServices = Object.entries(services).flatMap(([name, service]) =>
    [...ofFields(service), ...ofMounts(service)].map((why) => `${name}: ${why}`),
  );
  // These files are mounted read-only, which does not protect a socket.
  const ofFiles = [...Object.entries(secrets), ...Object.entries(configs)].flatMap(
    ([name, { file }]) => {
      const kind = file === undefined ? null : kindOf(file);
      return kind === null ? [] : `${name}: its file ${file} is ${kind}`;
    },
  );
  return [...ofServices, ...ofFiles];
}

/** The services that a run must leave out: those with a refusal, and those that live in one. */
export function refusedServicesOf(config: Config): readonly string[] {
  const refused = Object.entries(config.services)
    .filter(([, service]) => ofFields(service).length + ofMounts(service).length > 0)
    .map(([name]) => name);
  return withLodgers(config, refused);
}

function isSet(value: unknown): boolean {
  return Array.isArray(value) ? value.length > 0 : Boolean(value);
}

function ofFields(service: ServiceConfig): readonly string[] {
  const { network_mode: mode = "none", deploy = {} } = service;
  const found = Object.entries(FIELDS).flatMap(([field, why]) =>
    isSet(service[field]) ? `${field} ${why}` : [],
  );
  if (mode !== "none" && !mode.startsWith("service:"))
    found.push(`network_mode: ${mode} puts it outside the test's networks, where no fault works`);
  for (const field of NAMESPACES) {
    const value = service[field];
    if (typeof value === "string" && /^(host$|container:)/.test(value))
      found.push(`${field}: ${value} ${HOST}`);
  }
  for (const capability of service.cap_add ?? [])
    if (CAPABILITIES.test(capability))
      found.push(`cap_add: ${capability} lets it undo the faults or change this machine`);
  for (const source of service.volumes_from ?? [])
    if (source.startsWith("container:")) found.push(`volumes_from: ${source} mounts real data`);
  if (JSON.stringify(deploy).includes('"devices":['))
    found.push("deploy.resources reserves this machine's devices");
  for (const option of service.security_opt ?? [])
    if (/^systempaths[=:]unconfined$/.test(option)) found.push(`security_opt: ${option} ${HOST}`);
  if (service["runtime"] === "nvidia") found.push(`runtime: nvidia ${FIELDS["gpus"]}`);
  if (/security\.insecure|device/.test(JSON.stringify(service.build?.["entitlements"] ?? [])))
    found.push(`build.entitlements ${HOST}`);
  // Any field, so that a hook of a later Compose is covered. A run ignores `develop`.
  for (const [field, value] of Object.entries(service))
    if (!/^(develop$|x-)/.test(field) && JSON.stringify(value).includes('"privileged":true'))
      found.push(`a privileged ${field === "build" ? field : `${field} hook`} ${HOST}`);
  return found;
}

function ofMounts({ volumes }: ServiceConfig): readonly string[] {
  return volumes.flatMap(({ type, source = "" }) => {
    if (["volume", "tmpfs", "image"].includes(type)) return [];
    const kind = type === "bind" ? kindOf(source) : `a mount of type ${type}`;
    return kind === null ? [] : `the mount of ${source} is ${kind}, which cannot be copied`;
  });
}

/** Null for a file or folder that can be copied, and for one that does not exist yet. */
function kindOf(source: string): string | null {
  // With Docker Desktop, the engine's socket exists only in its VM.
  if (/\.sock(et)?$/.test(source)) return "a socket";
  try {
    if ([source, realpathSync(source)].some((path) => SYSTEM_FOLDER.test(path)))
      return "part of this machine's system";
    const stats = statSync(source);
    if (stats.isFile()) return null;
    if (!stats.isDirectory()) return stats.isSocket() ? "a socket" : "a device or pipe";
    const entries = readdirSync(source, { withFileTypes: true });
    return entries.some((entry) => entry.isSocket()) ? "a folder with a socket" : null;
  } catch {
    // Missing, or readable only by a container. The copy of a socket is harmless.
    return null;
  }
}
