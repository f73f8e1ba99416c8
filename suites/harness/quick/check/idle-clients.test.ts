/**
 * Tests `checkIdleClients`, which checks the connections that stay idle during a run's faults. Such
 * a connection may be reset only when the VM loses its memory, and must work at the end.
 */
import t from "tap";
import { checkIdleClients } from "../../../../harness/check/clients/idle-clients.ts";
import type { Operation } from "../../../../harness/check/shared/operations.ts";
import { asRunEvent } from "../../../../harness/record/events.ts";

/** A successful ping by the idle client. `connection` counts up each time that it reconnects. */
function ping(at: number, connection: number, role: Operation["role"] = "load"): Operation {
  const call = { f: "ping", key: "idle0", value: String(connection), expected: null } as const;
  const end = { kind: "ok", at: at + 1, value: null } as const;
  return { ...call, op: at, process: 1, role, site: null, invokedAt: at, end };
}

const resetAt = (at: number) => asRunEvent({ at, source: "switch s1", what: "sessions-reset" });
const reconnected = [ping(10, 1), ping(50, 2), ping(90, 2, "readback")];

await t.test("an idle client may reconnect only after the VM lost its memory", async (t) => {
  t.match(checkIdleClients([ping(10, 1), ping(90, 1, "readback")], []), [{ verdict: "pass" }]);
  t.match(checkIdleClients(reconnected, [resetAt(40)]), [{ verdict: "pass" }]);
  t.match(checkIdleClients(reconnected, []), [{ verdict: "fail" }]);
  t.match(checkIdleClients(reconnected, [resetAt(60)]), [{ verdict: "fail" }], "a later reset");
  t.match(checkIdleClients([ping(10, 1)], []), [{ verdict: "unknown" }], "no reply at the end");
  t.same(checkIdleClients([], []), []);
});
