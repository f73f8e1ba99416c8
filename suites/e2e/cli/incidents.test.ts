/** A live cluster without a console records failures that the user makes with `kill`. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { ClusterClient } from "../../../chaos/uses/cluster/client.ts";
import type { ClusterStatus } from "../../../chaos/uses/cluster/control/control.ts";
import { eventLines } from "../../../harness/record/reader.ts";
import { waitFor } from "../../support/command.ts";
import { askGuest } from "../../support/guest.ts";
import { pidOf } from "../../tools/bench/memory.ts";
import { cwd, start, up } from "./by-hand.ts";

await t.test("status and report give the figures of a freeze and a kill", async (t) => {
  const { cluster } = await up(t, "demo");
  const [vm] = cluster.clients;
  if (vm === undefined) throw new Error("the VM has no address");
  const status = (): Promise<ClusterStatus> =>
    new ClusterClient(join(cwd, ".faultline")).ask("status", {});
  const signal = async (host: string, name: NodeJS.Signals): Promise<void> => {
    const pid = await waitFor(() =>
      pidOf(host, [...eventLines(join(cluster.runDir, "events.ndjson"))]),
    );
    process.kill(pid, name);
  };
  const ended = (cause: string) =>
    waitFor(async () =>
      (await status()).incidents?.find(
        ({ causes, state }) => state === "over" && causes.includes(cause),
      ),
    );
  await askGuest(vm, "SET", "hello", "world");
  t.match((await start("audit")).stdout, /^PASS/);

  await signal("a", "SIGSTOP");
  await waitFor(async () => (await status()).vms?.[0]?.active === "b");
  await askGuest(vm, "SET", "large", "x".repeat(30_000));
  const audit = (await start("audit")).stdout;
  await signal("a", "SIGCONT");
  const freeze = await ended("freeze of a");
  t.match(audit, ` ${freeze.peakBlocks} blocks awaiting resync`, "the audit confirms the peak");
  t.ok(Number(freeze.downtimeMs) >= 700, "the standby waits for its failure timeout", { freeze });
  t.ok(Number(freeze.redundantMs) > Number(freeze.downtimeMs));
  t.notMatch(JSON.stringify((await status()).alerts), /no fault was injected|newer boot/);

  await signal("b", "SIGKILL");
  await waitFor(async () => (await status()).vms?.[0]?.active === "a");
  await start("heal");
  await ended("exit of b");
  t.match(
    (await start("status")).stdout,
    /exit of b\n +no reply for .*\d ms.*\n +stages +detect (.*\n)+ +outages .*\n +peak divergence .*\n +redundancy +(after|lost \d+ times,) /,
  );
  t.match(await askGuest(vm, "INFO", "keyspace"), /keys=2\b/, "the probe adds no key");

  t.match(await start("report"), { exitCode: 0 });
  t.match(
    readFileSync(join(cwd, ".faultline/report.html"), "utf8"),
    /exit of b.*freeze of a.*Divergence \(blocks/s,
  );
});
