import { join } from "node:path";
import t, { type Test } from "tap";
import {
  type ClusterNumber,
  reserveClusterNumber,
} from "../../../harness/bed/local/cluster-number.ts";
import { listeningIn } from "../../../harness/bed/local/leftovers.ts";
import { proxyNameOf } from "../../../harness/bed/local/link-names.ts";
import { findOnPath, findProxy, type ProxySource } from "../../../harness/bed/proxy/find-proxy.ts";
import type { ProxyLinks } from "../../../harness/bed/proxy/proxy-links.ts";
import { type SpawnedProxy, spawnProxy } from "../../../harness/bed/proxy/proxy-server.ts";
import { pairMembersOf } from "../../../harness/systems/pair/members.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { type Client, type EchoServer, eventually, openClient, startEcho } from "../local/echo.ts";

// The first run ever builds the server.
t.setTimeout(240_000);

export const MEMBERS = pairMembersOf({ quorum: "one", switches: "one" });
export const LOOK_MS = 100;
export const REAL = await findProxy({ env: process.env, onProgress: (line) => t.comment(line) });
const EMBEDDED = await findProxy({ env: { FAULTLINE_TOXIPROXY: "embedded" } });
export const SOURCES: readonly (readonly [string, ProxySource])[] = [
  ["toxiproxy", REAL],
  ...newerRelease(),
  ["embedded", EMBEDDED],
];

function newerRelease(): readonly (readonly [string, ProxySource])[] {
  const path = findOnPath("toxiproxy-2.13", process.env["PATH"]);
  if (path !== null) return [["toxiproxy 2.13", { kind: "binary", path, version: null }]];
  const why = "needs toxiproxy-2.13 on PATH, which .ci/build-toxiproxy builds";
  if (process.env["FAULTLINE_REQUIRE_TOOLS"] === "1") throw new Error(why);
  t.pass("toxiproxy 2.13", { skip: why });
  return [];
}

interface Bench {
  readonly number: ClusterNumber;
  readonly proxy: SpawnedProxy;
  readonly links: ProxyLinks;
  readonly name: string;
  /** The proxy side. */
  readonly link: Endpoint;
  readonly upstream: Endpoint;
  readonly echo: EchoServer;
  readonly open: () => Promise<Client>;
}

/** A server of its own, the links of a whole cluster, an echo server behind the first. */
export async function setUp(t: Test, source: ProxySource, first: number): Promise<Bench> {
  const number = await reserveClusterNumber(MEMBERS, first);
  const [plan] = number.plan.links;
  if (plan === undefined) throw new Error("a cluster has links");
  const echo = await startEcho(plan.upstream);
  const proxy = await spawnProxy(source, {
    api: number.plan.proxyApi,
    logFile: join(t.testdir({}), "toxiproxy.log"),
    trash: null,
    env: process.env,
  });
  t.teardown(async () => {
    // An assertion after the test's end would not count; an error does.
    const alive = await proxy.stop();
    await echo.close();
    await number.release();
    const left = [...alive, ...listeningIn(number.plan.number)];
    if (left.length > 0) throw new Error(`left: ${left.join(", ")}`);
  });
  await proxy.ready();
  await proxy.links.create(
    number.plan.links.map((it) => ({ name: proxyNameOf(it), ...it, delayMs: 0 })),
  );
  const open = async (): Promise<Client> => {
    const client = await openClient(plan.listen);
    t.teardown(() => client.close());
    return client;
  };
  const { links } = proxy;
  const name = proxyNameOf(plan);
  return { number, proxy, links, name, link: plan.listen, upstream: plan.upstream, echo, open };
}

export async function echoes(client: Client, text: string): Promise<boolean> {
  client.send(text);
  return eventually(() => client.received().endsWith(text));
}
