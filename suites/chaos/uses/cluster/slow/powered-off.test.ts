/** A guest that ignores pings is timed by its hosts' reports, which must include its power. */
import t from "tap";
import type { ClusterStatus } from "../../../../../chaos/uses/cluster/control/control.ts";
import { IncidentWatch } from "../../../../../chaos/uses/cluster/incidents/watch.ts";
import type { RealRig } from "../../../../../harness/rig/rig.ts";
import { waitFor } from "../../../../support/command.ts";

await t.test("a VM that is off or reboots is silent, although a host holds it", async (t) => {
  const events: never[] = [];
  const rig = {
    bed: "local",
    topology: { hosts: ["a"], services: ["q1"], switches: ["s1"], links: [] },
    now: () => Math.round(1_000 * performance.now()),
    events: () => events,
    alive: () => true,
    isPaused: () => false,
    ping: () => ({ open: () => new Promise(() => undefined), isBare: true, unseenWaitMs: 0 }),
  } as unknown as RealRig;
  const vms = ["on", "off", "rebooting"].map((state) => ({
    ...{ vm: state, level: 3, active: "a", redundant: true, hosts: [], clients: [{ site: "s1" }] },
    ...(state !== "on" && { power: { state, host: "a" } }),
  }));
  const status = { name: "demo", runDir: t.testdir(), vms, faults: [], paused: [] };
  const watch = new IncidentWatch({
    rig,
    status: () => status as unknown as ClusterStatus,
    isChanging: () => false,
    onError: (message) => t.fail(message),
  });
  const silentVms = (): string[] =>
    vms.map(({ vm }) => vm).filter((vm) => watch.silentSites(vm).length > 0);
  await waitFor(() => silentVms().length >= 2).finally(() => {
    t.strictSame(silentVms(), ["off", "rebooting"]);
    watch.close();
  });
});
