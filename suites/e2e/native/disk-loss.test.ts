/** One psql connection keeps its transaction while each disk of the pair fails in turn. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { execa } from "execa";
import t from "tap";
import { startCluster } from "../../../chaos/index.ts";
import { waitFor } from "../../support/command.ts";
import { needsMount } from "../../support/native.ts";
import { clientTool, serverFile } from "../../support/plain-postgres.ts";
import { needs } from "../../support/servers.ts";

t.setTimeout(300_000);

const NEEDS = needsMount().skip === false ? needs("postgres") : needsMount();
const ROWS = 20_000;
const fill = (table: string) =>
  `CREATE TABLE ${table} AS SELECT n, md5(n::text) FROM generate_series(1, ${ROWS}) n`;
const verify = (table: string) => `SELECT count(*) FROM ${table} WHERE md5 = md5(n::text)`;

await t.test("a transaction outlives both disks", NEEDS, async (t) => {
  const out = mkdtempSync(join(tmpdir(), "faultline-disk-loss-"));
  const cluster = await startCluster({ guest: "postgres", seed: 1, failureTimeout: "3s", out });
  t.teardown(async () => {
    await cluster.close();
    rmSync(out, { recursive: true });
  });
  const [vm] = cluster.clients;
  if (vm === undefined) throw new Error("the VM has no address");
  await clientTool("psql", vm, [
    "-c",
    fill("one"),
    "-c",
    fill("two"),
    "-c",
    "CREATE TABLE log (n int)",
  ]);
  // Dropping a database forces a checkpoint, so the next boot has no reason to read those tables.
  await clientTool("psql", vm, ["-c", "CREATE DATABASE scratch", "-c", "DROP DATABASE scratch"]);
  const announced = () =>
    cluster.events().filter(({ what, state }) => what === "vm" && state === "announced");
  await cluster.operate({ operator: "switch-over", on: "active" });
  await waitFor(() => announced().length === 2);
  await cluster.waitFor("redundant", "60s");

  const address = ["-h", vm.address, "-p", `${vm.port}`, "-U", "postgres"];
  const env = { PATH: serverFile().path };
  const psql = execa("psql", [...address, "-XAt", "-v", "ON_ERROR_STOP=1"], {
    env,
    reject: false,
    stderr: "inherit",
  });
  t.teardown(() => void psql.kill());
  const lines = createInterface({ input: psql.stdout })[Symbol.asyncIterator]();
  const sql = async (statement: string): Promise<unknown> => {
    psql.stdin.write(`${statement};\n`);
    return (await lines.next()).value;
  };
  const untilState = (derived: string) => {
    const from = cluster.events().length;
    return waitFor(() =>
      cluster
        .events()
        .slice(from)
        .some((event) => event.derived === derived),
    );
  };

  t.equal(await sql("BEGIN"), "BEGIN");
  t.equal(await sql("INSERT INTO log VALUES (1)"), "INSERT 0 1");
  const redirected = untilState("redirect");
  const swap = await cluster.inject({ fault: "break-disk", on: "active", replace: true });
  await redirected;
  t.equal(await sql(verify("one")), `${ROWS}`, "a cold table is read from the peer");
  await swap.heal();
  await cluster.waitFor("redundant", "90s");
  const standalone = untilState("simplex");
  await cluster.inject({ fault: "break-disk", on: "standby" });
  await standalone;
  t.equal(await sql(verify("two")), `${ROWS}`, "another is read from the new disk");
  t.equal(await sql("COMMIT"), "COMMIT");
  t.equal(await clientTool("psql", vm, ["-XAtc", "SELECT n FROM log"]), "1");
  t.equal(announced().length, 2, "no further boot");
});
