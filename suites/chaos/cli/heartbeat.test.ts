/** A command that waits for long says so. */
import { mock } from "node:test";
import t from "tap";
import { heartbeatOf, SILENCE_MAX_MS } from "../../../chaos/cli/shared/heartbeat.ts";
import { progressTo } from "../../../chaos/cli/shared/progress.ts";
import { inShell } from "./here.ts";

await t.test("a line follows each silence, from the start to the stop", async (t) => {
  const { err } = await inShell(".", (shell) => {
    mock.timers.enable({ apis: ["setInterval"] });
    const heartbeat = heartbeatOf(shell);
    const wait = (silences: number): void => mock.timers.tick(silences * SILENCE_MAX_MS);
    heartbeat.shell.err("before\n");
    wait(2);
    heartbeat.start();
    wait(0.75);
    heartbeat.shell.err("progress\n");
    wait(0.75);
    heartbeat.shell.out("result\n");
    wait(2.5);
    heartbeat.stop();
    wait(2);
    mock.timers.reset();
    return 0;
  });
  t.match(err, /^before\nprogress\n( +[\d.]+ s {2}still running\n){2}$/);
});

await t.test("progress that begins late counts from the command's start", async (t) => {
  const { err } = await inShell(".", (given) => {
    let now = 0;
    const clock = mock.method(performance, "now", () => now);
    const { shell } = heartbeatOf(given);
    now = 4_200;
    progressTo(shell, { isQuiet: false })("starting");
    clock.mock.restore();
    return 0;
  });
  t.equal(err, "  4.2 s  starting\n");
});
