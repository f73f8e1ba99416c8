/** What a member writes outside its volumes is on the mirror too, until its settings change. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { edit, eventually, withProtected } from "../../support/protected-stack.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(2 * options.timeout);

/** PUT stores a file at the request's path. It listens once its health check has run. */
const STORE = `const fs = require("fs");
require("net").createServer().listen(9000);
const server = require("http").createServer(({ method, url }, reply) => {
  if (method === "PUT") fs.writeFileSync(url, "stored", { flush: true });
  reply.end(fs.existsSync(url) ? fs.readFileSync(url) : "missing");
});
setInterval(() => server.listening || !fs.existsSync("/scratch/checked") || server.listen(8080), 100);`;

const PROJECT = {
  "compose.yml": `services:
  db:
    image: node:24-slim
    command: node /store.cjs
    init: true
    expose: [8080]
    secrets: [{ source: word, uid: "1000", mode: 0400 }]
    ulimits: { nofile: 900 }
    extra_hosts: ["own:127.0.0.9", "machine:host-gateway"]
    healthcheck: { test: 'test "$$(cat /switch)" = on && : >/scratch/checked || sleep 777', interval: 1s, timeout: 1s }
    volumes: [/data, ./store.cjs:/store.cjs, ./site:/site, ./note:/note, ./switch:/switch:ro,
      scratch:/scratch, ./site/page:/page:ro]
volumes: { scratch: { driver_opts: { type: tmpfs, device: tmpfs } } }
secrets: { word: { environment: WORD } }`,
  "compose.override.yml": "services: { db: { environment: { EDITION: $EDITION } } }",
  "store.cjs": STORE,
  site: { page: "own", folder: {} },
  ".env": "WORD=open-sesame",
  note: "own",
  switch: "off",
};
const WRITTEN = ["/in-layer", "/data/file", "/site/upload", "/note", "/scratch/file"];

await t.test(
  "files survive a failover wherever they are, except on a tmpfs",
  { ...options },
  (t) => {
    const folder = t.testdir(PROJECT);
    return withProtected(t, folder, async (stack) => {
      const send = async (method: string, paths = WRITTEN): Promise<string> => {
        const origin = `http://127.0.0.1:${await stack.port("switch-a", 8_080)}`;
        return (
          await Promise.all(
            paths.map(async (path) => (await fetch(origin + path, { method })).text()),
          )
        ).join(" ");
      };
      await stack.compose("up -d controller switch-a switch-b");
      await eventually(async () =>
        (await stack.compose("logs controller")).includes(
          "waiting for port 8080 of db (open: 9000)",
        ),
      );
      edit(folder, "switch", "off", "on");
      await stack.up();
      const active = await stack.redundant();
      t.equal(await send("GET", ["/site/page", "/note"]), "own own");
      t.match(
        await send("GET", ["/proc/self/limits", "/etc/hosts"]),
        /open files +900 .*\n[\d.]+ machine\n127.0.0.9 own\n/s,
      );
      t.not(
        await stack.compose("exec -T host-a sh -c", "ulimit -n"),
        "900",
        "the host keeps its limit",
      );
      const script = `node -e 'fs.renameSync("/site/folder", "/site/moved")' && echo new >/site/page && cat /page && stat -c %u /run/secrets/word`;
      t.equal(await stack.inMember(active, "db", script), "new\n1000");
      t.notMatch(
        await stack.inMember(active, "db", "busybox ps"),
        /sleep 777$/m,
        "a hung check is killed",
      );
      await send("PUT");
      await stack.compose(`kill host-${active}`);
      t.equal(await eventually(() => send("GET")), "stored stored stored stored missing");
      t.same(
        [readdirSync(join(folder, "site")), readFileSync(join(folder, "note"), "utf8")],
        [["folder", "page"], "own"],
      );

      await stack.compose("down");
      await stack.up();
      t.equal(
        await eventually(() => send("GET")),
        "stored stored stored stored missing",
        "down keeps the layer",
      );
      t.notMatch(await stack.faultline("status"), "new writable layer");

      edit(folder, "compose.yml", "node /store.cjs", "node /store.cjs again");
      await stack.up();
      t.equal(await eventually(() => send("GET")), "missing stored stored stored missing");
      t.match(await stack.compose("logs host-a host-b"), "files outside volumes were dropped");
      t.match(await stack.faultline("status"), "new writable layer");
    });
  },
);

const POSTGRES = `services:
  db:
    image: postgres:18
    user: "65534:65534"
    command: postgres
    tmpfs: /fast
    environment: { POSTGRES_PASSWORD: open-sesame }
    volumes: [./pg:/var/lib/postgresql, ./passwd:/etc/passwd:ro]`;

await t.test(
  "a start refuses a move of the data or the port, and gives a bound folder to its user",
  { ...options },
  (t) => {
    const folder = t.testdir({
      "compose.yml": POSTGRES,
      pg: {},
      passwd: "owner:x:65534:65534::/tmp:\n",
    });
    return withProtected(t, folder, async (stack) => {
      const refused = {
        "-D /fast/pg": "-D puts its data in /fast/pg, on a tmpfs",
        "-p 5433": "port has changed from 5432 to 5433",
      };
      for (const [flag, why] of Object.entries(refused)) {
        edit(folder, "compose.yml", "command: postgres", `command: postgres ${flag}`);
        await t.rejects(stack.compose("up -d --wait host-a"));
        t.match(await stack.compose("logs host-a"), why);
        edit(folder, "compose.yml", ` ${flag}`, "");
      }
      await stack.up();
      t.equal(
        await stack.inMember(await stack.redundant(), "db", "test -O $PGDATA && id -u"),
        "65534",
      );
    });
  },
);
