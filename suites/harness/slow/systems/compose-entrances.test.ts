/**
 * `faultline init` guesses from a compose file which URL clients should send their requests to
 * (`entrancesOf`). Each case lists a file's services in a YAML shorthand, and the expected URL.
 */
import { chmodSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import * as v from "valibot";
import { parse } from "yaml";
import { configSchema } from "../../../../harness/docker/file/deployment.ts";
import { nodesOf } from "../../../../harness/docker/file/stack.ts";
import {
  entrancesOf,
  startersOf,
} from "../../../../harness/servers/external/entrances/starters.ts";

const dir = t.testdir({
  docker: `#!/bin/sh\ncase "$*" in *" example/pulled") echo '[{"Architecture":"amd64","Config":{"ExposedPorts":{"53/udp":{},"7070/tcp":{}}}}]';; *) exit 1;; esac\n`,
  Caddyfile: "example.org\n# reverse_proxy app:1\nreverse_proxy app:7400\n",
  Dockerfile: `ARG NODE=24
FROM --platform=$BUILDPLATFORM node:\${NODE} AS base
ENV PORT=4100
expose 9229 \\
  # The application
  $PORT
FROM base AS dev
FROM nginx:1 AS static
FROM php:8-fpm AS php
EXPOSE 9000
FROM postgres:18 AS db
FROM scratch
EXPOSE 6060/tcp
`.replaceAll("\n", "\r\n"),
});
chmodSync(join(dir, "docker"), 0o755);

/**
 * Expands the shorthand to the form that Compose prints: ` | ` separates services, `needs` is
 * `depends_on`, and `stage` builds that stage of the Dockerfile above.
 */
function nodes(services: string) {
  const text = services
    .replace(/ports: \[(.*?)\]/g, (all) => all.replace(/\d+/g, "{ target: $& }"))
    .replace(/needs: \[(.*?)\]/g, "depends_on: { $1 }")
    .replace(/(?<=depends_on: \{[\w, -]*)[\w-]+/g, "$&: {}")
    .replace(
      /stage: (\w*)/g,
      (_, it: string) => `build: { context: "${dir}"${it && `, target: ${it}`} }`,
    )
    .replaceAll(" | ", "\n");
  return nodesOf(v.parse(configSchema, { name: "x", services: parse(text) as unknown }));
}

const DB = "db: { image: postgres:18, ports: [5432] }";
const CASES: Readonly<Record<string, readonly [services: string, url: string | undefined]>> = {
  "an unusual port": [
    `app: { image: x/app, ports: [4711], needs: [db] } | ${DB}`,
    "http://app:4711",
  ],
  "no port": [`app: { image: x/app, needs: [db] } | ${DB}`, undefined],
  "ports of other protocols": [
    "one: { image: x/a, ports: [9092] } | two: { image: x/b, ports: [27017] } | game: { image: x/c, ports: [25565] }",
    undefined,
  ],
  "a debugger's port": ["app: { stage: dev, ports: [9229, 4100] }", "http://app:4100"],
  "side tools": [
    `mail: { image: axllent/mailpit, ports: [1025, 8025] } | admin: { image: dpage/pgadmin4, ports: [80], needs: [db] } | bot: { image: x/bot } | ${DB}`,
    undefined,
  ],
  "a health check": [
    `app: { image: x/app, healthcheck: { test: [CMD, curl, "localhost:7100/up"] } }`,
    "http://app:7100",
  ],
  "a health check on a management port": [
    `app: { image: x/app, ports: [8080], healthcheck: { test: [CMD, curl, "http://localhost:9990"] } }`,
    "http://app:8080",
  ],
  "a proxy's label": [
    `app: { image: x/app, labels: { traefik.http.services.a.loadbalancer.server.port: "7200" } }`,
    "http://app:7200",
  ],
  "another service's URL, and the API before its front end": [
    `frontend: { image: x/ui, ports: [3000], environment: { API: "http://orders:7300/v1" } } | orders: { image: x/o, environment: { DSN: "pg://me@db/x" } } | ${DB}`,
    "http://orders:7300",
  ],
  "a command": ["app: { image: x/app, command: serve -b 0.0.0.0:8001 }", "http://app:8001"],
  "the last stage of a Dockerfile": ["app: { stage: }", "http://app:6060"],
  "a stage's inherited variable": ["app: { stage: dev }", "http://app:4100"],
  "an image that the engine has": [
    `app: { image: example/pulled, needs: [db] } | ${DB}`,
    "http://app:7070",
  ],
  "a well-known image": [`blog: { image: "ghost:5" } | ${DB}`, "http://blog:2368"],
  "FastCGI behind a web server": [
    "app: { stage: php, ports: [9000] } | web: { stage: static }",
    "http://web:80",
  ],
  "the proxy of an unpublished application": [
    "app: { image: x/app, expose: [8000] } | edge: { image: nginx, ports: [443, 80], needs: [app] }",
    "http://edge:80",
  ],
  "a proxy that routes by host name": [
    "app: { image: x/app, expose: [8000] } | edge: { image: caddy, ports: [80], needs: [app] }",
    "http://app:8000",
  ],
  "a balancer of twins": [
    "web1: { image: x, ports: [5000] } | web2: { image: x, ports: [5000] } | lb: { image: haproxy, ports: [80], needs: [web1, web2] }",
    "http://lb:80",
  ],
  "a proxy's configuration": [
    `app: { image: x/app } | edge: { image: caddy, ports: [80], volumes: [{ type: bind, source: "${dir}/Caddyfile" }] }`,
    "http://app:7400",
  ],
  "several unusual ports": [
    `app: { image: x, ports: [7349, 7350], needs: [db] } | ${DB}`,
    "http://app:7349",
  ],
  "the user interface of a server without HTTP": [
    `engine: { image: x, needs: [db] } | engine-ui: { image: y, ports: [8080] } | ${DB}`,
    undefined,
  ],
  "one image in three roles": [
    "dcs: { image: patroni, command: etcd --name a } | haproxy: { image: patroni, ports: [5000] } | pg1: { image: patroni } | pg2: { image: patroni }",
    "postgres://pg1,pg2",
  ],
  "an application in a web server's image": [
    `site: { image: x/php-nginx, ports: [8080], needs: [db] } | ${DB}`,
    "http://site:8080",
  ],
  "a worker's metrics": [`worker: { image: x/app, ports: [8000], needs: [db] } | ${DB}`, undefined],
  "a database with its viewer": [`ui: { image: adminer, ports: [8080] } | ${DB}`, "postgres://db"],
  "a built replica": [`${DB} | copy: { stage: db, needs: [db] }`, "postgres://db,copy"],
  "a balancer of databases without a client": [
    "lb: { image: haproxy, ports: [5000], needs: [one] } | one: { image: mongo }",
    undefined,
  ],
  "MariaDB, and its client as a task": [
    "db: { image: mariadb } | dump: { image: mariadb, command: mariadb-dump -h db, needs: [db] }",
    "mysql://db",
  ],
};

await t.test("the URL is the application's, or there is none", async (t) => {
  for (const [name, [services, url]] of Object.entries(CASES))
    t.equal((await entrancesOf(nodes(services), { PATH: dir }))[0]?.url, url, name);
});

await t.test("every port is offered, and a tie is marked", async (t) => {
  const app = (name: string, settings: string): string =>
    `${name}: { image: x, needs: [db], ${settings} }`;
  const ports = 'environment: { PORT: "7700", METRICS_PORT: "8081" }';
  for (const [services, expected] of [
    [app("app", `ports: [8081, 7700], ${ports}`), "app:7700 app:8081"],
    [app("app", "ports: [9464, 4567]"), "app:4567 app:9464"],
    [app("app", "ports: [3000, 8080, 443]"), "app:3000= app:8080= app:443"],
    [`${app("blog", "ports: [3000]")} | ${app("wiki", "ports: [80]")}`, "blog:3000= wiki:80="],
  ]) {
    const found = await entrancesOf(nodes(`${services} | ${DB}`), { PATH: dir });
    const isTie = found.slice(1).some(({ isTied }) => isTied);
    const shown = found.map(
      ({ url, isTied }) => url.replace(/.*\//, "") + (isTie && isTied ? "=" : ""),
    );
    t.equal(shown.join(" "), expected);
  }
});

await t.test("an installer in the application's image is no candidate", async (t) => {
  const site = `site: { image: wordpress, ports: [80], needs: [db] } | ${DB}`;
  for (const job of [
    "tool: { image: wordpress, command: php install.php, needs: [site, db] }",
    "wp: { image: wordpress:cli, needs: [site, db] }",
  ]) {
    const found = await entrancesOf(nodes(`${job} | ${site}`), { PATH: dir });
    t.same(
      found.map(({ url }) => url),
      ["http://site:80"],
      job,
    );
  }
  const called = "api: { image: tomcat, command: run } | other: { image: tomcat, needs: [api] }";
  const found = await entrancesOf(nodes(called), { PATH: dir });
  t.ok(
    found.some(({ url }) => url === "http://api:8080"),
    "a service that another calls stays",
  );
});

await t.test("set-up containers and a database's clients get no scenario", async (t) => {
  const all = nodes(
    [
      DB,
      `copy: { image: postgres, command: "psql -h db; exec postgres" }`,
      "load: { image: postgres, command: psql -h db -f rows.sql }",
      "create-buckets: { image: x }",
      "init-api: { image: x, ports: [80] }",
    ].join("\n"),
  );
  t.same(
    startersOf(all).map(({ name }) => name),
    ["db", "copy", "init-api"],
  );
});
