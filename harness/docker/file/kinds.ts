/**
 * Guesses from images, names and commands what each service of a compose file is: the application,
 * a data store, a proxy, a tool or a one-off task. The guesses guide the suggestions of `faultline
 * init`, the wait for set-up containers, and the search for the primary.
 */

import type { StackNode } from "./deployment.ts";
import { builtFrom } from "./dockerfile.ts";

/** Matches a name that has one of the words between its separators. */
export function wordsIn(words: string): RegExp {
  return new RegExp(`(?<![a-z])(${words.trim().split(/\s+/).join("|")})(?![a-z])`, "i");
}

/** In the order in which they are tried: `redis-commander` is no store. */
const KINDS = {
  /** It only shows or copies what a store holds. */
  viewer: wordsIn(`adminer pg(admin|web|hero|badger) pev phpmyadmin pma mongo-?express dbgate
    redis-?(commander|insight) cloudbeaver exporter backups? kafka-?ui kafdrop akhq etcdkeeper
    postgres-meta`),
  tool: wordsIn(`mail(hog|pit|dev|catcher|crab|slurper|server)? smtp(4dev)? postfix inbucket greenmail
    prometheus grafana alertmanager loki promtail tempo jaeger(tracing)? zipkin otel opentelemetry
    kibana logstash filebeat fluent(d|-bit) telegraf cadvisor netdata dozzle portainer watchtower
    autoheal flower bull-?board swagger(api)? keycloak vault consul eureka localstack azurite
    wiremock mockserver selenium ngrok cloudflared certbot tika gotenberg clamav ollama`),
  proxy: wordsIn(`nginx openresty caddy traefik haproxy envoy varnish kong pgbouncer pgpool pgcat
    proxysql twemproxy toxiproxy socat`),
  store: wordsIn(`postgres(ql)? postgis timescale(db)? pgvecto(r|-rs) pgautoupgrade paradedb patroni
    spilo citus mysql mariadb percona mssql sql-?server azure-sql-edge oracle(db)? cockroach(db)?
    mongo(db)? couchdb cassandra scylla(db)? dynamodb redis valkey keydb dragonfly(db)? memcached
    etcd zookeeper kafka redpanda rabbitmq nats pulsar activemq mosquitto emqx elasticsearch
    opensearch solr meilisearch typesense qdrant weaviate chroma(db)? milvus clickhouse influxdb
    neo4j minio seaweedfs`),
} as const;
const STORE_NAME = /^(.*[-_])?(db|database|cache|broker)$/i;

export type Kind = keyof typeof KINDS | "app";

/** The name of the image, or of the base image if the service builds its own. No tag. */
export function imageNameOf({ image = "", config }: StackNode): string {
  const name = config.build === undefined ? image : builtFrom(config).base;
  return name.replace(/@.*/, "").replace(/:[^/]*$/, "");
}

/** `web` for the services `web1` and `web-2`. */
export function stemOf({ service }: StackNode): string {
  return service.replace(/[-_]?\d+$/, "");
}

export function kindOf(node: StackNode): Kind {
  const kinds = Object.keys(KINDS) as (keyof typeof KINDS)[];
  const image = imageNameOf(node);
  const name = stemOf(node);
  // A service's name must match as a whole: `redis-api` may be the application.
  const named = kinds.find((kind) => KINDS[kind].exec(name)?.[0] === name);
  const kind = named ?? kinds.find((kind) => KINDS[kind].test(image));
  return kind ?? (STORE_NAME.test(name) && node.config.build === undefined ? "store" : "app");
}

/** A store, other than those that never keep an application's data in files. */
export function keepsData(node: StackNode): boolean {
  const isVolatile = /memcached|sentinel/.test(`${imageNameOf(node)} ${commandOf(node)}`);
  return kindOf(node) === "store" && !isVolatile && !isTask(node);
}

export function commandOf({ config }: StackNode): string {
  return [config.entrypoint ?? [], config.command ?? []].flat().join(" ");
}

const SERVERS = {
  etcd: /^etcd/,
  redis: /^(redis|valkey)(-stack(-server)?|-sentinel)?$/,
  postgres:
    /^((vchord-)?postgres|postgresql(-repmgr)?|postgis|timescaledb(-ha)?|pgvecto(r|-rs)|pgautoupgrade|paradedb|citus|spilo.*|patroni)$/,
  mysql: /^(mysql(-server)?|mariadb(-galera)?|percona(-server|-xtradb-cluster)?)$/,
  nats: /^nats$/,
} as const;

/** The built-in protocol of the server in the node's image. */
export function protocolOf(node: StackNode): string | undefined {
  // One image may hold several servers.
  if (/^(\S*\/)?etcd /.test(commandOf(node))) return "etcd";
  if (kindOf(node) === "proxy") return undefined;
  const name = imageNameOf(node).replace(/.*\//, "");
  return Object.entries(SERVERS).find(([, pattern]) => pattern.test(name))?.[0];
}

/**
 * If a client's URL names a proxy, the servers that may be behind it, possibly none. Null if the
 * node seems to be a server itself.
 */
export function serversBehind(
  node: StackNode,
  scheme: string,
  others: readonly StackNode[],
): readonly StackNode[] | null {
  const isRelay = /\betcd (grpc-proxy|gateway)\b/.test(commandOf(node));
  if (protocolOf(node) === scheme && !isRelay) return null;
  const servers = others.filter((node) => !isTask(node) && protocolOf(node) === scheme);
  return servers.length > 0 || kindOf(node) === "proxy" ? servers : null;
}

const CLIENT =
  /\b(psql|pg_dump(all)?|pg_restore|pgbench|(redis|valkey)-cli|etcdctl|(mysql|mariadb)(-?dump)?(?= -))\b/;
const SERVER = /(redis|valkey)-(server|sentinel)|docker-entrypoint|pg_ctl|exec (postgres|etcd)\b/;
const TASK = wordsIn(String.raw`set-?up init(iali[sz]er?|db)? migrat\w+ seed(er|s)? bootstrap
  create\w* provision\w* fixtures? install(er)? flyway liquibase`);
export const WORKER = wordsIn(`workers? consumers? celery sidekiq scheduler cron beat queue`);

/**
 * Nothing marks it as a service that keeps running: it has no port, health check or policy that
 * restarts it after a success.
 */
export function mayBeTask(node: StackNode): boolean {
  const { restart = "no", healthcheck, labels } = node.config;
  const isKept = !/^(no|on-failure)/.test(restart) || labels["faultline.job"] === "false";
  const isIdle = /sleep inf|tail -f|while (true|:)/.test(commandOf(node));
  return !isKept && !isIdle && node.ports.length === 0 && healthcheck?.test == null;
}

/** A job, or what looks like one: by its name, or as a database's image that runs its client. */
export function isTask(node: StackNode): boolean {
  const command = commandOf(node);
  const isClient = CLIENT.test(command) && !SERVER.test(command) && protocolOf(node) !== undefined;
  return node.isJob || isClient || (mayBeTask(node) && TASK.test(node.service));
}

/**
 * Whether a test without this service would miss the user's application. That is a service of no
 * other kind which has its own build or a data volume, which depends on or names a store, or which
 * is the only such service that keeps running.
 */
export function isApplication(service: string, nodes: readonly StackNode[]): boolean {
  const node = nodes.find((other) => other.service === service);
  if (node === undefined || kindOf(node) !== "app") return false;
  const words = Object.values(node.config.environment).flatMap((it) => it?.split(/[^\w.-]+/) ?? []);
  const used = [...node.dependsOn, ...words];
  const stores = nodes.filter((other) => kindOf(other) === "store");
  const hasStore = stores.some(({ aliases }) => aliases.some((name) => used.includes(name)));
  const hasData = node.config.volumes.some(
    (mount) => mount.type === "volume" && mount["read_only"] !== true,
  );
  const candidates = nodes.filter((other) => kindOf(other) === "app" && !isTask(other));
  const isOnly = !isTask(node) && candidates.every((other) => other.service === service);
  return node.config.build !== undefined || hasStore || hasData || isOnly;
}
