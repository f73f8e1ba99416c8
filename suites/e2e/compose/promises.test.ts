/** The manual's run of the guest book can fail, and leaves nothing in Docker however it ends. */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { ROOTS_VOLUME } from "../../../harness/guests/compose/project/hand-over.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { background, faultline, waitFor } from "../../support/command.ts";
import { docker, skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook } from "../../support/protected-stack.ts";
import { fullSizeTest, sized } from "../../support/size.ts";
import { checksOf, inProject, latestVerdict, leftOf, projectIn } from "../../support/stacks.ts";
import { scriptsOf } from "../../support/workflow.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(3 * options.timeout);
const RUN = "run level2/kill-active --guest ./compose.yml#db --workload ./requests.http";
const SIGNALS = sized<readonly NodeJS.Signals[]>({
  small: ["SIGKILL"],
  full: ["SIGINT", "SIGKILL"],
});

// levels.test.ts loses writes in this way on every push.
await fullSizeTest("with FSYNC=off, acknowledged writes are lost", { ...options }, async (t) => {
  const cwd = copyOfGuestbook(t);
  writeFileSync(join(cwd, ".env"), "FSYNC=off\n");
  const { status, out, err } = await inProject(cwd, `${RUN} --workload-option drainMs=3s`);
  t.equal(status, 1, "exit status", { out, err });
  t.match(checksOf(latestVerdict(cwd))["durability"], /^fail/);
  t.ok(latestVerdict(cwd).lost.acknowledged > 0, "writes are lost", { out });
});

for (const signal of SIGNALS) {
  await t.test(`nothing remains after ${signal}`, { ...options }, async (t) => {
    // An engine's first run creates this cache, which is meant to stay.
    await docker("volume", "create", ROOTS_VOLUME);
    const volumes = await docker("volume", "ls", "-q");
    const running = faultline(RUN, copyOfGuestbook(t));
    t.teardown(() => running.stop());
    const project = projectIn(await running.prints(/as the project \S+\n/, 300_000));
    await running.prints(signal === "SIGINT" ? /starting app/ : /load: /, 300_000);
    t.not((await leftOf(project)).length, 0);
    running.signal(signal);
    await running.ended;
    t.ok(await waitFor(async () => (await leftOf(project)).length === 0));
    t.equal(await docker("volume", "ls", "-q"), volumes, "nor does an anonymous volume");
  });
}

/** As GitHub's runner: it signals only the step's shell, and waits so long after each signal. */
const CANCELLATION = [
  ["SIGINT", 7_500],
  ["SIGTERM", 2_500],
  ["SIGKILL", 0],
] as const;

await fullSizeTest("a cancelled workflow leaves a report", { ...options }, async (t) => {
  const cwd = copyOfGuestbook(t);
  for (const folder of [".git", "bin"]) mkdirSync(join(cwd, folder));
  symlinkSync(join(packageRoot(), "harness/cli/bin.js"), join(cwd, "bin/faultline"));
  await inProject(cwd, "init --guest ./compose.yml --workload ./requests.http");
  const steps = scriptsOf(cwd, "faultline-failover.yml", "failover");
  const { run } = steps.find((step) => step.run.includes("faultline run")) ?? {};
  writeFileSync(join(cwd, "step.sh"), `echo $$\nPATH=$PWD/bin:$PATH\n${run}\n`);
  const running = background("bash", ["-e", "step.sh"], cwd);
  t.teardown(() => running.stop());
  // A project's name has the id of its process, which is the shell's only after an `exec`.
  const filter = `name=-${await running.prints(/^\d+(?=\n)/)}-....-controller`;
  const findController = () => docker("ps", "--format", "{{.Names}}", "--filter", filter);
  const controller = await waitFor(findController, () => "the controller", 300_000);
  const project = controller.replace(/-controller$/, "");
  const grep = ["busybox", "grep", "-m1", "injected", "/state/runs/latest/events.ndjson"];
  const findFault = () => docker("exec", controller, ...grep).catch(() => pause(500));
  await waitFor(findFault, () => "a failover");
  for (const [signal, waitMs] of CANCELLATION) {
    running.signal(signal);
    await Promise.race([running.ended, pause(waitMs)]);
  }
  const { exitCode, stderr } = await running.ended;
  t.equal(exitCode, 130, "exit status", { stderr });
  t.match(readFileSync(join(cwd, "results/failover/report.html"), "utf8"), "after 0 of 2 runs");
  t.match(readFileSync(join(cwd, "results/failover/summary.json"), "utf8"), '"interrupted after');
  t.ok(await waitFor(async () => (await leftOf(project)).length === 0), "and no container");
});
