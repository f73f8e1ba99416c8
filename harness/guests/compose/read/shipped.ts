/** Reads the cluster's part of Faultline's own docker-compose.yml, from which cluster-file.ts starts. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { packageRoot } from "../../../support/package-paths.ts";

export interface ShippedService {
  readonly [field: string]: unknown;
  readonly image: string;
  readonly networks: readonly string[];
  readonly command?: string | readonly string[];
  readonly volumes?: readonly string[];
  readonly ports?: readonly string[];
  readonly profiles?: readonly string[];
  readonly environment?: object;
  readonly healthcheck?: object;
  readonly build?: { readonly args: object };
}

export interface ShippedCluster {
  readonly services: Readonly<Record<string, ShippedService>>;
  readonly networks: Readonly<Record<string, unknown>>;
}

/** A one-off service. Compose shows only its name when it fails, so that name says what it checks. */
export const CHECK = "faultline-yml-is-current";
/** The one-off service that prepares the volumes of the hand-over. */
export const SETUP = "faultline-setup";
/** Keeps the cluster's volumes apart from the user's. */
export const VOLUME_PREFIX = "faultline-";

/** The profiles of the containers that each level can use. */
const PROFILES = { 1: ["pool"], 2: ["second-quorum", "dr"], 3: ["second-quorum"] };

export function shippedCluster(level: keyof typeof PROFILES = 2): ShippedCluster {
  const text = readFileSync(join(packageRoot(), "docker-compose.yml"), "utf8");
  const whole = parse(text, { merge: true }) as ShippedCluster;
  const services = Object.entries(whole.services).filter(
    ([, { profiles }]) => profiles?.some((name) => PROFILES[level].includes(name)) ?? true,
  );
  const used = services.flatMap(([, { networks }]) => networks);
  return {
    services: Object.fromEntries(services),
    networks: Object.fromEntries(used.map((name) => [name, whole.networks[name]])),
  };
}
