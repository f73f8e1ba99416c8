/** Guesses the `--workload` that shows best what the loss of a service does. */
import type { StarterTarget } from "../../../rig/definition.ts";
import type { StackNode } from "../file/stack.ts";

const PROTOCOLS = [
  ["etcd", /^etcd/],
  ["redis", /^(redis|valkey)(-stack(-server)?|-sentinel)?$/],
  ["postgres", /^(postgres|postgresql|postgis|timescaledb|pgvector)$/],
] as const;
const HTTP_PORTS = [80, 3_000, 4_000, 5_000, 8_000, 8_080, 8_081, 8_888];
const CLIENT = /\b(psql|pg_dump(all)?|pg_restore|pgbench|(redis|valkey)-cli|etcdctl)\b/;
const SERVER = /(redis|valkey)-(server|sentinel)|docker-entrypoint|pg_ctl|exec (postgres|etcd)\b/;

/** The first node of each service that keeps running. */
export function startersOf(nodes: readonly StackNode[]): readonly StarterTarget[] {
  return nodes
    .filter(
      (node) => !isTask(node) && nodes.find(({ service }) => service === node.service) === node,
    )
    .map((node) => {
      const { name, service } = node;
      return { name, service, workload: workloadFor(node, nodes) ?? `http://${service}:8080/` };
    });
}

/** A job, or a database's image that only runs its client, for example to load data. */
function isTask(node: StackNode): boolean {
  const command = String([node.config["entrypoint"], node.config.command]);
  const isClient = CLIENT.test(command) && !SERVER.test(command);
  return node.isJob || (isClient && protocolOf(node) !== undefined);
}

/** Null if no service has a known protocol or an HTTP port. */
function workloadFor(node: StackNode, all: readonly StackNode[]): string | null {
  const reachable = all.filter((it) => !isTask(it) && it.networks.length > 0);
  const users = reachable.filter(({ dependsOn }) => dependsOn.includes(node.service));
  const candidates = [...(reachable.includes(node) ? [node] : []), ...users, ...reachable];
  return candidates.map((it) => urlOf(it, reachable)).find((url) => url !== null) ?? null;
}

function urlOf(node: StackNode, all: readonly StackNode[]): string | null {
  const protocol = protocolOf(node);
  if (protocol === undefined) {
    const isOwn = node.config.build !== undefined;
    const port = node.ports.find((it) => isOwn || HTTP_PORTS.includes(it));
    return port === undefined ? null : `http://${node.service}:${port}/`;
  }
  const alike = all.filter((it) => protocolOf(it) === protocol);
  const sentinels = alike.filter((it) => /sentinel/i.test(`${it.service} ${it.image}`));
  if (protocol === "redis" && sentinels.length > 0) {
    const commands = sentinels.map(({ config }) => String(config.command)).join(" ");
    const [, group = "mymaster"] = /sentinel monitor ([\w.-]+)/.exec(commands) ?? [];
    return `redis-sentinel://${servicesOf(sentinels)}/${group}`;
  }
  // Two databases of one kind are unrelated, unless one waits for the other.
  const isRelated = (it: StackNode): boolean =>
    it.service === node.service ||
    it.dependsOn.includes(node.service) ||
    node.dependsOn.includes(it.service);
  return `${protocol}://${servicesOf(protocol === "etcd" ? alike : alike.filter(isRelated))}`;
}

function protocolOf({ image = "" }: StackNode): (typeof PROTOCOLS)[number][0] | undefined {
  const [name = ""] = (image.split("/").at(-1) ?? "").split(/[:@]/);
  return PROTOCOLS.find(([, pattern]) => pattern.test(name))?.[0];
}

function servicesOf(nodes: readonly StackNode[]): string {
  return [...new Set(nodes.map(({ service }) => service))].join(",");
}
