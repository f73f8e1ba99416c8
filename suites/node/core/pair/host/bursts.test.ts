/**
 * A host passes client requests that arrive together to its VM as one batch. The driver marks each
 * event but the last with `isMoreDue`. The test steps the active host of a scripted pair directly
 * (support/world.ts), and looks at the input that it gives the VM (`machine-run`).
 */

import t from "tap";
import { pairWithWrites } from "../../support/schedules.ts";
import { clientBytes, input } from "../../support/world.ts";
import { runTo } from "../../support/world-state.ts";

await t.test("a burst of requests runs as one batch at its last event, of any kind", (t) => {
  const world = pairWithWrites();
  runTo(world, 2_000);
  input(world);
  runTo(world, 2_100);
  const host = world.hosts.a;
  const { vmBoot } = host.core.peek();
  if (vmBoot === null) throw new Error("the VM does not run on a");
  const time = { now: world.now, wallMs: world.now };
  for (let index = 0; index < 3; index += 1) {
    const request = { vmBoot, position: world.inputAt + index, bytes: Uint8Array.of(index) };
    t.same(host.core.step({ ...clientBytes(host, request), ...time, isMoreDue: true }), []);
  }
  const inputs = host.core
    .step({ kind: "ids", ids: [], ...time })
    .flatMap((effect) => (effect.kind === "machine-run" ? effect.entries : []))
    .flatMap((entry) => (entry.kind === "input" ? [entry.segments.map((it) => it.bytes[0])] : []));
  t.same(inputs, [[0, 1, 2]]);
  t.end();
});
