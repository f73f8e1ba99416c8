/** What `faultline init` suggests for a stack: the services to restart, and the URL to load. */
import type { Env } from "../../../bed/containers/deployment.ts";
import type { Entrance, StarterTarget } from "../../../rig/definition.ts";
import { exposedBy } from "../file/config.ts";
import { builtFrom } from "../file/dockerfile.ts";
import { contentOf } from "../file/secrets.ts";
import { nodesNamed, type StackNode } from "../file/stack.ts";
import {
  commandOf,
  imageNameOf,
  isTask,
  type Kind,
  kindOf,
  protocolOf,
  stemOf,
  WORKER,
  wordsIn,
} from "./kinds.ts";

const MAIN = wordsIn("api backend app application server web gateway");
const SECONDARY = wordsIn("front-?end client ui admin dashboard docs tests? storybook");
/** These route by the site's public name, which a request to the service lacks. */
const BY_HOST = wordsIn("traefik caddy nginx-proxy");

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
  const stores = services.filter((it) => kindOf(it) === "store");
  const hasStore = (node: StackNode): boolean => stores.some((it) => uses(node, it));
  const found = candidatesOf(services, hasStore).map(async (node) => {
    const isOwn = kindOf(node) === "app" && (node.config.build !== undefined || hasStore(node));
    const best = (ofImage: readonly string[]): HttpPort | undefined => {
      const ports = httpPortsOf(node, nodes, ofImage);
      // An unusual port is taken for HTTP only if it is an application's only one.
      const isOnly = isOwn && new Set(ports.map(({ port }) => port)).size === 1;
      return ports.find(({ isHttp }) => isHttp || isOnly);
    };
    const { port, evidence = "" } =
      best([]) ?? best(node.image === undefined ? [] : await exposedBy(node.image, env)) ?? {};
    const scheme = (port ?? 0) % 1_000 === 443 ? "https" : "http";
    return port === undefined ? [] : { url: `${scheme}://${node.service}:${port}`, evidence };
  });
  return (await Promise.all(found)).flat();
}

/** The services that may take the application's requests, the likeliest first. */
function candidatesOf(
  services: readonly StackNode[],
  hasStore: (node: StackNode) => boolean,
): readonly StackNode[] {
  const hasBackEnd = services.some((it) => kindOf(it) === "app" && hasStore(it));
  // A front end's pages show nothing of the store behind the API.
  const isAside = (it: StackNode): boolean =>
    WORKER.test(it.service) || (hasBackEnd && SECONDARY.test(it.service) && !hasStore(it));
  const ofKind = (kind: Kind) => services.filter((it) => kindOf(it) === kind && !isAside(it));
  // Then a web server is the application, but the balancer of a store is not.
  if (ofKind("app").length === 0)
    return ofKind("proxy").filter(
      (it) => ofKind("store").length === 0 || (isWebServer(it) && hasStore(it)),
    );
  const scoreOf = (node: StackNode): number =>
    4 * Number(hasStore(node)) +
    2 * Number(node.config.build !== undefined) +
    2 * Number(node.config.ports.length > 0) +
    Number(MAIN.test(node.service)) -
    3 * Number(SECONDARY.test(node.service));
  const apps = ofKind("app").sort((one, other) => scoreOf(other) - scoreOf(one));
  const proxies = ofKind("proxy").filter((it) => !BY_HOST.test(imageNameOf(it)));
  // A proxy is the way in if the application publishes no port, or if it has a twin to balance.
  const ordered = apps.flatMap((app) => {
    const hasTwin = apps.some((it) => it !== app && stemOf(it) === stemOf(app));
    const fronts = proxies.filter((it) => uses(it, app));
    return app.config.ports.length === 0 || hasTwin ? [...fronts, app] : [app, ...fronts];
  });
  return [...new Set([...ordered, ...proxies])];
}

/** Its image may also hold the application, as `php-nginx` does. */
function isWebServer(node: StackNode): boolean {
  return /nginx|openresty|caddy|kong/.test(imageNameOf(node));
}

function uses(node: StackNode, other: StackNode): boolean {
  const words = settingsOf(node).split(/[^\w.-]+/);
  const isNamed = words.some((it) => nodesNamed({ nodes: [other] }, it).length > 0);
  return isNamed || node.dependsOn.includes(other.service);
}

/** The client's URL, if the stack is one database with its proxies and viewers. */
function clusterOf(services: readonly StackNode[]): string | null {
  const stores = services.filter(
    (it) => isWebServer(it) || !["viewer", "proxy"].includes(kindOf(it)),
  );
  // Beside another database, as under Patroni, etcd only coordinates.
  const isEtcd = (node: StackNode): boolean => protocolOf(node) === "etcd";
  const servers = stores.every(isEtcd) ? stores : stores.filter((it) => !isEtcd(it));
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
  // Two databases of one kind are unrelated, unless they are twins or one names the other.
  const isRelated = (one: StackNode, other: StackNode): boolean =>
    one !== other && (stemOf(one) === stemOf(other) || uses(one, other) || uses(other, one));
  const related = servers.filter((one) => servers.some((other) => isRelated(one, other)));
  const members = protocol === "etcd" ? servers : related;
  return `${protocol}://${list(members.length > 0 ? members : servers.slice(0, 1))}`;
}

interface HttpPort {
  readonly port: number;
  readonly evidence: string;
  /** The evidence shows HTTP, and not just an open port. */
  readonly isHttp: boolean;
}

const USUAL = /^(80|81|443|[3-5]00\d|3333|4200|5173|8[0-4]\d\d|8888|900\d)$/;
/** SSH, mail, DNS, databases, brokers, gRPC and debuggers. */
const NOT_HTTP = new Set([
  ...[21, 22, 25, 53, 110, 143, 389, 465, 587, 636, 993, 995, 1025, 1433, 1521, 1883, 2181, 2222],
  ...[2345, 2379, 2380, 3306, 4222, 4317, 5005, 5432, 5672, 5678, 6379, 7233, 7687, 9042, 9092],
  ...[9093, 9229, 9230, 11211, 24678, 26379, 27017, 29092, 35729, 50051, 50052],
]);
/** These speak FastCGI or uwsgi to a web server. */
const GATEWAY = /\bfpm\b|\buwsgi\b(?!.*--http)/;
const KNOWN_IMAGES = {
  80: wordsIn("wordpress nextcloud drupal joomla mediawiki matomo httpd nginx caddy vaultwarden"),
  2368: wordsIn("ghost"),
  3000: wordsIn("gitea forgejo redmine metabase postgrest"),
  5678: wordsIn("n8n"),
  8069: wordsIn("odoo"),
  8080: wordsIn("tomcat jenkins graphql-engine"),
} as const;
const URLS = /\bhttp:\/\/([\w.-]+)(?::(\d+))?(?![\w:$@])/g;
const LOCAL = /^(localhost|127\.0\.0\.1|0\.0\.0\.0)$/;
/** `--port 8000`, `-b 0.0.0.0:8000` and `--listen=:8000`. */
const LISTENS = /(?:--(?:http-)?port[=\s",]+|(?:0\.0\.0\.0|[\s="]):)(\d{2,5})\b/g;
const PORT_VARIABLE = /^((APP|API|HTTP|WEB|SERVER)_)?PORT$|^ASPNETCORE_(URLS|HTTP_PORTS)$/;
const PROXY_SETTING = /^(traefik\.(http\..*\.server\.)?port|caddy.*reverse_proxy|VIRTUAL_PORT)$/i;

function portsIn(text: string, isHost: (host: string) => boolean): readonly number[] {
  return [...text.matchAll(URLS)].flatMap(([, host = "", port = 80]) =>
    isHost(host) ? Number(port) : [],
  );
}

/** The ports to which a proxy's mounted files send HTTP requests. */
function upstreamsOf({ config }: StackNode, isHost: (host: string) => boolean): readonly number[] {
  return config.volumes.flatMap(({ type, source }) => {
    const text = type === "bind" ? contentOf(source).replace(/#.*/g, "") : "";
    if (/fastcgi|uwsgi|grpc|mode +tcp|stream *\{/.test(text)) return [];
    return [...text.matchAll(/[\s/]([\w.-]+):(\d+)/g)].flatMap(([, host = "", port]) =>
      isHost(host) ? Number(port) : [],
    );
  });
}

/** The texts in which a service may name another. */
function settingsOf(node: StackNode): string {
  return [commandOf(node), ...Object.values(node.config.environment)].join(" ");
}

/**
 * The evidence that a service answers HTTP on a port.
 * The strongest evidence first.
 * @param ofImage what the service's image exposes, such as `80/tcp`
 */
function httpPortsOf(
  node: StackNode,
  nodes: readonly StackNode[],
  ofImage: readonly string[],
): readonly HttpPort[] {
  const { config, service, image = "" } = node;
  const { base, exposed, commands } = builtFrom(config);
  const command = commandOf(node) || `${commands["ENTRYPOINT"]} ${commands["CMD"]}`;
  const isNamed = (host: string): boolean => nodesNamed({ nodes: [node] }, host).length > 0;
  const check = config.healthcheck?.test?.join(" ") ?? commands["HEALTHCHECK"] ?? "";
  const valuesOf = (name: RegExp): readonly number[] =>
    Object.entries({ ...config.labels, ...config.environment }).flatMap(([key, value]) =>
      name.test(key) ? Number(/(\d+)\D*$/.exec(value ?? "")?.[1]) : [],
    );
  const tcp = (ports: readonly string[]) => ports.map((it) => Number(it.replace("/tcp", "")));
  const from = (evidence: string, ports: readonly number[], isHttp = false): readonly HttpPort[] =>
    ports
      .filter((port) => port >= 1 && port <= 65_535 && (isHttp || !NOT_HTTP.has(port)))
      .map((port) => ({ port, evidence, isHttp: isHttp || USUAL.test(String(port)) }))
      .sort((one, other) => rankOf(one) - rankOf(other));
  const checked = portsIn(check.replace(/(?<=\s)(?=localhost|127\.)/g, "http://"), (host) =>
    LOCAL.test(host),
  );
  const proven = [
    ...from("a proxy's label or variable", valuesOf(PROXY_SETTING), true),
    ...from("its health check", /http|curl|wget/.test(check) ? checked : [], true),
    ...nodes
      .filter((it) => it.service !== service)
      .flatMap((it) => from(`a URL in ${it.service}`, portsIn(settingsOf(it), isNamed), true)),
    ...nodes
      .filter((it) => it.service !== service && kindOf(it) === "proxy")
      .flatMap((it) => from(`the configuration of ${it.service}`, upstreamsOf(it, isNamed), true)),
  ];
  // Such an image may have a web server too.
  if (GATEWAY.test(`${base} ${image} ${command}`))
    return [...proven, ...from("its ports or expose", node.ports).filter((it) => it.port === 80)];
  const known = Object.entries(KNOWN_IMAGES).filter(([, it]) => it.test(imageNameOf(node)));
  const usual = known.map(([port]) => Number(port));
  const listened = [...command.matchAll(LISTENS)].map(([, port]) => Number(port));
  const all = [
    ...proven,
    ...from("its ports or expose", node.ports),
    ...from("its command or environment", [...listened, ...valuesOf(PORT_VARIABLE)]),
    ...from("EXPOSE in its Dockerfile", tcp(exposed)),
    ...from("EXPOSE in its image", tcp(ofImage)),
    ...from("its image's usual port", usual, true),
  ];
  // A health check may use a management port beside the published one.
  const isDeclared = ({ port }: HttpPort): boolean => node.ports.includes(port);
  return [...all.filter(isDeclared), ...all.filter((it) => !isDeclared(it))];
}

/** A stack's certificate is rarely one that a client trusts, so plain HTTP comes first. */
function rankOf({ port, isHttp }: HttpPort): number {
  return port % 1_000 === 443 ? 2 : Number(!isHttp);
}
