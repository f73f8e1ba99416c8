/**
 * Guesses on which ports a compose service answers HTTP, and records the evidence for each.
 * They give the URL that `faultline init` suggests, and the port that ends a web server's boot.
 */
import { builtFrom } from "./dockerfile.ts";
import { commandOf, imageNameOf, kindOf, wordsIn } from "./kinds.ts";
import { contentOf } from "./sources.ts";
import { nodesNamed, type StackNode } from "./stack.ts";

export interface HttpPort {
  readonly port: number;
  readonly evidence: string;
  /** The evidence shows HTTP, and not just an open port. */
  readonly isHttp: boolean;
}

const USUAL = /^(80|81|443|[3-5]00\d|3333|4200|5173|8[0-4]\d\d|8888|900\d)$/;
/** SSH, mail, DNS, databases, brokers, video streams, gRPC and debuggers. */
const NOT_HTTP = new Set([
  ...[21, 22, 25, 53, 110, 143, 389, 465, 587, 636, 993, 995, 1025, 1433, 1521, 1883, 2181, 2222],
  ...[2345, 2379, 2380, 3306, 4222, 4317, 5005, 5432, 5672, 5678, 6379, 7233, 7687, 9042, 9092],
  ...[554, 1935, 9093, 9229, 9230, 11211, 24678, 26379, 27017, 29092, 35729, 50051, 50052],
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
const ASIDE_VARIABLE =
  /(METRICS?|PROMETHEUS|ADMIN|MANAGEMENT|MONITOR\w*|HEALTH\w*|DEBUG\w*|PPROF|GRPC|SSH)_(\w+_)?(PORT|ADDR\w*)$/i;
/** The default of OpenTelemetry's exporter. */
const METRICS_PORT = 9_464;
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
export function settingsOf(node: StackNode): string {
  return [commandOf(node), ...Object.values(node.config.environment)].join(" ");
}

/**
 * The strongest evidence first.
 * @param ofImage what the service's image exposes, such as `80/tcp`
 */
export function httpPortsOf(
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
  const tcp = (ports: readonly string[]) => ports.map((port) => Number(port.replace("/tcp", "")));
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
      .filter((other) => other.service !== service)
      .flatMap((other) =>
        from(`a URL in ${other.service}`, portsIn(settingsOf(other), isNamed), true),
      ),
    ...nodes
      .filter((other) => other.service !== service && kindOf(other) === "proxy")
      .flatMap((other) =>
        from(`the configuration of ${other.service}`, upstreamsOf(other, isNamed), true),
      ),
  ];
  // Such an image may have a web server too.
  if (GATEWAY.test(`${base} ${image} ${command}`))
    return [
      ...proven,
      ...from("its ports or expose", node.ports).filter(({ port }) => port === 80),
    ];
  const known = Object.entries(KNOWN_IMAGES).filter(([, pattern]) =>
    pattern.test(imageNameOf(node)),
  );
  const usual = known.map(([port]) => Number(port));
  const listened = [...command.matchAll(LISTENS)].map(([, port]) => Number(port));
  const named = [...listened, ...valuesOf(PORT_VARIABLE)].filter((it) => node.ports.includes(it));
  const all = [
    ...proven,
    ...from("its command or environment", named, true).filter(({ port }) => !NOT_HTTP.has(port)),
    ...from("its ports or expose", node.ports),
    ...from("its command or environment", [...listened, ...valuesOf(PORT_VARIABLE)]),
    ...from("EXPOSE in its Dockerfile", tcp(exposed)),
    ...from("EXPOSE in its image", tcp(ofImage)),
    ...from("its image's usual port", usual, true),
  ];
  // A health check may use a management port beside the published one.
  const isDeclared = ({ port }: HttpPort): boolean => node.ports.includes(port);
  const aside = [...valuesOf(ASIDE_VARIABLE), METRICS_PORT].filter((it) => !named.includes(it));
  const isAside = ({ port }: HttpPort): boolean => aside.includes(port);
  const ordered = [...all.filter(isDeclared), ...all.filter((found) => !isDeclared(found))];
  const last = ordered
    .filter(isAside)
    .map(({ port }) => ({ port, evidence: "a port for metrics or administration", isHttp: false }));
  return [...ordered.filter((found) => !isAside(found)), ...last];
}

/** Nothing tells these two ports of one service apart. */
export function isAsLikely(one: HttpPort, other: HttpPort): boolean {
  return (
    one.port !== other.port && one.evidence === other.evidence && rankOf(one) === rankOf(other)
  );
}

/** A stack's certificate is rarely one that a client trusts, so plain HTTP comes first. */
function rankOf({ port, isHttp }: HttpPort): number {
  return port % 1_000 === 443 ? 2 : Number(!isHttp);
}
