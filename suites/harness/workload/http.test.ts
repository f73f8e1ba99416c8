/** The client of an HTTP workload, against a server on loopback. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import t from "tap";
import type { Ending } from "../../../harness/rig/connection.ts";
import { httpEndpoint } from "../../../harness/workload/clients/http.ts";
import { endpointOf } from "./bench.ts";

await t.test("only the expected status is a success, and silence is indeterminate", async (t) => {
  const seen: string[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      seen.push(`${request.method} ${request.url} ${body}`);
      if (request.url !== "/silent") response.writeHead(Number(request.url?.slice(1))).end("x");
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const cluster = endpointOf((server.address() as AddressInfo).port);
  const options = { method: "POST", body: "é", contentType: "text/plain", status: 201 };
  const send = async (path: string, timeoutMs = 10_000): Promise<Ending> => {
    const endpoint = httpEndpoint(new URL(`http://cluster${path}`), options, cluster);
    const session = endpoint.dial({ timeoutMs });
    return new Promise<Ending>((done) => session.invoke("ping", [], done)).finally(() =>
      session.close(),
    );
  };
  t.same(await send("/201"), { kind: "ok", value: null });
  t.same(await send("/503"), { kind: "fail", error: "status 503, expected 201", body: "x" });
  t.same(await send("/silent", 50), { kind: "info", error: "TIMEOUT" });
  t.equal(seen[0], "POST /201 é");
  server.closeAllConnections();
  await once(server.close(), "close");
  t.same(await send("/201"), { kind: "fail", error: "ECONNREFUSED" });
});
