/**
 * An operator command counts as having taken effect if a host's death interrupts it, whether the
 * refusal or the exit is seen first. A command that is refused while all hosts are up does not
 * count. The in-memory host refuses after 10 ms, and its exit is reported before or after that.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import type { OperatorStep } from "../../../chaos/plan/steps.ts";
import { commandHost } from "../../../chaos/run/steps/operate.ts";
import { createFakeRig } from "../fake-rig.ts";

const root = mkdtempSync(join(tmpdir(), "faultline-operate-"));
t.teardown(() => rmSync(root, { recursive: true, force: true }));

const MIGRATE: OperatorStep = {
  operator: "migrate",
  on: "a",
  damaged: false,
  atMs: 0,
  when: null,
};

/** Whether the command took effect. Both times are in ms after it; the refusal comes at 10. */
async function hasBitten(killedAt: number, seenAt: number): Promise<boolean> {
  const rig = createFakeRig("a", root, { disobeys: true, answersAfterMs: 10 });
  const command = await commandHost(MIGRATE, rig);
  await rig.until(command.at + killedAt * 1_000);
  const atInjectUs = rig.now();
  await rig.until(command.at + seenAt * 1_000);
  await rig.kill("b");
  rig.report("fault", { fault: "kill-host", target: "b", state: "injected", atInjectUs });
  await rig.until(command.at + 50_000);
  return command.proof().hasBitten;
}

await t.test("a host was killed before the refusal, and seen to end before it", async (t) => {
  t.equal(await hasBitten(5, 6), true);
});

await t.test("a host was killed before the refusal, and seen to end after it", async (t) => {
  t.equal(await hasBitten(5, 12), true);
});

await t.test("a host was killed after the refusal", async (t) => {
  t.equal(await hasBitten(11, 12), false);
});
