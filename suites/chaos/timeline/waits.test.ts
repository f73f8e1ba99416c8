/**
 * A scenario step that waits for a state (`when.after`) continues once every live host reports that
 * state. The in-memory hosts report scripted states.
 */
import { tmpdir } from "node:os";
import t from "tap";
import { createCondition } from "../../../chaos/run/steps/waits.ts";
import { planOf } from "../../../chaos/run/suite/options.ts";
import type { HostView } from "../../../harness/rig/rig.ts";
import { createFakeRig } from "../fake-rig.ts";

const { topology } = planOf({ seed: 1, level: 3, mismatch: "stop" });

await t.test("a command waits until both hosts report that they are halted", (t) => {
  const says = (host: string, derived: string, alive = true): HostView => {
    return { host, alive, derived, right: "open", runs: host === "a", suspended: false };
  };
  const goesOn = (after: "stopped" | "split-brain", ...views: readonly HostView[]): boolean => {
    const rig = Object.assign(createFakeRig("a", tmpdir(), {}), { hosts: () => views });
    return createCondition({ after, plusMs: 0 }, { rig, topology, since: 0, taken: [] })();
  };
  for (const word of ["stopped", "split-brain"] as const) {
    t.notOk(goesOn(word, says("a", word), says("b", "duplex")), `${word}: one of two`);
    t.ok(goesOn(word, says("a", word), says("b", word)), `${word}: both`);
    t.ok(goesOn(word, says("a", word), says("b", "duplex", false)), `${word}: the only one`);
    t.notOk(goesOn(word, says("a", word, false), says("b", "duplex", false)), `${word}: nobody`);
  }
  t.end();
});
