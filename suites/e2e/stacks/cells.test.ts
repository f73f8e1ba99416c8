/**
 * The cells `replace`, `reboot`, `power` and `full` each find their bug in a small stack. A cell is
 * one fault on one service. suites/long/tables/cells.test.ts shows that the stack passes without the bugs.
 */
import t, { type Test } from "tap";
import { skipWithoutDocker } from "../../support/docker.ts";
import { runNotes, skipWithoutVolumeDisks } from "../../support/notes-stack.ts";
import { fullSizeTest } from "../../support/size.ts";
import { checksOf, latestVerdict, leftOf, projectIn } from "../../support/stacks.ts";

const timeout = 300_000;
const containers = { skip: skipWithoutDocker, timeout };
const disks = { skip: skipWithoutVolumeDisks, timeout };

/** On a starved machine a missed deadline is `unknown`, which finds no bug. */
function assertNoRecovery(t: Test, dir: string): void {
  const verdict = latestVerdict(dir);
  const skip = verdict.verdict === "unknown" && (verdict.starved ?? false);
  t.match(checksOf(verdict), { recovery: /^fail: .*did not recover/ }, "it stays down", { skip });
}

// The runs take turns, because one that starts its stack can starve another.
await Promise.all([
  t.test(
    "a new address breaks an application that resolves a name once",
    { ...containers },
    async (t) => {
      const dir = t.testdir();
      const { err } = await runNotes(dir, "resolves-once", "replace/store/address --deadline 1s");
      t.match(checksOf(latestVerdict(dir)), {
        faults: /^pass: .*its address went from [\d.]+ to [\d.]+$/,
      });
      assertNoRecovery(t, dir);
      t.same(await leftOf(projectIn(err)), []);
    },
  ),
  fullSizeTest(
    "a reboot breaks an application that relies on depends_on",
    { ...containers },
    async (t) => {
      const dir = t.testdir();
      await runNotes(dir, "connects-once", "reboot/all --deadline 1s");
      t.match(checksOf(latestVerdict(dir)), { faults: /^pass: / });
      assertNoRecovery(t, dir);
    },
  ),
  fullSizeTest(
    "control: a correct application recovers from both",
    { ...containers },
    async (t) => {
      const dir = t.testdir();
      for (const cell of ["replace/store/address", "reboot/all"]) {
        await runNotes(dir, "none", `${cell} --deadline 1s`);
        t.match(checksOf(latestVerdict(dir)), { faults: /^pass: /, recovery: /^pass: / }, cell);
      }
    },
  ),
  t.test("a power loss drops the writes that were not synced", { ...disks }, async (t) => {
    const dir = t.testdir();
    const { status, out, err } = await runNotes(dir, "no-fsync", "power/store");
    t.equal(status, 1, "exit status", { out });
    t.match(checksOf(latestVerdict(dir)), { faults: /^pass: /, durability: /^fail: / });
    t.same(await leftOf(projectIn(err)), []);
  }),
  t.test("a full volume loses the writes whose errors are ignored", { ...disks }, async (t) => {
    const dir = t.testdir();
    const { status, out } = await runNotes(dir, "ignores-errors", "full/store");
    t.equal(status, 1, "exit status", { out });
    t.match(checksOf(latestVerdict(dir)), {
      faults: /^pass: .*a write to \/data failed with ENOSPC/,
      durability: /^fail: /,
    });
  }),
]);
