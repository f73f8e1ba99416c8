import { assertGates, startCluster } from "faultline";
import t from "tap";
import { start } from "../service.mjs";

t.setTimeout(300_000);

await t.test("orders survive a crash of the database's host", async (t) => {
  const cluster = await startCluster({ name: "orders/crash", guest: "postgres" });
  t.teardown(() => cluster.close());
  const [at] = cluster.clients;
  const service = await start(`postgres://postgres@${at.address}:${at.port}/postgres`);
  t.teardown(() => service.stop());

  const confirmed = [];
  let next = 0;
  const customers = setInterval(async () => {
    const id = `/orders/${next++}`;
    const put = () => fetch(service.url + id, { method: "PUT" });
    const response = await cluster.measure(put).catch(() => null);
    if (response?.ok) confirmed.push(id);
  }, 25);
  t.teardown(() => clearInterval(customers));

  await cluster.inject({ fault: "kill-host", on: "active" });
  await cluster.waitFor("served");
  // Wait for ten more orders, or 15 s. The gate below fails a service that stays away.
  const wanted = confirmed.length + 10;
  const deadline = Date.now() + 15_000;
  await cluster.waitFor(() => confirmed.length >= wanted || Date.now() > deadline);

  const expected = [...confirmed];
  const signal = AbortSignal.timeout(15_000);
  const list = await cluster
    .measure(() => fetch(`${service.url}/orders`, { signal }))
    .catch(() => null);
  if (t.equal(list?.status, 200, "the service is back")) {
    const stored = new Set(await list.json());
    t.same(
      expected.filter((id) => !stored.has(id)),
      [],
      "no confirmed order is lost",
    );
  }
  assertGates(await cluster.finish("served"), { maxDowntimeMs: "10s", maxLostWrites: 0 });
});
