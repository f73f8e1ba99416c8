/** Other images than PostgreSQL's as protected services. */
import { copyFileSync } from "node:fs";
import { machine } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { mysql } from "../../../harness/servers/protocols/mysql.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { askGuest } from "../../support/guest.ts";
import {
  eventually,
  type ProtectedStack,
  withProtected,
  writeThrough,
} from "../../support/protected-stack.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(3 * options.timeout);

const MARIADB = `services:
  db: { image: "mariadb:10.11", environment: { MARIADB_ROOT_PASSWORD: open-sesame } }`;

await t.test("MariaDB loses no row through a kill", options, (t) =>
  withProtected(t, t.testdir({ "compose.yml": MARIADB }), async (stack) => {
    await stack.up();
    const active = await stack.redundant();
    const at = { address: "127.0.0.1", port: await stack.port("switch-a", 3_306) };
    const client = await mysql.connect(at, { user: "root", password: "open-sesame" });
    const rows = await writeThrough(
      (row) => client.write(`k${row}`, "x"),
      () => stack.compose(`kill host-${active}`),
    );
    const lost: number[] = [];
    for (const row of rows) if ((await client.read(`k${row}`)) !== "x") lost.push(row);
    await client.close();
    t.same(lost, [], `none of ${rows.length} rows is lost`);
  }),
);

const REDIS = `services:
  db: { image: "redis:7.2-alpine", command: redis-server --appendonly yes --appendfsync always --protected-mode no }`;

await t.test("Redis survives a kill, and a stop lets it save", options, (t) =>
  withProtected(t, t.testdir({ "compose.yml": REDIS }), async (stack) => {
    stack.env["FAULTLINE_DISTANCE"] = "2000km";
    await stack.up();
    const active = await stack.redundant();
    const at = { address: "127.0.0.1", port: await stack.port("switch-a", 6_379) };
    const began = performance.now();
    await askGuest(at, "SET", "far", "x");
    t.ok(performance.now() - began > 20, "a commit crosses the distance twice");
    const rows = await writeThrough(
      (row) => askGuest(at, "APPEND", "rows", `${row},`),
      () => stack.compose(`kill host-${active}`),
    );
    const stored = (await askGuest(at, "GET", "rows")) ?? "";
    t.same(
      rows.filter((row) => !stored.includes(`${row},`)),
      [],
      `none of ${rows.length} rows is lost`,
    );
    await stack.compose(`start host-${active}`);
    await stack.compose("restart --no-deps controller");
    await stack.redundant();
    await askGuest(at, "CONFIG", "SET", "appendfsync", "no");
    await askGuest(at, "SET", "unsynced", "kept");
    await stack.compose("stop");
    t.match(await stack.compose("logs host-a host-b"), "DB saved on disk");
    await stack.up();
    at.port = await stack.port("switch-a", 6_379);
    t.equal(await askGuest(at, "GET", "unsynced"), "kept");
  }),
);

const COUNTER = {
  Dockerfile: `FROM scratch
COPY --chown=70:71 root /
USER app
WORKDIR /data
VOLUME /data
ENTRYPOINT ["/counter"]
CMD ["$it's"]`,
  "compose.yml": `services:
  cache: { image: "redis:7.2-alpine", networks: [back], links: ["db:linked"] }
  db:
    build: .
    container_name: \${NAME:-faultline-counter}
    environment: [WORD=a b]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    secrets: [key]
    networks: { back: { aliases: [store] } }
    ports: ["127.0.0.1::80", "127.0.0.1::81"]
    volumes: ["more:/more data", ./key:/data/settings]
networks: { back: }
volumes: { more: }
secrets: { key: { file: ./key } }`,
  key: "open-sesame",
  ".dockerignore": "*\n!root",
  root: { etc: { passwd: "app:x:70:71::/home/app:" }, lib: {}, data: {}, "more data": {} },
};

await t.test("a built image with musl and no shell keeps its settings", options, async (t) => {
  const folder = t.testdir(COUNTER);
  const loader = `/lib/ld-musl-${machine()}.so.1`;
  await execa("musl-gcc", [
    join(packageRoot(), "suites/long/services/counter.c"),
    "-o",
    join(folder, "root/counter"),
  ]);
  copyFileSync(loader, join(folder, "root", loader));
  const keepsSettings = async (stack: ProtectedStack): Promise<void> => {
    await stack.up();
    const active = await stack.redundant();
    const ask = async (method: string, port: number): Promise<string> =>
      (await fetch(`http://127.0.0.1:${await stack.port("switch-a", port)}`, { method })).text();
    t.match(await ask("POST", 80), "counts=1,1 port=80");
    await stack.compose(`kill host-${active}`);
    t.equal(
      await eventually(() => ask("GET", 81)),
      "counts=1,1 port=81 user=70:71 home=/home/app host=db word=a b argument=$it's files=1 cache=1",
    );
    for (const name of ["db", "store", "linked", "faultline-counter"])
      await t.rejects(
        stack.compose(`exec -T cache redis-cli -h ${name} -p 80 ping`),
        /Protocol error, got "H"/,
        name,
      );
  };
  await withProtected(t, folder, keepsSettings, "--option client=tcp://vm:80");
});
