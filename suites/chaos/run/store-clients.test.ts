/** A kept cluster's commands open each store with the login that its service is given. */
import { execFileSync } from "node:child_process";
import { chmodSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { clientOf } from "../../../chaos/run/compose/store-clients.ts";
import type { StackNode } from "../../../harness/docker/file/deployment.ts";

type Variables = Readonly<Record<string, string>>;

const CLIENT = '#!/bin/sh\necho "$(basename "$0") $* $PGPASSWORD$MYSQL_PWD"\n';

function nodeOf(service: string, image: string, environment: Variables = {}): StackNode {
  const config = { environment, labels: {}, restart: "always" };
  return { name: service, service, image, config } as unknown as StackNode;
}

/** The client's name, its arguments and its password. Each variable `…_FILE` names a file. */
function opened(t: Test, image: string, variables: Variables): string {
  const files = { psql: CLIENT, mariadb: CLIENT, user: "ann\n", password: "open sesame\n" };
  const cwd = t.testdir(files);
  for (const client of ["psql", "mariadb"]) chmodSync(join(cwd, client), 0o755);
  const { script = "false" } = clientOf(nodeOf("db", image, variables)) ?? {};
  t.notMatch(script, /sesame|'/, "it shows no secret, and fits into single quotes");
  const env = { ...variables, PATH: `${cwd}:/usr/bin:/bin` };
  return execFileSync("sh", ["-c", script], { cwd, env, encoding: "utf8" }).trim();
}

await t.test("a login may come from files", async (t) => {
  const ofPostgres = { POSTGRES_USER_FILE: "user", POSTGRES_PASSWORD_FILE: "password" };
  t.equal(opened(t, "postgres:16", ofPostgres), "psql -U ann  open sesame");
  const ofRoot = { MYSQL_ROOT_PASSWORD_FILE: "password" };
  t.equal(opened(t, "mariadb:11", ofRoot), "mariadb -u root open sesame");
});

await t.test("with a random root password, the application's user logs in", async (t) => {
  const user = { MARIADB_USER: "shop", MARIADB_PASSWORD: "sesame" };
  const variables = { MARIADB_RANDOM_ROOT_PASSWORD: "1", ...user };
  t.equal(opened(t, "mariadb:11", variables), "mariadb -u shop sesame");
});

await t.test("PostgreSQL is found under other names, and an application is left out", async (t) => {
  const variables = { POSTGRES_PASSWORD: "sesame" };
  for (const image of ["real-postgres", "tensorchord/pgvecto-rs:pg14", "paradedb/paradedb"])
    t.match(clientOf(nodeOf("main", image))?.script, /^psql/, image);
  t.match(clientOf(nodeOf("db", "own/image", variables))?.script, "psql");
  for (const image of ["own/image", "postgrest/postgrest", "supabase/postgres-meta"])
    t.equal(clientOf(nodeOf("api", image)), undefined, image);
  t.equal(clientOf(nodeOf("api", "own/image", variables)), undefined);
});
