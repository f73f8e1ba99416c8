/** Runs the disaster-recovery tour of docs/guides/pool-and-dr.md on real processes. */

import { readFileSync } from "node:fs";
import t from "tap";
import type { DrStatus } from "../../../harness/record/dr.ts";
import { eventually, openClient } from "../local/echo.ts";
import { json, start, until, up } from "./by-hand.ts";

await t.test("one address serves through a disaster and the failback", async (t) => {
  const { cluster } = await up(t, "tour", "--dr", "20ms");
  await until(t, "the first copy is complete", /"streaming"/);
  const { address = "", port = 0 } = cluster.clients[0] ?? {};
  const ask = async (command: string): Promise<string> => {
    const client = await openClient({ address, port });
    client.send(`${command}\r\n`);
    await eventually(() => client.received().endsWith("\r\n"), 10_000);
    client.close();
    return client.received();
  };
  t.equal(await ask("SET shipped yes"), "+OK\r\n");
  // A planned move and back proves that the write has reached the recovery site.
  await json("dr", "failover");
  t.equal(await ask("GET shipped"), "$3\r\nyes\r\n");
  await json("dr", "failback");
  await until(t, "replication resumes", /"streaming"/);

  await json("fault", "refuse-link", "--on", "dr", "--channels", "wan");
  t.equal(await ask("SET unshipped kept-aside"), "+OK\r\n", "a dead WAN does not stall writes");
  await json("fault", "lose-site", "--on", "primary");
  t.match(await start("dr", "failover"), { exitCode: 1, stdout: /--force/ });
  t.match((await start("status")).stdout, /ALERT dr-site-down[^$]*faultline dr failover --force/);
  t.match(await start("dr", "failover", "--force"), { exitCode: 0, stdout: /writes.*are lost/ });
  t.equal(await ask("SET after yes"), "+OK\r\n");

  await json("heal");
  await until(t, "the primary site returns as the replica", /"streaming"/);
  t.match((await start("status")).stdout, /primary replica, recovery active[^$]*lag \d+ ms/);
  await json("dr", "failback");
  t.equal(await ask("MGET shipped unshipped after"), "*3\r\n$3\r\nyes\r\n$-1\r\n$3\r\nyes\r\n");

  const { saved } = (await json("status"))["dr"] as DrStatus;
  const [, ...lines] = readFileSync(saved[0] ?? "", "utf8")
    .trim()
    .split("\n");
  const blocks = lines.map((line) =>
    Buffer.from((JSON.parse(line) as { data: string }).data, "base64"),
  );
  t.ok(Buffer.concat(blocks).includes("kept-aside"), "the unshipped write is in the saved volume");
});
