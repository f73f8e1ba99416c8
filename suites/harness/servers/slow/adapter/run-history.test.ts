/** Reading a long history of client operations must not block the event loop. */
import t from "tap";
import { RunHistory } from "../../../../../harness/servers/external/run-history.ts";

await t.test("timers fire while a long history is read", async (t) => {
  const history = new RunHistory({
    real: { runDir: t.testdir() },
    breakBy: (error) => t.error(error),
  });
  t.teardown(() => history.close());
  history.write({ type: "header", schema: 1, scenario: "long", seed: 1 });
  for (let op = 0; op < 5_000; op += 1) {
    const call = { f: "write", key: "k", value: "v", role: "load" } as const;
    history.write({ type: "invoke", at: op, process: op, op, ...call });
  }
  let hasFired = false;
  setTimeout(() => {
    hasFired = true;
  });
  t.equal((await history.operations()).length, 5_000);
  t.ok(hasFired);
});
