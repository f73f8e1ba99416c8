/** The probe that sends an application's write sees a recovery, and piles no writes on a failure. */
import t, { type Test } from "tap";
import { WriteProbe } from "../../../../../chaos/uses/cluster/incidents/write-probe.ts";
import type { Ending } from "../../../../../harness/rig/connection.ts";
import { addSecret } from "../../../../../harness/support/secrets.ts";
import { waitFor } from "../../../../support/command.ts";

const OK: Ending = { kind: "ok", value: null };
const PACE = { quickMs: 5, slowMs: 50 };

/** @param reply to the write with this number, from 1. Null if it hangs */
function probeOf(t: Test, reply: (number: number) => Ending | null) {
  const sentAt: number[] = [];
  const lateMs: number[] = [];
  const probe = new WriteProbe({
    session: {
      invoke(_method, _args, done) {
        const ending = reply(sentAt.push(performance.now()));
        if (ending !== null) done(ending);
      },
      close: () => undefined,
    },
    pace: PACE,
    onAcknowledged: (acknowledgement) => void lateMs.push(acknowledgement.lateMs),
  });
  t.teardown(() => probe.stop());
  const spanMs = (from: number, to: number): number => Number(sentAt[to]) - Number(sentAt[from]);
  return { probe, sentAt, lateMs, spanMs };
}

await t.test("hung writes are overtaken at the slow pace, which widens the range", async (t) => {
  const { probe, lateMs, spanMs } = probeOf(t, (number) => (number > 1 && number < 5 ? null : OK));
  await waitFor(() => lateMs.length);
  void probe.quicken();
  await waitFor(() => lateMs.length > 2);
  t.ok(spanMs(1, 4) > 2 * PACE.slowMs);
  t.ok(Number(lateMs[1]) >= PACE.slowMs - PACE.quickMs);
  t.equal(lateMs[2], 0);
});

await t.test("an application that has not started gets the slow pace", async (t) => {
  addSecret("token-of-the-probe");
  const { probe, sentAt, spanMs } = probeOf(t, () => ({
    kind: "fail",
    error: "refused token-of-the-probe",
  }));
  await probe.quicken();
  await waitFor(() => sentAt.length > 3);
  t.ok(spanMs(0, 3) > 2 * PACE.slowMs);
  t.equal(probe.error, "refused [secret]");
});
