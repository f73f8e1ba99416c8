/**
 * Simulates a calm run: a pair under the reference workload, without faults. `calm-sim.js <seed>
 * <seconds> <level>` prints a line for everything that must not happen then. Exit status 3 when the
 * pair does not come up.
 */

import type { ClusterSpec } from "../../../harness/rig/rig.ts";
import { startSim } from "../../../harness/systems/pair/sim/start-sim.ts";
import { alarmLine } from "./false-failovers.ts";
import { REFERENCE, referenceLoad, untilRedundant } from "./pair.ts";

const [seed = 1, seconds = 60, level] = process.argv.slice(2).map(Number);
const spec: ClusterSpec = { ...REFERENCE, seed, level: level === 3 ? 3 : 2 };
const rig = await startSim(spec, { runDir: null, scenario: "bench/calm" });
await untilRedundant(rig);
const load = referenceLoad("sim", seed);
const workload = await rig.startWorkload(load);
await rig.until(rig.now() + load.warmUpMs * 1_000);
await workload.phase("calm");
const from = rig.now();
await rig.until(from + seconds * 1_000_000);
const seen = rig.events().filter(({ at }) => at >= from);
for (const line of seen.flatMap(alarmLine)) process.stdout.write(`${line} (seed ${seed})\n`);
process.stdout.write("", () => process.exit(0));
