/** The watch must know where each VM runs from its start, or it misses a move that follows at once. */
import t from "tap";
import type { ClusterStatus } from "../../../../../chaos/uses/cluster/control/control.ts";
import { IncidentWatch } from "../../../../../chaos/uses/cluster/incidents/watch.ts";
import type { RealRig } from "../../../../../harness/rig/rig.ts";
import { waitFor } from "../../../../support/command.ts";

await t.test("a move before the first observation counts", async (t) => {
  const events: never[] = [];
  const rig = {
    bed: "local",
    topology: { hosts: ["a", "b"], services: ["q1"], switches: ["s1"], links: [] },
    now: () => Math.round(1_000 * performance.now()),
    events: () => events,
    alive: () => true,
    isPaused: () => false,
    ping: () => ({ open: () => new Promise(() => undefined), isBare: true, unseenWaitMs: 0 }),
  } as unknown as RealRig;
  const shared = { level: 3, active: "a", redundant: true, hosts: [], clients: [{ site: "s1" }] };
  const moving = { ...shared, vm: "moving" };
  const vms = [{ ...shared, vm: "staying" }, moving];
  const status = { name: "demo", runDir: t.testdir(), vms, faults: [], paused: [] };
  const watch = new IncidentWatch({
    rig,
    status: () => status as unknown as ClusterStatus,
    isChanging: () => false,
    onError: (message) => t.fail(message),
  });
  const moved: string[] = [];
  watch.listeners.add({ moved: (vm) => moved.push(vm) });
  moving.active = "b";
  await waitFor(
    () => moved.length > 0,
    () => "a move",
    5_000,
  ).finally(() => watch.close());
  t.strictSame(moved, ["moving"]);
});
