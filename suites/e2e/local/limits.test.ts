/**
 * `faultline limits` measures latency and downtime over a range of round-trip times. This test
 * measures one of them, on real processes through the real proxy.
 */
import t from "tap";
import { runProgram } from "../../../chaos/cli/program.ts";
import type { Curve } from "../../../reports/limits/curves.ts";
import { inShell } from "../../chaos/cli/here.ts";

await t.test("an odd round trip is applied, and a silent site loss loses nothing", async (t) => {
  // The long timeout keeps a busy test machine from causing a false failover.
  const line = "limits --rtt 3 --level 3 --samples 100 --failure-timeout 800ms --json".split(" ");
  const { out } = await inShell(t.testdir({}), (shell) =>
    runProgram(line, "0", { ...shell, env: process.env }),
  );
  const [curve] = (JSON.parse(out) as { curves: Curve[] }).curves;
  const point = curve?.points[0];
  t.equal(Math.round(curve?.cost?.countedRoundTrips ?? 0), 1);
  t.equal(curve?.cost?.totalMs?.value, 5, "the estimate does not depend on this machine");
  t.has(point, { incomplete: null, lostWrites: 0, divergentBlocks: 0, writeMs: { n: 100 } });
  t.ok((point?.rttMs ?? 0) > 2.2);
  t.ok((point?.readMs.p50 ?? 0) > 2.2, "in lockstep a read waits for the standby");
  t.ok((point?.downtimeMs ?? 0) > 700, "only the timeout reveals the loss");
});
