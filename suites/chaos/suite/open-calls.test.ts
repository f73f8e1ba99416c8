/** The calls that a hung test was waiting for, from the cluster's methods to the report's words. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import t from "tap";
import { OpenCalls } from "../../../chaos/run/suite/open-calls.ts";
import { logLine, readTestLog, TEST_LOG_VARIABLE } from "../../../chaos/run/suite/test-log.ts";
import { waitsIn } from "../../../chaos/uses/ci/hangs.ts";

await t.test("a timeout keeps the calls that its teardown ends", async (t) => {
  const path = join(t.testdir(), "log");
  const env = { [TEST_LOG_VARIABLE]: path };
  const file = "/a.test.mjs";
  const log = (kind: "started" | "ended" | "timeout", ...titles: string[]): void =>
    logLine({ kind, file, names: titles, titles }, env);
  const untilLogged = async (count: number): Promise<void> => {
    const last = () => readTestLog(path).findLast((line) => line.kind === "calls");
    while (last()?.calls[0]?.count !== (count || undefined) || last() === undefined)
      await sleep(20);
  };
  log("started");
  log("started", "fine");
  log("ended", "fine");
  log("started", "orders");
  const open = new OpenCalls({ file, folder: "run" }, env);
  const measure = open.watching("measure", (call: Promise<unknown>) => call);
  let answer = (): void => undefined;
  const reply = new Promise<void>((resolve) => {
    answer = resolve;
  });
  t.equal(await measure(Promise.resolve(7)), 7);
  const calls = [1, 2, 3].map(() => measure(reply));
  await untilLogged(3);
  log("timeout", "orders");
  answer();
  await Promise.all(calls);
  open.end();
  await untilLogged(0);
  t.match(waitsIn(readTestLog(path), file, process.cwd()), {
    length: 1,
    0: {
      titles: ["orders"],
      calls: {
        length: 1,
        0: /^3 calls of measure\(\) at \S*open-calls\.test\.[jt]s:\d+, open for/,
      },
    },
  });
});
