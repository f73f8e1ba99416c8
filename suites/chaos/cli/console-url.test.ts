/**
 * The web console can measure a system by requesting a URL. The request must go through the tunnel
 * of the chosen site, and an HTTP error must count as a failure.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import t from "tap";
import { probeClientOf } from "../../../chaos/uses/cluster/console/latency-probe.ts";
import type { ClusterSpec, Rig } from "../../../harness/rig/rig.ts";

await t.test("the console requests a URL through the tunnel of a site", async (t) => {
  const server = createServer(({ url }, reply) => reply.writeHead(url === "/ok" ? 200 : 500).end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => void server.close());
  const dialled: unknown[] = [];
  const tunnel: Rig["tunnel"] = (site, to) => {
    dialled.push([site, to]);
    return connect((server.address() as AddressInfo).port, "127.0.0.1");
  };
  const request = async (url: string) => {
    const session = probeClientOf({ tunnel } as Rig, {} as ClusterSpec, url)?.dial("b");
    const ending = await new Promise((done) => session?.invoke("touch", [], done));
    session?.close();
    return ending;
  };
  t.match(await request("http://app:8080/ok"), { kind: "ok" });
  t.same(dialled, [["b", { address: "app", port: 8_080 }]]);
  t.match(await request("http://app:8080/broken"), { kind: "fail" });
});
