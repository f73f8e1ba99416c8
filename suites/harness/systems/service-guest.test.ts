/** How a compose service becomes a guest, as far as that needs no Docker. */
import { chmodSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import * as v from "valibot";
import { redactJson } from "../../../chaos/run/compose/service-run.ts";
import {
  type Config,
  configSchema,
  type ServiceConfig,
} from "../../../harness/bed/containers/deployment.ts";
import {
  type ImageConfig,
  requireCompose,
  requireEngine,
} from "../../../harness/systems/vm/guests/service/engine.ts";
import {
  changedSettings,
  fingerprintOf,
} from "../../../harness/systems/vm/guests/service/fingerprint.ts";
import { launchOf } from "../../../harness/systems/vm/guests/service/launch.ts";
import { identityOf } from "../../../harness/systems/vm/guests/service/prepare/identity.ts";
import { bootMountsOf } from "../../../harness/systems/vm/guests/service/prepare/mounts.ts";
import { outlineOf } from "../../../harness/systems/vm/guests/service/read-service.ts";
import {
  problemsOfPorts,
  problemsOfProject,
  problemsOfPublished,
  problemsOfSettings,
  problemsOfVolumes,
} from "../../../harness/systems/vm/guests/service/refusals.ts";

const IMAGE: ImageConfig = {
  Entrypoint: ["start"],
  Cmd: ["serve"],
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

await t.test("a service that cannot work is refused", async (t) => {
  const problems = (db: object): readonly string[] => problemsOfSettings(serviceOf(db), redact);
  t.same(problems({ privileged: false, command: ["1234"] }), []);
  t.match(problems({ network_mode: "host", scale: 2 }), [/network_mode/, /2 replicas/]);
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

await t.test("a secret is hidden in a record's texts, and its numbers stay", async (t) => {
  const json = JSON.stringify({ at: 1234, why: 'said "1234"', warnings: ["[1234]"] }, null, 2);
  t.same(JSON.parse(redactJson(json, redact)), {
    at: 1234,
    why: 'said "[secret]"',
    warnings: ["[[secret]]"],
  });
});
