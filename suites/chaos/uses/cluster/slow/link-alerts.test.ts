/** Whatever happens to some links between the hosts, only those links raise an alert. */
import t from "tap";
import { parseClusterSpec } from "../../../../../chaos/plan/topology.ts";
import { eventsNamed } from "../../../../../harness/record/events.ts";
import { startSim } from "../../../../../harness/systems/pair/sim/start-sim.ts";

const SETS = ["alink0", "alink0 alink1", "alink0 alink1 mgmt"];
const FAULTS = [
  ["blackhole", "both"],
  ["jam", "backward"],
  ["refuse", "both"],
] as const;
const TOPOLOGIES = [{ preferred: "a" }, { preferred: "b", failureTimeout: 1_000 }];

for (const topology of TOPOLOGIES) {
  for (const channels of SETS) {
    for (const [kind, direction] of FAULTS) {
      const spec = parseClusterSpec({ volumeBlocks: 256, ...topology }, { seed: 1, level: 2 });
      const rig = await startSim(spec, { runDir: null, scenario: "test/idle", probePeriodMs: 10 });
      await rig.waitFor(() => rig.isRedundant(), 10e6);
      await rig.until(rig.now() + 0.5e6);
      const links = rig.topology.links.filter(({ channel }) => channels.includes(channel));
      await rig.cut(
        links.map(({ id }) => id),
        kind,
        direction,
      );
      await rig.until(rig.now() + 4e6);
      const blamed = eventsNamed(rig.events(), "alert")
        .filter(({ code }) => code === "link-down")
        .map(({ detail = "" }) => detail.split(" ")[0]);
      const title = `${kind} ${direction} on ${channels}, ${JSON.stringify(topology)}`;
      t.equal([...new Set(blamed)].map(String).sort().join(" "), channels, title);
    }
  }
}
