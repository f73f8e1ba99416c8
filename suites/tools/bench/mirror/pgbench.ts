/**
 * The price of the mirror, and of each layer in it: pgbench on several servers, in turns.
 *
 * A layer's figure is the share of throughput that remains after it. In each round the three
 * multiply to the mirror's share of a plain server. Their medians need not.
 * 1. The block device: each write and flush crosses ext4, a loop device, nbdfuse and NBD. This is
 *    the guest's sandbox on nbdkit, against a plain server.
 * 2. One hop for the clients: that sandbox behind Toxiproxy, against the same without it.
 * 3. The two hosts: the mirror, against layer 2. It adds the second copy, checksums, write intents,
 *    leases and the proxy between the hosts, and has Faultline's own switch and NBD server.
 */
import { execa } from "execa";
import { packageRoot } from "../../../../harness/support/package-paths.ts";
import type { Endpoint } from "../../../../node/ports/process-file.ts";
import {
  clientTool,
  transactionsPerSecond,
  withPlainPostgres,
} from "../../../support/plain-postgres.ts";
import type { Bench } from "../bench.ts";
import type { Row } from "../row.ts";
import { type Side, withBothBuilds } from "./builds.ts";
import { type Server, startOnNbdkit, startToxiproxy, startWithStandby } from "./references.ts";
import { inRounds, medianAndRange } from "./rounds.ts";

const SCALE = 8;

type Name =
  | "plain"
  | "device"
  | "proxiedDevice"
  | "mirror"
  | "control"
  | "standby"
  | "proxiedStandby";
type Closable = Pick<Server, "close">;

export async function mirrorPrice(bench: Bench): Promise<readonly Row[]> {
  const started: Closable[] = [];
  const closedLater = <Started extends Closable>(server: Started): Started => {
    started.unshift(server);
    return server;
  };
  try {
    const proxy = closedLater(await startToxiproxy());
    const device = closedLater(await startOnNbdkit()).at;
    const references = {
      standby: closedLater(await startWithStandby()).at,
      proxiedStandby: closedLater(await startWithStandby(proxy)).at,
      device,
      proxiedDevice: await proxy.linkTo(device),
    };
    const use = (mirror: Side, control: Side): Promise<readonly Row[]> =>
      withPlainPostgres((plain) =>
        compare(bench, { plain, ...references, mirror: mirror.at, control: control.at }),
      );
    return await withBothBuilds(bench, "postgres", use, packageRoot());
  } finally {
    for (const server of started) await server.close();
  }
}

async function compare(
  bench: Bench,
  servers: Readonly<Record<Name, Endpoint>>,
): Promise<readonly Row[]> {
  const { proxiedDevice: _sameAsDevice, ...databases } = servers;
  bench.say("mirror-price: loading");
  for (const server of Object.values(databases))
    await clientTool("pgbench", server, ["-i", "-s", `${SCALE}`]);
  await execa("sync");
  bench.say("mirror-price: measuring");
  const seconds = bench.count(2, 10);
  const rounds = await inRounds(bench.count(5, 9), servers, (server) =>
    transactionsPerSecond(server, seconds),
  );
  const ratio = (what: string, name: Name, other: Name): Row =>
    medianAndRange(
      what,
      rounds.map((round) => round[name] / round[other]),
      { unit: "", decimals: 2 },
    );
  const load = `8 clients, scale ${SCALE}, ${rounds.length} rounds of ${seconds} s`;
  return [
    medianAndRange(
      `pgbench, ${load}`,
      rounds.map(({ mirror }) => mirror),
      { unit: "tps" },
    ),
    ratio("… as a share of PostgreSQL with its own synchronous standby", "mirror", "standby"),
    ratio("… with that standby and its clients behind Toxiproxy", "mirror", "proxiedStandby"),
    ratio("Layer 1: the block device", "device", "plain"),
    ratio("Layer 2: one hop for the clients", "proxiedDevice", "device"),
    ratio("Layer 3: the two hosts", "mirror", "proxiedDevice"),
    ratio("Layers 1 to 3 together", "mirror", "plain"),
    ratio("Control: a second cluster of the same build", "control", "mirror"),
  ];
}
