/** `protect --wait` ends with the copy, even if a fault keeps the VM from being redundant. */
import t from "tap";
import { faultline, waitFor } from "../../support/command.ts";
import { liveCluster, workFolder } from "../../support/outside/comparison.ts";

await t.test("the standby has no client network", async (t) => {
  const cwd = workFolder(t);
  const cluster = await liveCluster(t, "--unprotected all", cwd);
  const fields = { fault: "refuse-link", on: "b", channels: ["lan"] };
  await cluster.ask("fault", { fields, forMs: null });
  // The copy can be faster than the host's timeout for its network.
  await waitFor(async () => {
    const { vms } = await cluster.ask("status", {});
    const components = vms?.[0]?.health?.find(({ host }) => host === "b")?.components;
    return components?.some(({ name, state }) => name === "nic" && state === "failed");
  });
  const protect = faultline("protect vm1 --wait", cwd);
  t.teardown(() => protect.stop());
  t.has(await protect.ended, { exitCode: 0 });
  t.has((await cluster.ask("status", {})).vms, [{ serving: true, inSync: true, redundant: false }]);
});
