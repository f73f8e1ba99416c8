/**
 * Describes a user's compose project for the test bed `containers`: a schema for the output of
 * `docker compose config`, and a `Deployment` that lists one node for each container.
 */
import * as v from "valibot";
import { HarnessError } from "../../support/errors.ts";

export type Env = Readonly<Record<string, string | undefined>>;
export type CommandLine = readonly [string, ...string[]];

const words = v.nullish(v.array(v.string()));
const text = v.optional(v.string());
const mapOf = <Value extends v.GenericSchema>(value: Value) =>
  v.optional(v.record(v.string(), value), {});

// Compose cannot read its own output for these: it omits a limit of 0, quotes a size of -1, and
// writes an SSH key as `id: path`.
const zero = v.optional(v.number(), 0);
const ulimits = v.optional(
  v.record(v.string(), v.union([v.number(), v.object({ soft: zero, hard: zero }), v.string()])),
);
const size = v.optional(
  v.pipe(
    v.unknown(),
    v.transform((limit) => (limit === "-1" ? -1 : limit)),
  ),
);
const sshKey = v.pipe(
  v.string(),
  v.transform((entry) => entry.replace(/^([^=:]+): /, "$1=")),
);

const grants = v.optional(v.array(v.looseObject({ source: v.string(), target: text })));

const buildSchema = v.looseObject({
  ...{ context: text, dockerfile: text, dockerfile_inline: text, target: text },
  args: mapOf(v.nullable(v.string())),
  additional_contexts: v.optional(v.record(v.string(), v.string())),
  ssh: v.optional(v.array(sshKey)),
  ulimits,
});

const serviceSchema = v.looseObject({
  image: text,
  platform: text,
  build: v.optional(buildSchema),
  ulimits,
  mem_limit: size,
  memswap_limit: size,
  entrypoint: v.nullish(v.union([v.string(), v.array(v.string())])),
  command: v.nullish(v.union([v.string(), v.array(v.string())])),
  environment: mapOf(v.nullable(v.string())),
  labels: mapOf(v.string()),
  container_name: text,
  hostname: text,
  network_mode: text,
  networks: mapOf(v.nullable(v.looseObject({ aliases: words, ipv4_address: text }))),
  links: words,
  ports: v.optional(
    v.array(
      v.looseObject({ target: v.number(), protocol: text, published: v.optional(v.unknown()) }),
    ),
    [],
  ),
  expose: v.optional(v.array(v.union([v.string(), v.number()])), []),
  depends_on: mapOf(v.looseObject({ condition: text })),
  volumes: v.optional(v.array(v.looseObject({ type: v.string(), source: text, target: text })), []),
  volumes_from: words,
  secrets: grants,
  configs: grants,
  tmpfs: v.nullish(v.union([v.string(), v.array(v.string())])),
  sysctls: mapOf(v.unknown()),
  cap_add: words,
  security_opt: words,
  restart: text,
  scale: v.optional(v.number()),
  deploy: v.optional(v.looseObject({ replicas: v.optional(v.number()) })),
  healthcheck: v.optional(v.looseObject({ test: words, disable: v.optional(v.boolean()) })),
});

const networkSchema = v.looseObject({
  internal: v.optional(v.boolean()),
  driver: text,
  ipam: v.optional(v.looseObject({ config: v.nullish(v.array(v.looseObject({ subnet: text }))) })),
});

export const configSchema = v.object({
  name: v.string(),
  services: mapOf(serviceSchema),
  networks: mapOf(v.nullable(networkSchema)),
  volumes: mapOf(v.nullable(v.looseObject({}))),
  secrets: mapOf(v.looseObject({ file: text, environment: text })),
  configs: mapOf(v.looseObject({ file: text })),
});

export type ServiceConfig = v.InferOutput<typeof serviceSchema>;
/** Holds the values of `env_file`. Never write it to a file or a message. */
export type Config = v.InferOutput<typeof configSchema>;

export interface Deployment {
  /** The name of the user's project. A run's copy gets another name. */
  readonly name: string;
  /** Absolute, in the order in which they are merged. */
  readonly files: readonly string[];
  readonly nodes: readonly ContainerNode[];
  readonly config: Config;
  readonly compose: CommandLine;
  /** Apply it to every text that comes from Docker or from a service. */
  readonly redact: (text: string) => string;
}

export interface ContainerNode {
  /** The service's name. Replicas are `worker-1`, `worker-2` and so on. */
  readonly name: string;
  readonly service: string;
  readonly image: string | undefined;
  /** Empty with `network_mode`. */
  readonly networks: readonly string[];
  /** The host names under which others find it. */
  readonly aliases: readonly string[];
  /** It runs to completion before the test, as a migration does. Faults cannot target it. */
  readonly isJob: boolean;
  readonly mayGoOutside: boolean;
  /** Holds secrets. */
  readonly config: ServiceConfig;
}

/**
 * One container. It is a job if another service waits for its end, or if it has the label
 * `faultline.job: true`.
 */
export interface StackNode extends ContainerNode {
  /** The TCP ports under `ports` and `expose`, as the container sees them. */
  readonly ports: readonly number[];
  /** Services, not nodes. */
  readonly dependsOn: readonly string[];
  /** From the label `faultline.primary`: a shell command that succeeds only on the primary. */
  readonly primaryCommand: string | undefined;
}

/**
 * Podman's events and networks differ from Docker's.
 * @param printed by `docker version` or `docker compose version`
 * @throws HarnessError NO_DOCKER
 */
export function refusePodman(printed: string): void {
  if (!/Podman Engine|using podman|podman-compose/i.test(printed)) return;
  throw new HarnessError("NO_DOCKER", "Podman is not supported for compose files", {
    hint: "Use Docker Engine, Docker Desktop or Colima, with Docker Compose 2 or newer.",
  });
}

/** The node whose network a node uses: itself, unless it has `network_mode: service:…`. */
export function networkOwner(
  { nodes }: Pick<Deployment, "nodes">,
  node: ContainerNode,
): ContainerNode {
  const mode = node.config.network_mode;
  const owner = nodes.find(({ service }) => mode === `service:${service}`);
  return owner === undefined ? node : networkOwner({ nodes }, owner);
}
