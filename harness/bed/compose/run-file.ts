/**
 * Adapts Faultline's own docker-compose.yml to one run of `--bed compose`. The run's worker takes
 * the place of the live controller.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import type { Env } from "../../docker/file/deployment.ts";
import { packageRoot } from "../../support/package-paths.ts";
import { runImage } from "./image-tag.ts";

type Services = Readonly<Record<string, object>>;

/** The port on which the shipped file's switches accept clients. */
export const CLIENT_PORT = 6_379;
export const CONTROLLER = "controller";

export function shippedPath(): string {
  return join(packageRoot(), "docker-compose.yml");
}

/** Port 0 lets Docker choose, so that parallel projects do not collide. */
export function withRunVariables(env: Env): Env {
  const ports = { FAULTLINE_PORT: "0", FAULTLINE_PORT_B: "0", FAULTLINE_CONSOLE_PORT: "0" };
  return { ...env, ...ports, FAULTLINE_IMAGE: runImage() };
}

/**
 * The controller idles until the worker starts in it. A run reads no health check of the cluster,
 * and each one would start a process in the middle of a measurement.
 */
export function servicesOfRun(services: Services): Services {
  const unchecked = Object.entries(services).map(
    ([name, service]) => [name, { ...service, healthcheck: { disable: true } }] as const,
  );
  const all = Object.fromEntries(unchecked);
  const controller = {
    ...all[CONTROLLER],
    container_name: `\${COMPOSE_PROJECT_NAME}-${CONTROLLER}`,
    command: ["sleep", "infinity"],
    ports: [],
    // Both need every network, and attachments are the slowest part of a start and of a removal.
    network_mode: "service:toxiproxy",
    networks: undefined,
    hostname: undefined,
  };
  const toxiproxy = {
    ...all["toxiproxy"],
    // The name of a service that is restarting must fail at once, and not be asked for outside.
    dns: ["127.0.0.1"],
    dns_search: ["."],
  };
  return { ...all, [CONTROLLER]: controller, toxiproxy };
}

/** The text of the file for a built-in guest. */
export function shippedRunFile(): string {
  const text = readFileSync(shippedPath(), "utf8");
  const whole = parse(text, { merge: true }) as { readonly services: Services };
  return JSON.stringify({ ...whole, services: servicesOfRun(whole.services) });
}
