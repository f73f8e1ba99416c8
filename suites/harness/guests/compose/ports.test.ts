/** The client's port of a compose guest, and its members' ports on its one address. */
import t from "tap";
import {
  clientOf,
  leftOutPortsOf,
  portsOf,
} from "../../../../harness/guests/compose/plan/member-ports.ts";
import { planPorts } from "../../../../harness/guests/compose/plan/ports.ts";
import { problemsOfStart } from "../../../../harness/guests/compose/prepare/start-check.ts";
import { frontNetworksOf } from "../../../../harness/guests/compose/project/host-service.ts";
import { guestOf, POSTGRES, REDIS, single } from "../../../support/compose-guest.ts";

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
  for (const [client, db] of Object.entries(cases))
    t.equal(clientOf(single({ ...db, image: client.split(":")[0] }, {})[0]), client);
  t.same(portsOf(single({ expose: ["80-81"] })[0]), [80, 81, 5432]);
});

await t.test("a start notices a changed port", async (t) => {
  const launch = { mounts: [], portSetting: { protocol: "postgres", port: 5_432, usual: 5_432 } };
  const problems = (port: string): string =>
    problemsOfStart(launch, single({ command: ["-p", port] })[0].invocation, String).join();
  t.equal(problems("5432"), "");
  t.match(problems("5433"), "changed from 5432 to 5433");
});

await t.test("no port is picked from several", async (t) => {
  const broker = { ExposedPorts: ["15691/tcp", "4369/tcp", "5672/tcp"] };
  t.throws(() => planPorts(single({}, broker)[1], "", []), /ports 4369, 5672, 15691, and no known/);
  t.equal(clientOf(single({ expose: [5_672] }, broker)[0]), "tcp://vm:5672");
  t.equal(clientOf(single({ expose: [5_672, 15_672] }, broker)[0]), "");
  t.equal(clientOf(single({}, { ExposedPorts: ["5432/tcp", "6379/tcp"] })[0]), "");
});

await t.test("a port of the cluster is left out, moved or refused", async (t) => {
  const image = { ExposedPorts: ["7000/tcp", "7001/tcp", "9042/tcp"] };
  const [member, guest] = single({ ports: [{ target: 9_042 }] }, image);
  t.same(planPorts(guest, "", []).outline.ports, [9_042, 7_000]);
  t.same(leftOutPortsOf(member), [7_001]);
  const db = { ports: [{ target: 7_001, published: "7001" }] };
  t.same(planPorts(single(db, image)[1], "", []).published, [{ target: 7_400, published: "7001" }]);
  const app = { environment: { STORE: "db:7001" } };
  t.throws(() => planPorts(single(db, image, { app })[1], "", []), /the cluster uses port 7001/);
});

const on80 = (published: string): object => ({ ports: [{ target: 80, published }] });

await t.test("two members can have one port", async (t) => {
  const dump = { command: ["/dump.sh"] };
  const services = { dump, cache: {}, admin: on80("81"), web: on80("80"), db: {} };
  const guest = guestOf(services, { images: { dump: POSTGRES, db: POSTGRES, cache: REDIS } });
  const plan = planPorts(guest, "", [{ address: "localhost", port: 80 }]);
  t.equal(plan.outline.client, "postgres://db:5432", "the client is the server, not its backup");
  t.same(plan.published, [
    { target: 7_400, published: "81" },
    { target: 80, published: "80" },
  ]);
  t.same(frontNetworksOf(guest, plan), {
    clients: {},
    default: { aliases: ["cache", "web", "db"] },
  });
  t.equal(planPorts(guest, "redis://vm", []).client.member.name, "cache");
  t.equal(planPorts(guest, "tcp://web:80", []).client.member.name, "web");
  t.throws(() => planPorts(guest, "tcp://vm:99", []), /no member declares/);
});

await t.test("a service outside cannot call both", async (t) => {
  const plan = (needed: object): unknown =>
    planPorts(
      guestOf(
        { web: on80("80"), admin: on80("81"), proxy: { depends_on: needed } },
        { listed: ["web", "admin"] },
      ),
      "",
      [],
    );
  t.doesNotThrow(() => plan({ web: {} }));
  t.throws(() => plan({ web: {}, admin: {} }), {
    code: "BAD_SCENARIO",
    hint: /compose\.yml#web,admin,proxy/,
  });
});
