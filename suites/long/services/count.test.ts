/** A request file's `COUNT` on real servers of MySQL and MongoDB. */
import { mkdirSync, rmSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import t, { type Test } from "tap";
import { nextId } from "../../../harness/workload/requests/ids.ts";
import {
  counterOf,
  ODD_NAMES,
  oddCounts,
  PASSWORD,
  scratchFolder,
  startServer,
  testMysql,
} from "../../support/counted-stores.ts";
import {
  figuresIn,
  type Run,
  type Store,
  tableIn,
  testContents,
} from "../../support/store-contents.ts";
import { PACKAGES, skipWithoutPackages } from "./server-images.ts";

t.setTimeout(900_000);
const options = { skip: skipWithoutPackages, timeout: 300_000 };
const programOf = (name: string, program: string) => join(PACKAGES ?? "", name, "bin", program);

await t.test("MySQL: every table of every database", options, async (t) => {
  const folder = scratchFolder(t);
  const mysqld = programOf("mysql", "mysqld");
  const common = ["--no-defaults", `--datadir=${folder}/data`, `--user=${userInfo().username}`];
  await execa(mysqld, [...common, "--initialize-insecure"]);
  const listen = ["--skip-networking", "--mysqlx=OFF", `--socket=${folder}/socket`];
  await startServer(t, [mysqld, ...common, ...listen], /ready for connections/);
  await testMysql(t, folder, programOf("mysql-client", "mysql"));
});

/** In a container, mongosh does so itself. */
const OFFLINE = { MONGOSH_FORCE_DISABLE_TELEMETRY_FOR_TESTING: "1" };
const FILL = `
const shop = db.getSiblingDB("shop");
for (const name of ${JSON.stringify(ODD_NAMES)}) shop.getCollection(name).insertOne({});
shop.orders.insertMany([{}, {}, {}]);
shop.createView("recent", "orders", []);
shop.createCollection("log", { capped: true, size: 4096 });
shop.log.insertOne({});
db.getSiblingDB("admin").createCollection("orders");`;

async function testDocuments(t: Test, look: Store["look"], run: Run) {
  const fill: Store["fill"] = (rows) =>
    run(`db.accounts.deleteMany({}); db.accounts.insertMany(${JSON.stringify(rows)}.map((row, index, all) =>
      ({ _id: row.owner + (all[index - 1]?.owner === row.owner ? "-again" : ""), ...row, seen: new Date(row.seen) })))`);
  await testContents(t, { look, fill });
  const id = nextId();
  await run(`const kinds = { big: Long("9223372036854775807"), long: Long("5"), price: Decimal128("1.5"), nan: NaN, flag: true };
    db.kinds.insertMany([{ ...kinds }, { ...kinds, deep: [{ id: Long("${id}") }], upload: BinData(0, btoa("x".repeat(9999) + "${id}")) }]);
    db.many.insertMany(Array.from({ length: 25000 }, (_, n) => ({ n })));`);
  const seen = await look();
  const kinds = tableIn(seen, "kinds");
  t.equal(figuresIn(kinds, "sum"), "0 0 10 3 0 0 0 0");
  t.match(kinds.rowsWithIds, [
    { big: "9223372036854775807", deep: [{ id }], upload: new RegExp(`^#\\w+ ${id}$`) },
  ]);
  t.hasStrict(tableIn(seen, "many").columns.get("n"), {
    filled: 25_000,
    lowest: 0,
    highest: 24_999,
  });
}

for (const isReplicaSet of [false, true]) {
  const kind = isReplicaSet ? "a replica set" : "a server with a login";
  await t.test(`MongoDB: every collection of ${kind}`, options, async (t) => {
    const folder = scratchFolder(t);
    mkdirSync(join(folder, "data"));
    const mode = isReplicaSet ? ["--replSet=set"] : ["--auth"];
    const port = isReplicaSet ? 27_018 : 27_017;
    t.teardown(() => rmSync(`/tmp/mongodb-${port}.sock`, { force: true }));
    const server = [programOf("mongodb", "mongod"), `--dbpath=${folder}/data`, `--port=${port}`];
    await startServer(t, [...server, "--bind_ip=127.0.0.1", ...mode], /[Ww]aiting for connections/);
    const shell = programOf("mongosh", "mongosh");
    const root = JSON.stringify({ user: "root", pwd: PASSWORD, roles: ["root"] });
    const start = isReplicaSet
      ? "rs.initiate(); while (!db.hello().isWritablePrimary) sleep(50);"
      : `db.getSiblingDB("admin").createUser(${root}); db.getSiblingDB("admin").auth("root", ${root}.pwd);`;
    const run = (script: string) =>
      execa(shell, ["--quiet", `--port=${port}`, "--eval", script], {
        env: { HOME: folder, ...OFFLINE },
      });
    await run(start + FILL);
    const counter = (env: NodeJS.ProcessEnv) =>
      counterOf(folder, [shell, process.execPath], { ...OFFLINE, ...env });
    const user = { MONGO_INITDB_ROOT_USERNAME: "root" };
    const login = { ...user, MONGO_INITDB_ROOT_PASSWORD_FILE: join(folder, "secret") };
    const all = { ...oddCounts(), log: 1, "shop.orders": 3, "admin.orders": 0 };
    t.strictSame(await counter(isReplicaSet ? {} : login)(), all);
    const refused = await counter({ ...user, MONGO_INITDB_ROOT_PASSWORD: "swordfish" })();
    t.match(refused, { error: /^cannot count the rows of db .*Authentication failed/ });
    t.notMatch(refused, { error: /swordfish/ });

    const community = {
      MONGODB_INITDB_ROOT_USERNAME: "root",
      MONGODB_INITDB_ROOT_PASSWORD: PASSWORD,
    };
    if (!isReplicaSet) t.strictSame(await counter(community)(), all);
    const { look } = counter(isReplicaSet ? {} : { MONGODB_ROOT_PASSWORD: PASSWORD });
    const logIn = isReplicaSet ? "" : `db.getSiblingDB("admin").auth("root", ${root}.pwd);`;
    await testDocuments(t, look, (script) => run(logIn + script));
  });
}
