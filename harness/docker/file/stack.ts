/**
 * Reads a user's compose file into a stack: its services, and the nodes that they become. A node is
 * one container, and a job is a node that runs once and exits. `readStack` refuses a file that
 * cannot be tested.
 */

import { HarnessError } from "../../support/errors.ts";
import { escapeLines } from "../../support/input/escape.ts";
import { hideSecrets } from "../../support/secrets.ts";
import { splitSystem } from "../../support/system-flags.ts";
import { composePaths } from "./config.ts";
import type { Config, Deployment, Env, StackNode } from "./deployment.ts";
import { isApplication } from "./kinds.ts";
import { replicasOf, withoutIdle } from "./left-out.ts";
import { readModel } from "./model.ts";
import { findPublished, isThisMachine, listPublished, type ServiceAddress } from "./published.ts";
import { refusalsOf, refusedServicesOf } from "./refusals.ts";

export interface Stack extends Deployment {
  readonly nodes: readonly StackNode[];
}

export type { StackNode };

/** The number of containers is limited, because each pair of nodes has proxies of its own. */
const NODES_MAX = 32;
/** The nodes from which clients connect, by site. */
export const CLIENT_NODES = { a: "clients-a", b: "clients-b" } as const;
const LABELS = /^faultline\.(primary=.|outside=allow$|job=(true|false)$)/;
const RESERVED = ["active", "all", "same", "other", "workload", ...Object.values(CLIENT_NODES)];

/**
 * Reads and validates the compose files that `system` names. It needs Compose, but no engine.
 * @throws HarnessError BAD_SCENARIO, NO_DOCKER
 */
export async function readStack(system: string, cwd: string, env: Env): Promise<Stack> {
  const { files: typed, envFile, without: leftOut } = splitSystem(system);
  const model = await readModel({ files: composePaths(typed, cwd), envFile, cwd }, env);
  const { files, compose, config, inactive } = model;
  const redact = (text: string): string => model.redact(hideSecrets(text));
  const without = leftOut.filter((name) => !inactive.includes(name));
  const howToChange = [
    "To change a service, add a second file: --system compose.yml,test.yml",
    "There, a list such as volumes is replaced only with `!override` or `!reset`.",
  ];
  return testableStack(config, { files, compose, redact, without, howToChange });
}

interface Choice extends Pick<Stack, "files" | "compose" | "redact"> {
  readonly without: readonly string[];
  /** The services that the test cannot do without. */
  readonly needed?: readonly string[];
  /** The lines of a refusal's hint. */
  readonly howToChange: readonly string[];
}

/** @throws HarnessError BAD_SCENARIO unless an isolated copy of the chosen services can run */
export function testableStack(whole: Config, choice: Choice): Stack {
  const { files, compose, redact, without, needed = [], howToChange } = choice;
  const config = withoutIdle(whole, without);
  const nodes = nodesOf(config);
  const problems = [...refusalsOf(config), ...problemsOf(nodes)];
  if (problems.length === 0) return { name: config.name, files, nodes, config, compose, redact };
  const list = escapeLines(redact(problems.map((problem) => `\n  ${problem}`).join("")));
  const refused = refusedServicesOf(config).filter((name) => !needed.includes(name));
  const canLeaveOut =
    refused.length > 0 &&
    nodes.some((node) => !refused.includes(node.service)) &&
    !refused.some((name) => isApplication(name, nodes));
  const hint = [
    ...(canLeaveOut ? [`If the test can do without: --without ${refused.join(",")}`] : []),
    ...howToChange,
  ].join("\n");
  throw new HarnessError("BAD_SCENARIO", `${files[0]} cannot be tested:${list}`, { hint });
}

function problemsOf(nodes: readonly StackNode[]): readonly string[] {
  if (nodes.every(({ isJob }) => isJob)) return ["it has no service that keeps running"];
  if (nodes.length > NODES_MAX) return [`it has more than ${NODES_MAX} containers`];
  return nodes.flatMap(({ name, service, config }, index) => {
    const label = Object.entries(config.labels).find(
      (label) => label[0].startsWith("faultline.") && !LABELS.test(label.join("=")),
    );
    if (label !== undefined)
      return `${service}: write faultline.primary, faultline.job: true or faultline.outside: allow, not ${label[0]}: ${label[1]}`;
    if (RESERVED.includes(name)) return `${service}: its name is a reserved word`;
    const first = nodes.findIndex((node) => node.name === name);
    return first < index ? `${service}: a replica of another service is also named ${name}` : [];
  });
}

export function nodesOf({ services }: Config): readonly StackNode[] {
  const all = Object.values(services);
  return Object.entries(services).flatMap(([service, config]) => {
    const count = Math.min(NODES_MAX + 1, replicasOf(config));
    const linked = all.flatMap(({ links }) => links ?? []).map((link) => link.split(":"));
    const aliases = [
      service,
      config.container_name,
      config.hostname,
      ...linked.map(([target, alias]) => (target === service ? alias : undefined)),
    ].filter((name) => name !== undefined);
    const tcp = config.ports.filter(({ protocol = "tcp" }) => protocol === "tcp");
    const exposed = config.expose.map((port) => Number(String(port).replace("/tcp", "")));
    const ports = [...tcp.map(({ target }) => target), ...exposed.filter(Number.isInteger)];
    const isAwaited = all.some(
      (dependant) => dependant.depends_on[service]?.condition === "service_completed_successfully",
    );
    return Array.from({ length: count }, (_, index): StackNode => {
      const name = count === 1 ? service : `${service}-${index + 1}`;
      return {
        name,
        service,
        image: config.image,
        ports: [...new Set(ports)],
        dependsOn: Object.keys(config.depends_on),
        networks: config.network_mode === undefined ? Object.keys(config.networks) : [],
        aliases: [...new Set([name, ...aliases])],
        isJob: isAwaited || config.labels["faultline.job"] === "true",
        primaryCommand: config.labels["faultline.primary"],
        mayGoOutside: config.labels["faultline.outside"] === "allow",
        config,
      };
    });
  });
}

/** The nodes that answer to a host name. */
export function nodesNamed({ nodes }: Pick<Stack, "nodes">, host: string): readonly StackNode[] {
  const isNamed = ({ aliases, config }: StackNode): boolean => {
    const networks = Object.values(config.networks);
    const names = networks.flatMap((network) => [
      ...(network?.aliases ?? []),
      network?.ipv4_address ?? "",
    ]);
    return [...aliases, ...names].some((name) => name.toLowerCase() === host.toLowerCase());
  };
  return nodes.filter((node) => !node.isJob && isNamed(node));
}

/**
 * As for `docker compose exec`, an alias will not do.
 * @throws HarnessError BAD_SCENARIO unless it is the name of a service that keeps running
 */
export function requireService({ nodes }: Pick<Stack, "nodes">, name: string): void {
  if (nodes.some(({ service, isJob }) => service === name && !isJob)) return;
  const services = new Map(nodes.map((node) => [node.service, { ...node, name: node.service }]));
  throw unknownService({ nodes: [...services.values()] }, name);
}

/**
 * Resolves `localhost` to the service that publishes the port. Any other address stays as it is.
 * @throws HarnessError BAD_SCENARIO if no service publishes the port
 */
export function behindPublished(stack: Pick<Stack, "nodes">, to: ServiceAddress): ServiceAddress {
  if (!isThisMachine(to.address) || nodesNamed(stack, to.address).length > 0) return to;
  const ports = listPublished(stack.nodes);
  const found = findPublished(ports, to);
  if (found !== undefined) return found;
  const listed = new Set(ports.map(({ service, published }) => `${published} (${service})`));
  const known = listed.size === 0 ? "" : `The file publishes ${[...listed].join(", ")}. `;
  throw new HarnessError("BAD_SCENARIO", `no service publishes ${to.address}:${to.port}`, {
    hint: `${known}Clients run inside the stack, so a service's name and its own port work too.`,
  });
}

export const JOB_HINT = "If it is a one-off task, give it the label `faultline.job: true`.";

export function unknownService({ nodes }: Pick<Stack, "nodes">, name: string): HarnessError {
  const known = nodes.flatMap((node) => (node.isJob ? [] : node.name)).join(", ");
  const refusal = (why: string, hint: string): HarnessError =>
    new HarnessError("BAD_SCENARIO", `${why}: use ${known}`, { hint });
  if (nodes.some(({ service, isJob }) => isJob && service === name))
    return refusal(`${name} is a job`, "A job completes before the test starts.");
  if (/^(localhost$|127\.)/.test(name)) {
    const why = `clients run inside the stack, where ${name} is no service`;
    return refusal(why, "Give the port in the container, not the published one.");
  }
  const hint = "A service with a profile exists only if COMPOSE_PROFILES names that profile.";
  return refusal(`there is no service "${name}"`, hint);
}
