/** Real MySQL, MongoDB and RabbitMQ as protected services, seen by a client outside Docker. */
import t, { type Test } from "tap";
import type { ClusterStatus } from "../../../chaos/uses/cluster/control/control.ts";
import { waitFor } from "../../support/command.ts";
import { skipWithoutDocker } from "../../support/docker.ts";
import { type Connect, OutsideClient, type Span } from "../../support/outside/client.ts";
import { eventually, type ProtectedStack, withProtected } from "../../support/protected-stack.ts";
import { type OpenStore, openMongodb, openMysql, openRabbitmq } from "./server-clients.ts";
import { projectOf, type ServerImage, skipWithoutPackages } from "./server-images.ts";

const options = { skip: skipWithoutDocker || skipWithoutPackages, timeout: 600_000 };
t.setTimeout(3 * options.timeout);

const WRITES = 50;

interface Server extends ServerImage {
  readonly open: OpenStore;
  readonly flags?: string;
}

const SERVERS: readonly Server[] = [
  {
    name: "mysql",
    volumes: ["/var/lib/mysql"],
    exposed: "3306 33060",
    port: 3_306,
    open: openMysql,
  },
  {
    name: "mongodb",
    volumes: ["/data/db", "/data/configdb"],
    exposed: "27017",
    port: 27_017,
    open: openMongodb,
  },
  {
    name: "rabbitmq",
    volumes: ["/var/lib/rabbitmq"],
    owned: ["/etc/rabbitmq", "/var/log/rabbitmq"],
    exposed: "4369 5671 5672 15691 15692 25672",
    port: 61_613,
    open: openRabbitmq,
    flags: "--option client=tcp://vm:5672",
  },
];

const lengthOf = ({ from, to }: Span): number => Math.round(to - from);

async function statusOf(stack: ProtectedStack): Promise<ClusterStatus> {
  return JSON.parse(await stack.faultline("status --json")) as ClusterStatus;
}

/** Kills the active host, and compares the incident with the client's own times. */
async function comparesIncident(t: Test, stack: ProtectedStack, client: OutsideClient) {
  const writesMore = (since = performance.now()): Promise<unknown> =>
    waitFor(() => client.writesSince(since) >= WRITES);
  const active = await stack.redundant();
  await writesMore();
  const calmAt = performance.now();
  await writesMore();
  // A client knows each end of an outage only to within its ordinary gap.
  const ownMs = lengthOf(client.longestGapSince(calmAt));
  const killedAt = performance.now();
  await stack.compose(`kill host-${active}`);
  await writesMore();
  const incident = await eventually(async () => {
    const last = (await statusOf(stack)).incidents?.at(-1);
    return last?.isUnchecked === true || last?.isLowerBound !== true ? last : null;
  });
  const silenceMs = lengthOf(client.longestSilenceSince(killedAt));
  const reportedMs = Math.round(incident.downtimeBySiteMs["a"] ?? Number.NaN);
  const isUnchecked = incident.isUnchecked === true;
  const excessMs = reportedMs - silenceMs;
  t.ok(
    (isUnchecked ? excessMs : Math.abs(excessMs)) <= incident.resolutionMs + ownMs,
    `no reply for ${silenceMs} ± ${ownMs} ms; reported ${isUnchecked ? "as not checked, at least " : ""}${reportedMs} ± ${incident.resolutionMs} ms`,
    { incident },
  );
  await stack.compose(`start host-${active}`);
}

async function survivesKill(t: Test, stack: ProtectedStack, { open, port: inner }: Server) {
  await stack.up();
  const port = await stack.port("switch-a", inner);
  const acknowledged: string[] = [];
  let count = 0;
  const connect: Connect = () => {
    const store = open(port);
    const write = async (): Promise<void> => {
      count += 1;
      const entry = `entry-${count};`;
      await store.add(entry);
      acknowledged.push(entry);
    };
    return { ...store, write };
  };
  const client = new OutsideClient(() => connect({ address: "127.0.0.1", port }));
  await comparesIncident(t, stack, client).finally(() => client.stop());
  const reader = open(port);
  const stored = await reader.login.then(reader.all).finally(reader.close);
  const lost = acknowledged.filter((entry) => !stored.includes(entry));
  t.same(lost, [], `none of ${acknowledged.length} entries is lost`);
  await stack.redundant();
  const events = await stack.compose("logs host-a host-b");
  t.match(events, "guest-mounted", "the log still has the hosts' events");
  t.notOk((await statusOf(stack)).alerts?.some(({ code }) => code === "no-replies"));
}

for (const server of SERVERS) {
  await t.test(`${server.name} survives a kill, and its status is true`, { ...options }, (t) =>
    withProtected(
      t,
      t.testdir(projectOf(server)),
      (stack) => survivesKill(t, stack, server),
      server.flags,
    ),
  );
}
