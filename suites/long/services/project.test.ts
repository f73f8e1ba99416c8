/** A live cluster of a project that has several files, secrets in odd places and a service to leave out. */
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { docker, skipWithoutDocker as skip } from "../../support/docker.ts";
import { withProtected } from "../../support/protected-stack.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(2 * options.timeout);

const PROJECT = {
  ".env": "COMPOSE_FILE=compose.yml:local.yml\nWORD=open-sesame-7",
  "compose.yml": `include: [store.yml]
services:
  db: { volumes: [data:/data, /dev/shm:/dev/shm], ports: [6379, 6379/udp], depends_on: [updater] }
  updater: { image: redis:7.2-alpine, volumes: [/var/run/docker.sock:/var/run/docker.sock] }
volumes: { data: {} }`,
  "store.yml": `services:
  db:
    build: .
    entrypoint: sh /entrypoint redis-server --requirepass "$WORD"
    image: localhost/faultline-test-seeded`,
  "local.yml": "services: { db: { environment: { API_TOKEN: in-override-7 } } }",
  Dockerfile: "FROM redis:7.2-alpine\nCOPY seed /data/",
  seed: "first\n",
};

await t.test("its members get what Compose would give them", options, (t) => {
  const folder = t.testdir(PROJECT);
  const flags = "--guest ./compose.yml --without updater";
  return withProtected(
    t,
    folder,
    async (stack) => {
      stack.env["COMPOSE_FILE"] = "compose.yml:local.yml:faultline.yml";
      const inDb = async (script: string): Promise<string> =>
        stack.inMember(await stack.redundant(), "db", script);
      await stack.up();
      const script = 'read -r seed </data/seed; echo "$seed $API_TOKEN"; redis-cli ping';
      t.match(await inDb(script), /^first in-override-7\nNOAUTH/);
      t.equal(await inDb("REDISCLI_AUTH=open-sesame-7 redis-cli ping"), "PONG");
      t.equal(await stack.compose("ps -aq updater"), "");
      const containers = (await stack.compose("ps -aq")).split("\n");
      const mounts = await docker(
        "inspect",
        "-f",
        "{{range .Mounts}} {{.Name}}{{end}}",
        ...containers,
      );
      t.notMatch(mounts, /\b[\da-f]{64}\b/, "no container has an anonymous volume");

      // The hand-over runs again in the same container, and then in one of a new image.
      const rootOf = (): Promise<string> =>
        stack.compose("exec -T host-a cat /.faultline/members/db/root");
      const before = await rootOf();
      appendFileSync(join(folder, ".env"), "\nFAULTLINE_FAILURE_TIMEOUT=3s");
      await stack.up();
      t.equal(await rootOf(), before);
      t.match(
        await stack.compose("exec -T controller sh -c", "cat /state/config/*"),
        /"lease": 29\d\d/,
      );
      appendFileSync(join(folder, "seed"), "second\n");
      await stack.compose("build db");
      await stack.up();
      const seed = `/.faultline/roots/whole/${await rootOf()}/data/seed`;
      t.equal(await stack.compose(`exec -T host-a cat ${seed}`), "first\nsecond");
    },
    flags,
  );
});
