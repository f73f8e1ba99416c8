/** What a run keeps of a native guest's log, and which of its time a pool's `liveness` leaves out. */
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import t from "tap";
import { GuestLogs } from "../../../chaos/run/guest-logs.ts";
import { withoutGuestTime } from "../../../harness/check/pool/back-offs.ts";
import { checkPoolLiveness } from "../../../harness/check/pool/liveness.ts";
import type { RunEvent } from "../../../harness/record/types.ts";

const SERVING = { at: 30e6, source: "host b", what: "vm", state: "announced" } as const;

await t.test("the commonest error counts from when the guest served", async (t) => {
  const folder = t.testdir({ "a.guest.log": "ERROR: before the run\n" });
  const log = (text: string): void => appendFileSync(join(folder, "b.guest.log"), text);
  const events: RunEvent[] = [];
  const reported: unknown[] = [];
  const report = (_what: string, fields: unknown): void => void reported.push(fields);
  mock.timers.enable({ apis: ["setInterval"] });
  const logs = new GuestLogs(
    { events: () => events, report, topology: { hosts: ["a", "b"] } },
    folder,
  );
  log("FATAL: starting up\n".repeat(9));
  events.push(SERVING);
  mock.timers.tick(1_000);
  logs.stop();
  mock.timers.reset();
  log("[71] ERROR: no table\n[72] ERROR: no table\nERROR: rare\nidle\nidle\nidle\n");
  logs.report();
  t.same(reported, [{ host: "b", last: "idle", error: "[72] ERROR: no table", count: 2 }]);
});

await t.test("a pool answers for a slow start only on a host with a fault", async (t) => {
  const span = { from: 0, to: SERVING.at };
  const period = { ...span, vm: "vm1", excuse: null, hasFailure: true, gaps: [span] };
  const verdictAfterPauseOf = (target: string): string => {
    const events: readonly RunEvent[] = [
      { at: 0, source: "harness", what: "guest" },
      { at: 1e6, source: "host b", what: "guest-mounted" },
      {
        at: 2e6,
        atInjectUs: 2e6,
        source: "harness",
        what: "fault",
        state: "injected",
        fault: "pause-host",
        target,
      },
      SERVING,
    ];
    return checkPoolLiveness(withoutGuestTime([period], { events }), 5_000).verdict;
  };
  t.equal(verdictAfterPauseOf("a"), "pass");
  t.equal(verdictAfterPauseOf("b"), "fail");
});
