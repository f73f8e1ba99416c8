/** How a compose service becomes a guest, as far as that needs no Docker. */
import { chmodSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import * as v from "valibot";
import { notesOn } from "../../../../chaos/cli/start/init/protect.ts";
import {
  type Config,
  configSchema,
  type ServiceConfig,
} from "../../../../harness/docker/file/deployment.ts";
import {
  type ImageConfig,
  requireCompose,
  requireEngine,
} from "../../../../harness/systems/vm/guests/service/engine.ts";
import {
  changedSettings,
  fingerprintOf,
} from "../../../../harness/systems/vm/guests/service/fingerprint.ts";
import { launchOf } from "../../../../harness/systems/vm/guests/service/launch.ts";
import { outlineOf } from "../../../../harness/systems/vm/guests/service/outline.ts";
import { identityOf } from "../../../../harness/systems/vm/guests/service/prepare/identity.ts";
import { bootMountsOf } from "../../../../harness/systems/vm/guests/service/prepare/mounts.ts";
import {
  problemsOfPorts,
  problemsOfProject,
  problemsOfPublished,
  problemsOfSettings,
  problemsOfSource,
  problemsOfVolumes,
} from "../../../../harness/systems/vm/guests/service/refusals.ts";

const IMAGE: ImageConfig = {
  Entrypoint: ["start"],
  Cmd: ["serve"],
  Env: [],
  WorkingDir: "",
  User: "",
  StopSignal: "SIGINT",
  Volumes: ["/data/"],
  ExposedPorts: ["5432/tcp", "53/udp"],
};
const configOf = (services: object): Config => v.parse(configSchema, { name: "shop", services });
const serviceOf = (db: object): ServiceConfig => configOf({ db }).services["db"] as ServiceConfig;
const redact = (text: string): string => text.replaceAll("1234", "[secret]");

await t.test("volumes and data folders are mirrored, and other mounts are not", async (t) => {
  const folder = t.testdir({ file: "" });
  const mirrored = (...volumes: object[]): readonly string[] =>
    launchOf("db", serviceOf({ volumes }), IMAGE).mirrored;
  t.same(mirrored({ type: "volume", target: "/wal" }), ["/data", "/wal"]);
  t.same(mirrored({ type: "bind", source: folder, target: "/data" }), ["/data"]);
  t.same(mirrored({ type: "bind", source: folder, target: "/database" }), ["/data"]);
  t.same(mirrored({ type: "bind", source: join(folder, "file"), target: "/data/a" }), ["/data"]);
  t.match(problemsOfVolumes(mirrored({ type: "tmpfs", target: "/data" })), [/no volume/]);
  const mount = (path: string): string => `1 2 8:1 /volumes/x/_data /guest${path} rw - ext4`;
  t.same(bootMountsOf(["/a b"], mount("/a\\040b")), [{ path: "/a b", folder: "%2Fa%20b" }]);
  t.throws(() => bootMountsOf(["/a"], mount("/new")), /has a volume at \/new/);
});

await t.test("the command and the user follow Docker's rules", async (t) => {
  t.has(launchOf("db", serviceOf({}), IMAGE), { command: ["serve"], stopSignal: "INT" });
  t.same(launchOf("db", serviceOf({ entrypoint: ["own"] }), IMAGE).command, []);
  const accounts = { passwd: "app:x:70:71::/home/app:", group: "ssl:x:9:other,app" };
  const as = (user: string): object => identityOf({ user, addedGroups: [] }, accounts);
  t.same(as("app"), { uid: 70, gid: 71, groups: [71, 9], home: "/home/app" });
  t.same(as("5:ssl"), { uid: 5, gid: 9, groups: [9], home: "/" });
  t.throws(() => as("nobody"), /no user nobody/);
});

await t.test("the protocol follows from the port", async (t) => {
  const outline = (db: object, image = IMAGE): object => outlineOf(serviceOf(db), image, undefined);
  t.same(outline({ expose: ["80-81"] }), { client: "postgres://vm:5432", ports: [80, 81, 5432] });
  t.has(outline({ expose: [5433], command: ["-p", "5433"] }), { client: "postgres://vm:5433" });
  t.has(outline({}, { ...IMAGE, ExposedPorts: ["27017/tcp"] }), { client: "tcp://vm:27017" });
});

await t.test("only a server's own setting moves its client port", async (t) => {
  const cases = {
    "nats://vm:4222": { expose: [8222], command: "-js -m 8222" },
    "nats://vm:4333": { command: "--http_port 8222 --port 4333" },
    "postgres://vm:5432": { expose: [80], command: "postgres -c max_connections=800" },
    "postgres://vm:5433": { command: "postgres -c port=5433", environment: { PGPORT: "5434" } },
    "postgres://vm:5434": { environment: { PGPORT: "5434" } },
    "mysql://vm:3307": { command: "--mysqlx-port=33070 --port=3307" },
    "redis://vm:6379": { environment: { PGPORT: "5434" } },
    "redis://vm:6400": { environment: { REDIS_ARGS: "--port 6400" } },
    "etcd://vm:2379": { expose: [2380], command: "etcd --listen-peer-urls http://0.0.0.0:2380" },
    "etcd://vm:4001": { command: "etcd --listen-client-urls=http://0.0.0.0:4001" },
  };
  const image = { ...IMAGE, ExposedPorts: [] };
  for (const [client, db] of Object.entries(cases))
    t.has(outlineOf(serviceOf(db), image, client.split(":")[0]), { client }, client);
});

await t.test("no other service may mount a part of the data folder", async (t) => {
  const mounting = (source: string): object => ({
    volumes: [{ type: "bind", source, target: "/data" }],
  });
  const problems = (source: string): readonly string[] =>
    problemsOfProject("db", configOf({ db: mounting("/shop/pg"), backup: mounting(source) }), [
      "/data",
    ]);
  t.match(problems("/shop/pg/wal"), [/backup shares its volume/]);
  t.same(problems("/shop/pg-dumps"), []);
});

await t.test("init names the mounts and settings that it replaces", async (t) => {
  const notes = (db: object): string => {
    const settings = serviceOf(db);
    const launch = launchOf("db", settings, IMAGE);
    return notesOn({ name: "db", settings, launch, leftOutPorts: [7_001] }).join(" ");
  };
  const mount = { type: "bind", source: t.testdir(), target: "/data/certs" };
  t.match(notes({ volumes: [mount] }), "without your files: /data/certs.");
  t.notMatch(notes({ volumes: [{ ...mount, read_only: true }] }), "/data/certs");
  t.match(notes({}), /not forwarded.*: 7001\./);
  t.match(notes({ logging: {}, shm_size: "1g" }), "will not apply: logging, shm_size.");
});

await t.test("a service that cannot work is refused", async (t) => {
  const problems = (db: object): readonly string[] => problemsOfSettings(serviceOf(db), redact);
  t.same(problems({ privileged: false, command: ["1234"] }), []);
  t.match(problems({ network_mode: "host", scale: 2 }), [/network_mode/, /2 replicas/]);
  t.match(problems({ pre_start: [{ command: ["chown"] }] }), [/has pre_start/]);
  t.match(problems({ entrypoint: ["1234"] }), [/holds a secret/]);
  t.match(problemsOfPorts([7000, 7001]), [/port 7001/]);
  const volumes = [{ type: "volume", source: "data", target: "/data" }];
  const config = configOf({ db: { volumes }, controller: { volumes } });
  t.match(problemsOfProject("db", config, ["/data"]), [/service controller/, /shares its volume/]);
  const ports = [{ target: 1, published: "6380" }];
  t.match(
    problemsOfPublished(configOf({ cache: { ports } }), configOf({ "switch-a": { ports } })),
    [/FAULTLINE_PORT /],
  );
});

/** An environment whose `docker` takes its replies from variables. */
function fakeDocker(t: Test): Record<string, string> {
  const PATH = t.testdir({
    docker: '#!/bin/sh\necho "$REPLY"\nfor word; do [ "$word" != "$FAILS" ] || exit 1; done',
  });
  chmodSync(join(PATH, "docker"), 0o755);
  return { PATH };
}

await t.test("an unfit engine is refused", async (t) => {
  const env = fakeDocker(t);
  await t.resolves(requireEngine(env));
  await t.rejects(requireEngine({ ...env, REPLY: '["name=rootless"]' }), /rootless/);
  await t.rejects(requireEngine({ ...env, FAILS: "--device=/dev/fuse" }), {
    message: /has no \/dev\/fuse/,
  });
  await t.rejects(requireCompose(["docker"], { ...env, REPLY: "v2.9.0" }), /2\.9\.0 cannot/);
  await t.resolves(requireCompose(["docker"], { ...env, REPLY: "2.100.0-desktop.1" }));
});

await t.test("only a change of a copied setting outdates the generated file", async (t) => {
  const print = (db: string, tag = "17"): ReturnType<typeof fingerprintOf> =>
    fingerprintOf(
      {
        service: "db",
        compose: `services: { db: { image: "pg:$TAG", ${db} } }`,
        override: "",
        dockerfile: "",
      },
      { VALUE_TAG: tag },
    );
  t.same(changedSettings(print(""), print("command: other, environment: [A=1]")), []);
  t.same(changedSettings(print("user: a"), print("ports: [1]", "18")), ["image", "user", "ports"]);
});

await t.test("an included service and a dependency with a profile are refused", async (t) => {
  const text = "include: [other.yml]\nservices: { web: { image: web } }";
  t.match(problemsOfSource("db", text).join(), /included file/);
  t.same(problemsOfSource("web", text), []);
  const db = { depends_on: { vault: { condition: "service_started" } } };
  const problems = (vault: object) => problemsOfProject("db", configOf({ db, vault }), []).join();
  t.match(problems({ profiles: ["full"] }), /vault has a profile/);
  t.equal(problems({}), "");
});
