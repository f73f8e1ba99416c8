/** What `faultline init` suggests for a stack: the services to restart, and the URL to load. */
import type { Env } from "../../../bed/containers/deployment.ts";
import type { Entrance, StarterTarget } from "../../../rig/definition.ts";
import { exposedBy } from "../file/config.ts";
import { nodesNamed, type StackNode } from "../file/stack.ts";
import { type HttpPort, httpPortsOf, settingsOf } from "./http-ports.ts";
import { commandOf, isTask, kindOf, protocolOf, WORKER, wordsIn } from "./kinds.ts";

const MAIN = wordsIn("api backend app application server web gateway");
const SECONDARY = wordsIn("front-?end client ui admin dashboard docs tests? storybook");

/** The first node of each service that keeps running. */
export function startersOf(nodes: readonly StackNode[]): readonly (StackNode & StarterTarget)[] {
  return nodes.filter(
    (node) => !isTask(node) && nodes.find(({ service }) => service === node.service) === node,
  );
}

/** The likeliest first. Empty if nothing shows where the application is. */
export async function entrancesOf(
  nodes: readonly StackNode[],
  env: Env,
): Promise<readonly Entrance[]> {
  const services = startersOf(nodes).filter(({ config }) => config.network_mode !== "none");
  const cluster = clusterOf(services);
  if (cluster !== null) return [{ url: cluster, evidence: "the file has only this database" }];
  const ofKind = (kind: string) => services.filter((it) => kindOf(it) === kind);
  const [apps, proxies] = [ofKind("app").filter((it) => !WORKER.test(it.service)), ofKind("proxy")];
  const hasStore = (node: StackNode): boolean => ofKind("store").some((it) => uses(node, it));
  const portOf = async (node: StackNode): Promise<HttpPort | undefined> => {
    // An unusual port is taken for HTTP only on what is evidently an application.
    const isOwn = apps.includes(node) && (node.config.build !== undefined || hasStore(node));
    const best = (ofImage: readonly string[]) =>
      httpPortsOf(node, nodes, ofImage).find(({ isHttp }) => isHttp || isOwn);
    const found = best([]);
    return found === undefined && node.image ? best(await exposedBy(node.image, env)) : found;
  };
  const scoreOf = (node: StackNode): number =>
    4 * Number(hasStore(node)) +
    2 * Number(node.config.build !== undefined) +
    2 * Number(node.config.ports.length > 0) +
    Number(MAIN.test(node.service)) -
    3 * Number(SECONDARY.test(node.service));
  const ranked = apps.toSorted((one, other) => scoreOf(other) - scoreOf(one));
  // The proxy of an application that publishes no port is its users' way in.
  const ordered = ranked.flatMap((app) => {
    const fronts = proxies.filter((it) => uses(it, app) || uses(app, it));
    const isHidden = app.config.ports.length === 0;
    const isFirst = (it: StackNode) => isHidden && uses(it, app) && !SECONDARY.test(it.service);
    return [...fronts.filter(isFirst), app, ...fronts];
  });
  // Without an application, a web server serves its own files, unless it balances a store.
  const servers = apps.length > 0 || ofKind("store").length === 0 ? proxies : [];
  const found = [...new Set([...ordered, ...servers])].map(async (node) => {
    const { port, evidence = "" } = (await portOf(node)) ?? {};
    const scheme = (port ?? 0) % 1_000 === 443 ? "https" : "http";
    return port === undefined ? [] : { url: `${scheme}://${node.service}:${port}`, evidence };
  });
  return (await Promise.all(found)).flat();
}

function uses(node: StackNode, other: StackNode): boolean {
  const words = settingsOf(node).split(/[^\w.-]+/);
  const isNamed = words.some((it) => nodesNamed({ nodes: [other] }, it).length > 0);
  return isNamed || node.dependsOn.includes(other.service);
}

/** The client's URL, if the stack is one database with its proxies and viewers. */
function clusterOf(services: readonly StackNode[]): string | null {
  const servers = services.filter((it) => !["viewer", "proxy"].includes(kindOf(it)));
  const [protocol, ...others] = new Set(servers.map(protocolOf));
  if (protocol === undefined || others.length > 0) return null;
  const list = (nodes: readonly StackNode[]) => nodes.map(({ service }) => service).join(",");
  const sentinels = servers.filter((it) =>
    /sentinel/i.test(`${it.service} ${it.image} ${commandOf(it)}`),
  );
  if (sentinels.length > 0) {
    const named = sentinels.map(({ config }) => config.environment["REDIS_MASTER_SET"]);
    const monitored = /sentinel monitor ([\w.-]+)/.exec(sentinels.map(commandOf).join(" "));
    return `redis-sentinel://${list(sentinels)}/${monitored?.[1] ?? named[0] ?? "mymaster"}`;
  }
  // Two databases of one kind are unrelated, unless one names the other.
  const related = servers.filter((one) =>
    servers.some((other) => one !== other && (uses(one, other) || uses(other, one))),
  );
  const members = protocol === "etcd" ? servers : related;
  return `${protocol}://${list(members.length > 0 ? members : servers.slice(0, 1))}`;
}
