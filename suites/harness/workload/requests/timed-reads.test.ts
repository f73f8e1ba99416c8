/** The reads that `faultline limits` times must not be served by a cache of earlier reads. */
import t from "tap";
import type { Endpoint } from "../../../../harness/rig/connection.ts";
import { BY_NUMBER, fileOf, proved, Shop } from "./shop.ts";

async function send(endpoint: Endpoint, count: number): Promise<void> {
  const session = endpoint.dial({});
  for (let sent = 0; sent < count; sent += 1)
    await new Promise((done) => session.invoke("ping", [], done));
  session.close();
}

await t.test("each timed read is for another write, while there is one", async (t) => {
  const shop = new Shop();
  const { load, target } = await proved(t, shop, fileOf(BY_NUMBER));
  await send(load.endpoint(target), 3);
  t.ok(load.hasUnreadWrite());
  await send(load.readEndpoint(target), 4);
  const lines = shop.seen.slice(-4).map(({ line }) => line);
  t.same([new Set(lines.slice(0, 3)).size, lines[3]], [3, lines[0]]);
  t.notOk(load.hasUnreadWrite());
});
