/**
 * Removes the services of a compose file that a run does not start. stack.ts calls `withoutIdle`.
 */

import { HarnessError } from "../../support/errors.ts";
import { escapeControls } from "../../support/input/escape.ts";
import type { Config, ServiceConfig } from "./deployment.ts";
import { builderOf } from "./image-names.ts";

export function replicasOf({ deploy, scale }: Pick<ServiceConfig, "deploy" | "scale">): number {
  return deploy?.replicas ?? scale ?? 1;
}

/**
 * Removes the services that a run does not start: those of `--without`, and those scaled to 0.
 * Of such a service only the build remains, and only if another service needs its image.
 * @throws HarnessError BAD_SCENARIO
 */
export function withoutIdle(config: Config, leftOut: readonly string[]): Config {
  const all = Object.entries(config.services);
  const unknown = leftOut.find((name) => !Object.hasOwn(config.services, name));
  if (unknown !== undefined) {
    const message = `--without: there is no service "${escapeControls(unknown)}"`;
    const hint = `Use ${Object.keys(config.services).join(", ")}.`;
    throw new HarnessError("BAD_SCENARIO", message, { hint });
  }
  const running = all.filter(([name, it]) => !leftOut.includes(name) && replicasOf(it) > 0);
  const idle = all.filter((entry) => !running.includes(entry));
  for (const [name, service] of running) {
    const [host] = idle.find(([other]) => hostsOf(service).includes(other)) ?? [];
    if (host === undefined) continue;
    const message = `${name} shares the network, processes or volumes of ${host}, which does not run`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: `Add --without ${name}.` });
  }
  const needed = new Map(running);
  // The loop also visits the bases that it adds.
  for (const [userName, user] of needed) {
    const contexts = Object.values(user.build?.additional_contexts ?? {});
    for (const [name, { image, build }] of idle) {
      const isImage = builderOf(userName, config) === name;
      if (build !== undefined && (isImage || contexts.includes(`service:${name}`)))
        needed.set(name, { ...NOTHING, ...(image && { image }), build, scale: 0 });
    }
  }
  return { ...config, services: Object.fromEntries(needed) };
}

/** These services, and those that cannot run without the network, processes or volumes of one. */
export function withLodgers({ services }: Config, names: Iterable<string>): readonly string[] {
  const found = new Set(names);
  for (const host of found)
    for (const [name, service] of Object.entries(services))
      if (hostsOf(service).includes(host)) found.add(name);
  return [...found];
}

const NOTHING = {
  ...{ environment: {}, labels: {}, networks: {}, depends_on: {}, sysctls: {} },
  ...{ ports: [], expose: [], volumes: [] },
};

/** The services whose network, processes or volumes this service shares. */
function hostsOf(service: ServiceConfig): readonly string[] {
  const modes = [service.network_mode, service["pid"], service["ipc"]];
  return [
    ...modes.flatMap((mode) => /(?<=^service:).*/.exec(String(mode)) ?? []),
    ...(service.volumes_from ?? []).map((source) => source.replace(/:r[ow]$/, "")),
  ];
}
