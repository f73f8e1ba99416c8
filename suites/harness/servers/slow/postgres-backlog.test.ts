/**
 * A PostgreSQL commit that waits for its standby holds a connection even after its client has timed
 * out. `Backlog` refuses further writes to a node with too many of them, so that they cannot fill
 * the server and lock out readers.
 */
import t from "tap";
import type { NodeClient } from "../../../../harness/servers/adapter/adapter.ts";
import { Backlog, NotSent } from "../../../../harness/servers/built-in/postgres/backlog.ts";

await t.test("blocked commits stop further writes to their node until they end", async (t) => {
  const sent: string[] = [];
  const client: NodeClient = {
    write: async (key) => sent.push(key),
    read: async () => "value",
    role: async () => "primary",
    close: () => undefined,
  };
  const backlog = new Backlog();
  const connect = (node: string): NodeClient => backlog.limit(client, node, { totalCount: 1 });
  const blocked = [{ totalCount: 56 }, { totalCount: 56 }];
  for (const pool of blocked) await backlog.limit(client, "a", pool).close();
  t.type(await t.rejects(async () => connect("a").write("refused", "")), NotSent);
  t.equal(await connect("a").read("key"), "value");
  await connect("b").write("other node", "");
  for (const pool of blocked) pool.totalCount = 0;
  await connect("a").write("drained", "");
  t.same(sent, ["other node", "drained"]);
});
