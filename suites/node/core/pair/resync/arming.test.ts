/**
 * A host that rejoins without a restart has seen its peer take the quorum record. The pair must
 * still arm only once after the resync, because it cannot fail over while it disarms.
 */
import t from "tap";
import { run } from "../health/run.ts";

const SETTINGS = { guest: "uncached", topology: { volumeBlocks: 768 } };
const REPAIR = { atMs: 0, fault: "break-disk", on: "a", forMs: 300 };
const CUT = {
  atMs: 0,
  fault: "blackhole-link",
  on: "b",
  channels: ["alink", "mgmt"],
  forMs: 2_000,
};
const MOVE = { atMs: 4_000, operator: "switch-over", on: "a" };
const NEW_SESSION = { atMs: 4_000, fault: "refuse-link", on: "a", channels: ["alink1"], forMs: 10 };

async function transitionsAfterPairing(steps: object[]): Promise<string[]> {
  const { problems, frames } = await run(steps, SETTINGS);
  const kinds = frames.map(({ kind }) => kind);
  const later = kinds.slice(kinds.lastIndexOf("paired"));
  return [...problems, ...later.filter((kind) => kind === "cede" || kind === "armed")];
}

await t.test("the pair arms once after a resync", async (t) => {
  t.same(await transitionsAfterPairing([REPAIR]), ["armed"], "under the VM");
  t.same(await transitionsAfterPairing([CUT, MOVE]), ["armed"], "the VM moves to the target");
  t.same(await transitionsAfterPairing([{ ...REPAIR, on: "b" }, NEW_SESSION]), ["armed"]);
});

await t.test("it still disarms when it then loses the quorum service", async (t) => {
  const loss = { atMs: 4_000, fault: "kill-quorum", on: "q1", forMs: 4_000 };
  t.same(await transitionsAfterPairing([REPAIR, loss]), ["armed", "cede", "armed"]);
});

await t.test("the peer takes over from a host that dies just after its repair", async (t) => {
  for (const plusMs of [2, 6]) {
    const kill = { when: { after: "duplex", plusMs }, fault: "kill-host", on: "a" };
    const { problems } = await run([REPAIR, kill], { ...SETTINGS, converge: "service" });
    t.same(problems, [], `${plusMs} ms after duplex`);
  }
});
