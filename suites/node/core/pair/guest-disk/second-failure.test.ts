/**
 * The disk of host a is replaced under a guest that reads it. A first simulation records when each
 * frame of that resync is sent. The others repeat it, and fail another part while that frame is on
 * the link.
 */
import t from "tap";
import { sampled } from "../../../../support/size.ts";
import { run } from "../health/run.ts";

const SETTINGS = { guest: "uncached", topology: { linkDelayMs: 3, volumeBlocks: 768 } };
const UNNOTICED = { boots: 0, resets: 0, unserved: 0 };
const SWAP = { atMs: 0, fault: "break-disk", on: "a", replace: true, forMs: 300 };
const FRAMES = [
  "paired",
  "copy",
  "pair",
  "writes-paused",
  "pause-writes",
  "merged",
  "ready",
  "bye",
];

const plain = await run([SWAP], { ...SETTINGS, expect: { ...UNNOTICED, resync: "full" } });

await t.test("a blank disk is resynced without a boot", async (t) => {
  t.same(plain.problems, []);
});

function timeOf(kind: string): number {
  const failedAt = plain.eventsNamed("fault")[0]?.at ?? Number.NaN;
  const reloadedAt = plain.eventsNamed("reattached")[0]?.at ?? Number.NaN;
  const sent = plain.frames.find((frame) => frame.kind === kind && frame.at > reloadedAt);
  return Math.ceil(((sent?.at ?? Number.NaN) - failedAt) / 1_000);
}

const FAILURES = [
  ["one A-link", { fault: "refuse-link", on: "a", channels: ["alink0"] }, UNNOTICED],
  ["the new disk", { fault: "break-disk", on: "a" }, UNNOTICED],
  ["every link", { fault: "blackhole-link", on: "a", channels: ["alink", "mgmt"] }, { boots: 1 }],
  ["the VM's host", { fault: "restart-host", on: "a" }, { boots: 1 }],
  ["the peer", { fault: "restart-host", on: "b" }, {}],
  ["the good disk", { fault: "break-disk", on: "b" }, {}],
] as const;

for (const frame of sampled(FRAMES, 1)) {
  for (const [part, fault, expect] of sampled(FAILURES, 3)) {
    await t.test(`the loss of ${part} at the frame ${frame}`, async (t) => {
      const steps = [SWAP, { ...fault, atMs: timeOf(frame), forMs: 800 }];
      t.same((await run(steps, { ...SETTINGS, expect })).problems, []);
    });
  }
}

await t.test("a resync ends although the guest writes faster than its rate limit", async (t) => {
  const topology = { ...SETTINGS.topology, policy: { resyncKBps: 300 } };
  const expect = { ...UNNOTICED, maxDowntimeMs: 300 };
  t.same((await run([SWAP], { ...SETTINGS, topology, expect })).problems, []);
});

await t.test("the source of a long resync knows that its target has stepped down", async (t) => {
  const topology = { ...SETTINGS.topology, policy: { resyncKBps: 300 } };
  const steps = [{ ...SWAP, replace: false }];
  t.same((await run(steps, { ...SETTINGS, topology, expect: UNNOTICED })).problems, []);
});

for (const [state, atMs] of [
  ["has failed", timeOf("copy") - 600],
  ["is being resynced", timeOf("copy")],
] as const) {
  await t.test(`an operator moves the guest off a host whose disk ${state}`, async (t) => {
    const undrain = { atMs: atMs + 2_500, operator: "undrain", on: "a" };
    for (const steps of [
      [{ atMs, operator: "switch-over", on: "a" }],
      [{ atMs, operator: "drain", on: "a" }, undrain],
    ]) {
      const expect = { boots: 1, maxDowntimeMs: 1_000 };
      t.same((await run([SWAP, ...steps], { ...SETTINGS, expect })).problems, []);
    }
  });
}
