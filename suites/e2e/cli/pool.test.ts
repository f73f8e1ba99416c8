/**
 * A live Level 1 pool, whose hosts restart VMs from shared storage. Tests a restart after a crash,
 * and changes to Level 2 (a mirrored pair) and back that keep the data and the address.
 */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { commandHere } from "../../chaos/cli/here.ts";
import { askGuest } from "../../support/guest.ts";
import { cwd, until, up } from "./by-hand.ts";

const run = (line: string): Promise<unknown> => commandHere(cwd, ...line.split(" "));

await t.test(
  "a VM keeps its data through a crash and two level changes",
  { timeout: 180_000 },
  async (t) => {
    const { cluster, running } = await up(
      t,
      "pool",
      "--level",
      "1",
      "--hosts",
      "2",
      "--data",
      "data",
    );
    const [client = { address: "", port: 0 }] = cluster.clients;
    const append = async (text: string): Promise<string | null> => {
      await askGuest(
        client,
        "SET",
        "log",
        `${(await askGuest(client, "GET", "log")) ?? ""}${text}`,
      );
      return askGuest(client, "GET", "log");
    };
    t.equal(await append("a"), "a");
    t.match(await run("fault kill-host --on a"), { status: 0 });
    await until(t, "the VM restarts on b", /"active":"b"/);
    t.equal(await append("b"), "ab");
    t.match(await run("status"), {
      out: /vm1 +on host b[\s\S]*tolerates 0 host failures \(1 required/,
    });
    t.match(await run("level vm1 2"), { err: /the cluster is degraded/ });
    await run("heal");
    await until(t, "host a rejoins", /"tolerates":1/);

    t.match(await run("level vm1 2"), { status: 0, out: /was restarted at Level 2/ });
    t.equal(await append("2"), "ab2");
    t.match(await run("audit"), { status: 0 }, "both disks of the pair hold it");
    t.match(await run("level vm1 1"), { status: 0, out: /was restarted at Level 1/ });
    t.equal(await append("1"), "ab21");

    await run("down");
    t.equal((await running).exitCode, 0);
    t.match(
      readdirSync(join(cwd, "data")).sort().join(" "),
      /^before-level1-\w+ before-level2-\w+ incidents.json storage.disk$/,
    );
  },
);
