/** The guest book in a pool, and with a recovery site. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook } from "../../support/protected-stack.ts";
import { checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(3 * options.timeout);
const STACK = "--guest ./compose.yml --workload ./requests.http --workload-option drainMs=2s";

for (const [fsync, verdict] of [
  ["on", "pass"],
  ["off", "fail"],
]) {
  await t.test(`a pool restarts it, with fsync=${fsync}`, { ...options }, async (t) => {
    const cwd = copyOfGuestbook(t);
    writeFileSync(join(cwd, ".env"), `FSYNC=${fsync}\n`);
    const { out, err } = await inProject(cwd, `run level1/kill-host ${STACK}`);
    t.comment(out, err);
    t.match(latestVerdict(cwd), { level: 1, verdict });
    t.match(checksOf(latestVerdict(cwd))["durability"], new RegExp(`^${verdict}`));
  });
}

await t.test("the recovery site loses only the writes of its lag", { ...options }, async (t) => {
  const cwd = copyOfGuestbook(t);
  const { status, out, err } = await inProject(
    cwd,
    `run dr/site-loss ${STACK} --rate 20 --vary dr=600ms --runs 1`,
  );
  t.comment(out, err);
  const { dr, lost } = latestVerdict(cwd);
  t.equal(status, 0, "exit status");
  t.ok(lost.acknowledged > 0, "the writes on the link are lost");
  t.ok(Number(lost.oldestMs) <= Number(dr?.lagMs.max), "no lost write is older");
});
