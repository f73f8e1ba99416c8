/**
 * On an overloaded machine, a call to Toxiproxy's API may never arrive. The harness then replaces
 * the link's proxy, and the link must keep its port. A front server drops the calls here.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import t from "tap";
import { createEmbeddedServer } from "../../../harness/bed/proxy/embedded/server.ts";
import { createProxyLinks } from "../../../harness/bed/proxy/proxy-links.ts";
import { freePort } from "../../support/guest.ts";

await t.test("the replacement gets the port of a proxy that was never disabled", async (t) => {
  const api = createEmbeddedServer();
  let isDropping = false;
  const front = createServer((request, response) => {
    if (request.url === "/proxies") isDropping = false;
    if (isDropping) request.socket.destroy();
    else api.emit("request", request, response);
  });
  await once(front.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(front.address() as AddressInfo).port}`;
  const links = createProxyLinks(url);
  t.teardown(async () => {
    await links.sweep("link");
    front.close().closeAllConnections();
  });
  const listen = { address: "127.0.0.1", port: await freePort() };
  await links.create([{ name: "link", listen, upstream: { ...listen, port: 1 }, delayMs: 0 }]);

  isDropping = true;
  await links.cut("link", "blackhole", "both");
  await links.mend("link");
  t.match(await (await fetch(`${url}/proxies`)).json(), {
    link: { enabled: false },
    "link-x": { enabled: true },
  });
});
