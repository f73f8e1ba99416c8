/**
 * Chooses what `faultline init` suggests for a compose file: the services to restart
 * (`startersOf`), and the URLs to send load to (`entrancesOf`). A node is one container of a
 * service.
 */

import { attemptWith } from "../../../docker/command.ts";
import type { Env } from "../../../docker/file/deployment.ts";
import {
  type HttpPort,
  httpPortsOf,
  isAsLikely,
  settingsOf,
} from "../../../docker/file/http-ports.ts";
import {
  commandOf,
  imageNameOf,
  isTask,
  type Kind,
  kindOf,
  mayBeTask,
  protocolOf,
  stemOf,
  WORKER,
  wordsIn,
} from "../../../docker/file/kinds.ts";
import { listPublished } from "../../../docker/file/published.ts";
import { nodesNamed, type StackNode } from "../../../docker/file/stack.ts";
import { readImage } from "../../../docker/image.ts";
import type { Entrance, StarterTarget } from "../../../rig/definition.ts";
import { withoutReplicas } from "./replicas.ts";

const MAIN = wordsIn("api backend app application server web gateway");
const SECONDARY = wordsIn("front-?end client ui admin dashboard docs tests? storybook studio");
const MONGODB = /(^|\/)(mongo(db(-\w+-server)?)?|percona-server-mongodb)$/;
const COMMAND_LINE = wordsIn("cli wp-?cli");
/** These route by the site's public name, which a request to the service lacks. */
const BY_HOST = wordsIn("traefik caddy nginx-proxy");

/** The first node of each service that keeps running. */
export function startersOf(nodes: readonly StackNode[]): readonly (StackNode & StarterTarget)[] {
  return nodes.filter(
    (node) =>
      !isTask(node) &&
      !isCommandLine(node) &&
      nodes.find(({ service }) => service === node.service) === node,
  );
}

/**
 * The services whose image suggests a store that a request file's `COUNT` knows, one for each set
 * of replicas.
 */
export function countedOf(nodes: readonly StackNode[]): readonly string[] {
  const isKnown = (node: StackNode): boolean =>
    ["postgres", "mysql"].includes(protocolOf(node) ?? "") || MONGODB.test(imageNameOf(node));
  return withoutReplicas(startersOf(nodes).filter(isKnown)).map(({ service }) => service);
}

/** Such as the `wordpress:cli` container that installs a site. */
function isCommandLine(node: StackNode): boolean {
  return mayBeTask(node) && COMMAND_LINE.test(`${node.service} ${node.image}`);
}

/**
 * Whether the node runs its own command in another service's image, and nothing calls it. The
 * image's port then belongs to that other service.
 */
function borrowsImage(node: StackNode, services: readonly StackNode[]): boolean {
  const others = services.filter((other) => other !== node);
  const isServer = (other: StackNode): boolean => !mayBeTask(other) || commandOf(other) === "";
  const isLender = (other: StackNode): boolean =>
    isServer(other) && imageNameOf(other) === imageNameOf(node);
  const isUnused = !others.some((other) => uses(other, node));
  return mayBeTask(node) && commandOf(node) !== "" && isUnused && others.some(isLender);
}

/** The likeliest first. Empty if nothing shows where the application is. */
export async function entrancesOf(
  nodes: readonly StackNode[],
  env: Env,
): Promise<readonly Entrance[]> {
  const services = startersOf(nodes).filter(({ config }) => config.network_mode !== "none");
  const cluster = clusterOf(services);
  if (cluster !== null) return [{ url: cluster, evidence: "the file has only this database" }];
  const stores = services.filter((node) => kindOf(node) === "store");
  const hasStore = (node: StackNode): boolean => stores.some((store) => uses(node, store));
  const { candidates, rivals } = candidatesOf(services, hasStore);
  const found = candidates.map(async (node) => {
    const isOwn = kindOf(node) === "app" && (node.config.build !== undefined || hasStore(node));
    // Only an application is offered for an unusual port alone.
    const likely = (ofImage: readonly string[]): readonly HttpPort[] => {
      const ports = httpPortsOf(node, nodes, ofImage);
      return isOwn || ports.some(({ isHttp }) => isHttp) ? ports : [];
    };
    const declared = likely([]);
    const isKnown = declared.some(({ isHttp }) => isHttp) || node.image === undefined;
    const ports = isKnown ? declared : likely(await exposedBy(node, env));
    const ordered = [...ports.filter((it) => it.isHttp), ...ports.filter((it) => !it.isHttp)];
    return ordered
      .filter(({ port }, index) => ordered.findIndex((it) => it.port === port) === index)
      .map((port, index, all) => {
        const [best = port] = all;
        const isAlike = isAsLikely(port, best);
        const isTied = index === 0 ? rivals.includes(node) : isAlike;
        return { entrance: { ...entranceAt(node, port), isTied }, isHttp: port.isHttp };
      });
  });
  // A port that is only open may speak any protocol, so a service with a sign of HTTP comes first.
  const lists = (await Promise.all(found))
    .filter((list) => list.length > 0)
    .sort((one, other) => Number(other[0]?.isHttp) - Number(one[0]?.isHttp))
    .map((list) => list.map(({ entrance }) => entrance));
  const [first = [], ...others] = lists;
  const untied = (list: readonly Entrance[]): readonly Entrance[] =>
    list.slice(1).map((it) => ({ ...it, isTied: false }));
  return [...first, ...others.flatMap((list) => list.slice(0, 1)), ...others.flatMap(untied)];
}

function entranceAt(node: StackNode, { port, evidence }: HttpPort): Entrance {
  const scheme = port % 1_000 === 443 ? "https" : "http";
  const fixed = listPublished([node]).find(
    ({ target, published }) => target === port && Number(published) > 0,
  );
  const local = fixed && { publishedUrl: `${scheme}://localhost:${fixed.published}` };
  return { url: `${scheme}://${node.service}:${port}`, ...local, evidence, service: node.service };
}

const IMAGE_WITHIN_MS = 5_000;

/** The TCP ports of an image that the engine has already, such as `80/tcp`. */
async function exposedBy({ image = "", config }: StackNode, env: Env): Promise<readonly string[]> {
  const limits = { withinMs: IMAGE_WITHIN_MS, platform: config.platform };
  const found = await readImage(image, attemptWith(env), limits).catch(() => null);
  return found?.config.ExposedPorts.filter((port) => port.endsWith("/tcp")) ?? [];
}

/** The services that may take the application's requests, the likeliest first, and those as likely. */
function candidatesOf(
  services: readonly StackNode[],
  hasStore: (node: StackNode) => boolean,
): { readonly candidates: readonly StackNode[]; readonly rivals: readonly StackNode[] } {
  const hasBackEnd = services.some((node) => kindOf(node) === "app" && hasStore(node));
  // A front end's pages show nothing of the store behind the API.
  const isAside = (node: StackNode): boolean =>
    WORKER.test(node.service) ||
    borrowsImage(node, services) ||
    (hasBackEnd && SECONDARY.test(node.service) && !hasStore(node));
  const ofKind = (kind: Kind) => services.filter((node) => kindOf(node) === kind && !isAside(node));
  // Without an application, a web server takes its place. A store's load balancer does not.
  if (ofKind("app").length === 0) {
    const servers = ofKind("proxy").filter(
      (node) => ofKind("store").length === 0 || (isWebServer(node) && hasStore(node)),
    );
    return { candidates: servers, rivals: servers };
  }
  // Using a store outweighs any other sign. A name such as `admin` outweighs a build or a port.
  const scoreOf = (node: StackNode): number =>
    4 * Number(hasStore(node)) +
    2 * Number(node.config.build !== undefined) +
    2 * Number(node.config.ports.length > 0) +
    Number(MAIN.test(node.service)) -
    3 * Number(SECONDARY.test(node.service));
  const apps = ofKind("app").sort((one, other) => scoreOf(other) - scoreOf(one));
  const proxies = ofKind("proxy").filter((node) => !BY_HOST.test(imageNameOf(node)));
  // A proxy is the way in if the application publishes no port, or if it has a twin to balance.
  const ordered = apps.flatMap((app) => {
    const hasTwin = apps.some((other) => other !== app && stemOf(other) === stemOf(app));
    const fronts = proxies.filter((proxy) => uses(proxy, app));
    return app.config.ports.length === 0 || hasTwin ? [...fronts, app] : [app, ...fronts];
  });
  const rivals = apps.filter((app) => apps.every((other) => scoreOf(other) <= scoreOf(app)));
  const candidates = [...new Set([...ordered, ...proxies])];
  // A proxy that comes first is the way to all of them.
  return { candidates, rivals: rivals.some((app) => app === candidates[0]) ? rivals : [] };
}

/** Its image may also hold the application, as `php-nginx` does. */
function isWebServer(node: StackNode): boolean {
  return /nginx|openresty|caddy|kong/.test(imageNameOf(node));
}

function uses(node: StackNode, other: StackNode): boolean {
  const words = settingsOf(node).split(/[^\w.-]+/);
  const isNamed = words.some((word) => nodesNamed({ nodes: [other] }, word).length > 0);
  return isNamed || node.dependsOn.includes(other.service);
}

/** The client's URL, if the stack is one database with its proxies and viewers. */
function clusterOf(services: readonly StackNode[]): string | null {
  const stores = services.filter(
    (node) => isWebServer(node) || !["viewer", "proxy"].includes(kindOf(node)),
  );
  // Beside another database, as under Patroni, etcd only coordinates.
  const isEtcd = (node: StackNode): boolean => protocolOf(node) === "etcd";
  const servers = stores.every(isEtcd) ? stores : stores.filter((node) => !isEtcd(node));
  const [protocol, ...others] = new Set(servers.map(protocolOf));
  if (protocol === undefined || others.length > 0) return null;
  const list = (nodes: readonly StackNode[]) => nodes.map(({ service }) => service).join(",");
  const sentinels = servers.filter((node) =>
    /sentinel/i.test(`${node.service} ${node.image} ${commandOf(node)}`),
  );
  if (sentinels.length > 0) {
    const named = sentinels.map(({ config }) => config.environment["REDIS_MASTER_SET"]);
    const monitored = /sentinel monitor ([\w.-]+)/.exec(sentinels.map(commandOf).join(" "));
    return `redis-sentinel://${list(sentinels)}/${monitored?.[1] ?? named[0] ?? "mymaster"}`;
  }
  // Two databases of one kind are unrelated, unless they are twins or one names the other.
  const isRelated = (one: StackNode, other: StackNode): boolean =>
    one !== other && (stemOf(one) === stemOf(other) || uses(one, other) || uses(other, one));
  const related = servers.filter((one) => servers.some((other) => isRelated(one, other)));
  const members = protocol === "etcd" ? servers : related;
  return `${protocol}://${list(members.length > 0 ? members : servers.slice(0, 1))}`;
}
