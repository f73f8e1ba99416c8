/**
 * Several VMs on one pair of hosts, and `protect`, which gives a VM a copy on the second host. The
 * tests use the command line and real processes.
 */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { VmStatus } from "../../../chaos/uses/cluster/control/control.ts";
import { eventually, openClient } from "../local/echo.ts";
import { cwd, json, start, until, up } from "./by-hand.ts";

async function send({ clients: [address] }: VmStatus, command: string): Promise<string> {
  if (address === undefined) throw new Error("the VM has no address");
  const client = await openClient(address);
  try {
    client.send(`${command}\r\n`);
    await eventually(() => client.received().endsWith("\r\n"), 10_000);
    return client.received();
  } finally {
    client.close();
  }
}

await t.test("a VM with data is protected, and survives its host", async (t) => {
  const flags = ["--vms=2", "--unprotected=all", "--hardware=b.memoryMiB=4", "--data=disks"];
  const { running } = await up(t, "demo", ...flags, "--failure-timeout=1s");
  const [first, second] = (await json("status"))["vms"] as [VmStatus, VmStatus];
  t.match(
    [first, second],
    [
      { vm: "vm1", level: null },
      { vm: "vm2", active: "a" },
    ],
  );
  t.equal(await send(second, "SET kept yes"), "+OK\r\n");
  t.equal(await send(first, "GET kept"), "$-1\r\n", "each VM has its own data");
  t.same(
    readdirSync(join(cwd, "disks")).filter((file) => file.endsWith(".disk")),
    ["a.disk", "a.vm2.disk", "b.disk", "b.vm2.disk"],
  );

  t.match(await start("protect", "vm2", "--level", "3", "--wait"), {
    exitCode: 0,
    stdout: /copying to host b/,
    stderr: /vm2: redundant$/,
  });
  t.match(await start("protect", "vm1"), { exitCode: 1, stdout: /host b lacks memory/ });
  t.match(await start("protect", "vm3"), { exitCode: 4, stderr: /Its VMs are vm1, vm2/ });
  t.match(await start("drain", "a"), {
    exitCode: 1,
    stdout: /nothing was changed: vm1 is unprotected\n.*faultline protect vm1 --wait/,
  });
  t.match((await start("status")).stdout, /vm1 +- +a +unprotected .*\n +vm2 +3 +a +redundant/);

  await json("fault", "kill-host", "--on", "active", "--vm", "vm2");
  await until(t, "only the protected VM fails over", /"active":null.*"active":"b"/);
  t.equal(await send(second, "GET kept"), "$3\r\nyes\r\n");

  await json("fault", "kill-host", "--on", "b");
  await json("heal");
  await until(t, "the level outlasts a restart of both hosts", /"level":3,[^{]*"redundant":true/);

  running.kill("SIGINT");
  await running;
  const fewer = await up(t, "demo", "--data=disks");
  fewer.running.kill("SIGINT");
  t.match((await fewer.running).stderr, /disks holds 2 VMs: use --vms 2/);
});
