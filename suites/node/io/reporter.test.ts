/**
 * The reporter publishes a process's events to observers. One that attaches late gets the earlier
 * events, in order. The exception is `outputs`, a running count of the replies forwarded to
 * clients, which is not retained once an observer has it.
 */
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import t from "tap";
import { createReporter } from "../../../node/io/shared/process/reporter.ts";

await t.test(
  "a late observer gets every event, except counts that another has consumed",
  async (t) => {
    const reporter = createReporter(join(t.testdir(), "log"));
    const first: string[] = [];
    const late: string[] = [];
    reporter.event("outputs", {});
    reporter.follow(({ what }) => first.push(what));
    for (let count = 0; count < 700; count += 1) {
      reporter.event("state", {});
      reporter.event("outputs", {});
    }
    reporter.follow(({ what }) => late.push(what));
    reporter.event("outputs", {});
    await setImmediate();
    reporter.event("ended", {});
    t.equal(first.length, 1_403);
    t.same(late, ["outputs", ...Array<string>(700).fill("state"), "outputs", "ended"]);
  },
);
