/**
 * In lockstep, the active host (`runner`) and its standby execute the same log of inputs. After the
 * standby takes over, the replaced host must send clients no output from log entries that its
 * successor lacks. This tests the simulator's invariant for that, on hand-built states.
 *
 * `look` builds a host's state (forged.ts), and an output's `cause` is the entry that produced it.
 */
import t from "tap";
import { Ledger } from "../../../harness/systems/pair/invariants/ledger.ts";
import { LockstepWatch, outputRule } from "../../../harness/systems/pair/invariants/lockstep.ts";
import type { LockstepPeek } from "../../../node/core/pair/host/peek.ts";
import { BOOT, look, NOTHING_DONE, OUTPUT, RUNS } from "./forged.ts";

await t.test("a replaced host must not release output that its successor lacks", (t) => {
  const lock = (role: "runner" | "standby", last: number): LockstepPeek => {
    return { role, isOn: true, boot: BOOT, last };
  };
  const ledger = new Ledger();
  const watch = new LockstepWatch(ledger);
  ledger.begin(BOOT);
  ledger.execute(BOOT, { ...NOTHING_DONE, exec: 5, outputs: [{ ...OUTPUT, cause: 5 }] });
  const standby = look("b", { peek: { lockstep: lock("standby", 4) } });
  watch.follow(standby, BOOT, { ...NOTHING_DONE, exec: 4 });
  const a = look("a", { peek: { ...RUNS, lastEntry: 5, lockstep: lock("runner", 5) } });
  const b = look("b", { right: "sole", copy: "ahead", peek: { ...RUNS, lastEntry: 4 } });
  const before = { now: 0, hosts: [a, standby], record: () => null };
  t.match(outputRule(before, a, { cause: 5, barrier: 0 }), /its standby has 4/, "a moment before");
  t.equal(watch.takenOver(b, 0), null, "no output of entry 5 was released yet");
  const after = { now: 0, hosts: [a, b], record: () => null };
  const released = ledger.release(BOOT, { session: 2, position: 0 });
  t.match(watch.replacedHostOutput(after, a, released), /entry 5; b took over with 4/);
  t.equal(watch.replacedHostOutput(after, a, { cause: 4, barrier: 0 }), null);
  t.end();
});
