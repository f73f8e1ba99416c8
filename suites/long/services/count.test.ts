/** A request file's `COUNT` on real servers of MySQL and MongoDB. */
import { mkdirSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import {
  counterOf,
  ODD_NAMES,
  oddCounts,
  PASSWORD,
  scratchFolder,
  startServer,
  testMysql,
} from "../../support/counted-stores.ts";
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

for (const isReplicaSet of [false, true]) {
  const kind = isReplicaSet ? "a replica set" : "a server with a login";
  await t.test(`MongoDB: every collection of ${kind}`, options, async (t) => {
    const folder = scratchFolder(t);
    mkdirSync(join(folder, "data"));
    const mode = isReplicaSet ? ["--replSet=set"] : ["--auth"];
    const server = [programOf("mongodb", "mongod"), `--dbpath=${folder}/data`, "--nounixsocket"];
    await startServer(t, [...server, "--bind_ip=127.0.0.1", ...mode], /[Ww]aiting for connections/);
    const shell = programOf("mongosh", "mongosh");
    const root = JSON.stringify({ user: "root", pwd: PASSWORD, roles: ["root"] });
    const start = isReplicaSet
      ? "rs.initiate(); while (!db.hello().isWritablePrimary) sleep(50);"
      : `db.getSiblingDB("admin").createUser(${root}); db.getSiblingDB("admin").auth("root", ${root}.pwd);`;
    await execa(shell, ["--quiet", "--eval", start + FILL], {
      env: { HOME: folder, ...OFFLINE },
    });
    const counter = (env: NodeJS.ProcessEnv) =>
      counterOf(folder, [shell, process.execPath], { ...OFFLINE, ...env })();
    const user = { MONGO_INITDB_ROOT_USERNAME: "root" };
    const login = { ...user, MONGO_INITDB_ROOT_PASSWORD_FILE: join(folder, "secret") };
    const all = { ...oddCounts(), log: 1, "shop.orders": 3, "admin.orders": 0 };
    t.strictSame(await counter(isReplicaSet ? {} : login), all);
    const refused = await counter({ ...user, MONGO_INITDB_ROOT_PASSWORD: "swordfish" });
    t.match(refused, { error: /^cannot count the rows of db .*Authentication failed/ });
    t.notMatch(refused, { error: /swordfish/ });
  });
}
