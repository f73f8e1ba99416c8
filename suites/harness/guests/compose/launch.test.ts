/** How the members of a compose guest start, and what is refused before they do. */
import { chmodSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import {
  changedSettings,
  fieldsIn,
  fingerprintOf,
} from "../../../../harness/guests/compose/manifest/fingerprint.ts";
import { peersOf } from "../../../../harness/guests/compose/manifest/manifest.ts";
import { manifestOf, problemsOfMembers } from "../../../../harness/guests/compose/plan/launch.ts";
import { planPorts } from "../../../../harness/guests/compose/plan/ports.ts";
import { identityOf } from "../../../../harness/guests/compose/prepare/identity.ts";
import { loginOf } from "../../../../harness/guests/compose/prepare/login.ts";
import {
  problemsOfChecks,
  problemsOfFiles,
  withoutSecrets,
} from "../../../../harness/guests/compose/project/inherited.ts";
import {
  problemsOfProject,
  problemsOfPublished,
} from "../../../../harness/guests/compose/project/refusals.ts";
import { requireCompose, requireEngine } from "../../../../harness/guests/compose/read/engine.ts";
import type { ComposeGuest } from "../../../../harness/guests/compose/read/members.ts";
import { guestOf, POSTGRES, REDIS, single, textOf } from "../../../support/compose-guest.ts";

const plan = (guest: ComposeGuest) => manifestOf(guest, planPorts(guest, "", []));
const after = (name: string, condition: string): object => ({
  depends_on: { [name]: { condition: `service_${condition}` } },
});

await t.test("the command, the check and the user follow Docker's rules", async (t) => {
  const Healthcheck = { Test: ["CMD", "ping"], Interval: 2e9, Retries: 7 };
  const launch = (db: object) =>
    plan(single(db, { ...POSTGRES, StopSignal: "SIGINT", Healthcheck })[1]).members[0];
  t.has(launch({}), { command: ["postgres"], stopSignal: "INT" });
  t.same(launch({ entrypoint: ["own"] })?.command, []);
  t.has(launch({ healthcheck: { timeout: "1m30s" } })?.health, {
    command: ["ping"],
    intervalMs: 2_000,
    timeoutMs: 90_000,
    retries: 7,
  });
  for (const healthcheck of [{ disable: true }, { test: ["NONE"] }])
    t.notOk(launch({ healthcheck })?.health);
  t.same(launch({ cap_drop: ["ALL"], cap_add: ["chown"] })?.capabilities, ["CAP_CHOWN"]);
  const accounts = { passwd: "app:x:70:71::/home/app:", group: "ssl:x:9:other,app" };
  const as = (user: string): object => identityOf({ user, addedGroups: [] }, accounts);
  t.same(as("app"), { uid: 70, gid: 71, groups: [71, 9], home: "/home/app" });
  t.same(as("5:ssl"), { uid: 5, gid: 9, groups: [9], home: "/" });
  t.throws(() => as("nobody"), /no user nobody/);
});

await t.test("members start in order, and know those on their networks", async (t) => {
  const services = {
    app: {
      ...after("schema", "completed_successfully"),
      restart: "always",
      networks: { front: null },
    },
    schema: after("db", "healthy"),
    db: {
      healthcheck: { test: ["CMD-SHELL", "true"] },
      networks: { default: { aliases: ["pg"] } },
    },
    worker: {},
    assets: {},
  };
  const guest = guestOf(services, { images: { db: POSTGRES } });
  const manifest = plan(guest);
  const { members } = manifest;
  const peers = members.map((member) => peersOf(member, manifest));
  t.match(members, [
    { name: "db", job: "no", setUpPorts: [5_432] },
    { name: "schema", job: "yes", needs: { db: "healthy" } },
    { name: "app", job: "no", needs: { schema: "completed" } },
    { name: "worker", job: "no" },
    { name: "assets", job: "maybe" },
  ]);
  t.match(peers[1], { db: ["db", "pg"] });
  t.same(peers[2], { app: ["app", "shop-app-1"] });
  t.same(problemsOfMembers(guest), []);
  t.match(textOf(problemsOfMembers(guestOf({ ...services, db: {} }))), "db, which has no check");
  t.match(problemsOfProject(guestOf(services, { listed: ["app", "db"] })), [{ add: "schema" }]);
});

await t.test("what cannot work is refused, with the choice that avoids it", async (t) => {
  t.doesNotThrow(() => single({ privileged: false, command: ["1234"] }));
  t.throws(() => single({ network_mode: "host", scale: 2 }), /network_mode.*2 replicas/s);
  const services = { db: {}, app: {}, proxy: { pre_start: [{}] } };
  t.throws(() => guestOf(services), { code: "BAD_SCENARIO", hint: /--without proxy\n/ });
  t.throws(() => guestOf(services, { listed: ["db", "proxy"] }), {
    code: "BAD_SCENARIO",
    hint: /--guest '\.\/compose\.yml#db'\n/,
  });
  const beside = (others: object): string =>
    textOf(problemsOfProject(single(after("vault", "started"), POSTGRES, others)[1]));
  t.equal(beside({ vault: {} }), "");
  t.match(beside({ vault: {}, controller: {} }), "service controller");
  const [, needy] = single(after("vault", "started"));
  t.match(problemsOfProject({ ...needy, inactive: ["vault"] }), [
    { text: /vault, whose profile is off/, add: "vault" },
  ]);
  const publishing = (name: string) =>
    guestOf({ [name]: { ports: [{ target: 1, published: "6380" }] } });
  t.match(problemsOfPublished(publishing("cache"), publishing("switch-a").config), [
    /FAULTLINE_PORT /,
  ]);
});

await t.test("no secret is copied into faultline.yml", async (t) => {
  const folder = t.testdir({
    "compose.yml": `services: { db: { healthcheck: { test: 'ping $WORD $$HOME' }, entrypoint: 'run "-w $WORD"' } }`,
  });
  const layers = [{ file: join(folder, "compose.yml"), folder }];
  const guestWith = (db: object) => ({ ...single(db, POSTGRES, {}, folder)[1], layers });
  const checked = guestWith({
    entrypoint: ["run", "-w 1234"],
    command: ["1234"],
    environment: { A: "1234" },
    healthcheck: { test: ["CMD-SHELL", "ping 1234 $HOME"] },
  });
  t.match(JSON.stringify(plan(checked)), "1234");
  t.notMatch(
    JSON.stringify(withoutSecrets(plan(checked), checked, { VALUE_WORD: "1234" })),
    "1234",
  );
  t.same([...problemsOfFiles(checked), ...problemsOfChecks(checked, { VALUE_WORD: "1234" })], []);
  t.match(textOf(problemsOfChecks(checked, {})), /its health check.*its entrypoint/);
  t.match(textOf(problemsOfFiles({ ...guestOf({ web: {} }), layers })), "remote file");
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
        layers: [`services: { db: { image: "pg:$TAG", ${db} } }`],
        dockerfile: "",
      },
      { VALUE_TAG: tag },
    );
  t.same(changedSettings(print(""), print("command: other, environment: [A=1]")), []);
  t.same(fieldsIn("services:\r  db:\r    user: a\r", "db"), { user: "a" }, "old line ends");
  t.same(changedSettings(print("user: a"), print("ports: [1]", "18")), ["image", "user", "ports"]);
});

await t.test("Redis's password is found in a file or a variable", async (t) => {
  const password = (script: string, environment = {}): string | undefined =>
    loginOf(single({ command: [script], environment }, REDIS)[0].invocation, (path) =>
      path === "/run/word" ? "open sesame" : "",
    ).redisPassword;
  t.equal(password('--requirepass "$(cat $WORD_FILE)"', { WORD_FILE: "/run/word" }), "open sesame");
  t.equal(password('--requirepass "$(cat "$WHERE")"', { WHERE: "/run/word" }), "open sesame");
  t.equal(password("--requirepass $(</run/word)"), "open sesame");
  t.equal(password("--requirepass `cat /run/word`"), "open sesame");
  t.equal(password("", { VALKEY_EXTRA_FLAGS: "--requirepass flag" }), "flag");
  t.equal(password("--requirepass $WORD", { WORD: "variable" }), "variable");
  t.equal(password("--requirepass $(vault read word)"), undefined);
});
