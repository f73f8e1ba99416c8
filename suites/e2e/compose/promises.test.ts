/** The manual's run of the guest book can fail, and leaves nothing in Docker however it ends. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { faultline, waitFor } from "../../support/command.ts";
import { docker, skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook } from "../../support/protected-stack.ts";
import { fullSizeTest, sized } from "../../support/size.ts";
import { checksOf, inProject, latestVerdict, leftOf, projectIn } from "../../support/stacks.ts";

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
