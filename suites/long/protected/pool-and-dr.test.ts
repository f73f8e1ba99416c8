/** The guest book in a pool, and with a recovery site. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import {
  copyOfGuestbook,
  edit,
  guestbookClient,
  lostOf,
  type ProtectedStack,
  signThrough,
  withProtected,
} from "../../support/protected-stack.ts";
import { checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(3 * options.timeout);
const STACK = "--guest ./compose.yml --workload ./requests.http --workload-option drainMs=2s";

for (const [fsync, verdict, requests] of [
  ["on", "pass", "by-id.http"],
  ["on", "pass", "requests.http"],
  ["off", "fail", "by-id.http"],
]) {
  await t.test(`a pool restarts it, fsync=${fsync}, by ${requests}`, { ...options }, async (t) => {
    const cwd = copyOfGuestbook(t, requests);
    writeFileSync(join(cwd, ".env"), `FSYNC=${fsync}\n`);
    const { out, err } = await inProject(cwd, `run level1/kill-host ${STACK}`);
    t.comment(out, err);
    t.match(latestVerdict(cwd), { level: 1, verdict });
    t.match(checksOf(latestVerdict(cwd))["durability"], new RegExp(`^${verdict}`));
  });
}

await t.test("a live pool keeps its rows through a crash and a restart", { ...options }, (t) => {
  const use = async (stack: ProtectedStack): Promise<void> => {
    await stack.up();
    const active = await stack.redundant();
    const rows = await signThrough(await guestbookClient(stack), () =>
      stack.compose(`kill host-${active}`),
    );
    await stack.compose("down");
    await stack.up();
    t.equal(await lostOf(await guestbookClient(stack), rows), 0, `none of ${rows.length} is lost`);
  };
  return withProtected(t, copyOfGuestbook(t), use, "--level 1");
});

for (const requests of ["by-id.http", "requests.http"]) {
  await t.test(
    `the recovery site loses only its lag, by ${requests}`,
    { ...options },
    async (t) => {
      const cwd = copyOfGuestbook(t, requests);
      const { status, out, err } = await inProject(
        cwd,
        `run dr/site-loss ${STACK} --rate 20 --vary dr=400ms --runs 1`,
      );
      t.comment(out, err);
      const { dr, lost, system } = latestVerdict(cwd);
      t.equal(status, 0, "exit status");
      t.ok(lost.acknowledged > 0, "the writes on the link are lost");
      t.ok(Number(lost.oldestMs) <= Number(dr?.lagMs.max), "no lost write is older");
      t.notMatch(String(system?.warnings), "flush", "no volume is blamed");
    },
  );
}

const BACKS_OFF = `let retryAt;
async function withBackOff(request) {
  if (Date.now() < retryAt) throw new Error("backing off");
  return handle(request).catch((error) => {
    retryAt ??= Date.now() + 30_000;
    throw error;
  });
}
createServer(`;

await t.test("an application's slow reconnect is not the site's", { ...options }, async (t) => {
  const cwd = copyOfGuestbook(t);
  edit(cwd, "app.mjs", "await handle(request)", "await withBackOff(request)");
  edit(cwd, "app.mjs", "createServer(", BACKS_OFF);
  const line = `run dr/site-loss ${STACK.replace(".yml", ".yml#db")} --rate 10 --deadline 90s`;
  const { status, out, err } = await inProject(cwd, line);
  t.comment(out, err);
  t.equal(status, 0, "exit status");
  // The recovery site may serve a waiting write before the first error, which splits the outage.
  const { recovery } = latestVerdict(cwd);
  const downMs = recovery.reduce((sum, { measuredMs }) => sum + Number(measuredMs), 0);
  t.ok(downMs > 30_000, `it counts as downtime: ${downMs} ms`);
  t.match(checksOf(latestVerdict(cwd))["liveness"], /^pass.*without the guest's own time/);
});
