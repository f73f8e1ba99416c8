/** A takeover that does not come in time is a no, unless the machine was starved meanwhile. */
import t from "tap";
import { unwrittenRecord } from "../../../../../chaos/run/run-record.ts";
import { ScriptedSession } from "../../../../../chaos/run/scripted-session.ts";
import { planOf } from "../../../../../chaos/run/suite/options.ts";
import { decide } from "../../../../../chaos/uses/distance/decision/decision.ts";
import { Load } from "../../../../../chaos/uses/distance/measurement/clients.ts";
import { measurePoint } from "../../../../../chaos/uses/distance/measurement/measure-point.ts";
import { planOfPoint } from "../../../../../chaos/uses/distance/measurement/run-point.ts";
import { simulatedTestbed } from "../../../../../chaos/uses/distance/measurement/testbed.ts";
import { askedLoadOf } from "../../../../../chaos/uses/distance/question/load-flags.ts";

const IDLE = { cores: 2, idleCores: 2, waitShare: 0, stealShare: 0, stallShare: 0, latesMs: [] };

/** Without a quorum service, site b never takes over by itself. */
async function measure(stealShare: number, quorum?: "none") {
  const plan = planOfPoint("sim", planOf({ seed: 1, rtt: 2, ...(quorum && { quorum }) }).topology);
  const bed = await simulatedTestbed(plan, "");
  const origin = { commit: "", replay: "" };
  const session = new ScriptedSession(bed.rig, { plan, record: unwrittenRecord(), ...origin });
  session.machine = { stop: () => ({ ...IDLE, stealShare }) };
  return measurePoint({
    bed,
    ...askedLoadOf({ guest: "kv" }, [], {}),
    load: new Load(bed, { valueBytes: 100 }),
    session,
    impairment: null,
    samples: 20,
  });
}

await t.test("a missed takeover is a no on an idle machine", async (t) => {
  t.match(decide(await measure(0, "none"), []), { answer: "no", why: /did not take over/ });
});

await t.test("a missed takeover is undecided on a starved machine", async (t) => {
  t.match(decide(await measure(0.6, "none"), []), { answer: "undecided", doubt: "busy" });
});

await t.test("starvation after the timed requests does not spoil a complete point", async (t) => {
  t.has(await measure(0.6), { incomplete: null, overload: { length: 0 } });
});
