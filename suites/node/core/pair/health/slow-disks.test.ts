/** P35: a slow disk is given up only for a faster one. Host a is active. */
import t from "tap";
import { run } from "./run.ts";

const slow = (on: string, slowMs: number, more: object = {}) => ({
  atMs: 0,
  fault: "break-disk",
  on,
  how: "slow",
  slowMs,
  forMs: 3_000,
  ...more,
});

/** The hosts that gave up their disk or their peer. */
async function dropped(steps: object[], level = 2) {
  const { problems, named } = await run(steps, { level });
  const alerts = named("alert").filter((it) => it["code"] === "replication-slow");
  return [...problems, ...[...alerts, ...named("reattached")].map(({ source }) => source)];
}

await t.test("the standby takes over after both disks were equally slow", async (t) => {
  const steps = [slow("b", 150), slow("a", 150), { atMs: 2_000, fault: "kill-host", on: "a" }];
  const { problems } = await run(steps, { converge: "service", expect: { boots: 1 } });
  t.same(problems, []);
});

await t.test("both disks stay in service while neither is much faster", async (t) => {
  t.same(await dropped([slow("a", 200), slow("b", 150)]), [], "the active host's is slower");
  t.same(await dropped([slow("b", 150), slow("a", 150, { atMs: 500 })], 3), [], "one starts later");
  const stall = { how: "stall", forMs: 1_600 };
  t.same(await dropped([slow("a", 1, stall), slow("b", 1, stall)]), [], "both stall");
});

await t.test("the much slower of two slow disks is given up", async (t) => {
  t.same(await dropped([slow("a", 120), slow("b", 500)]), ["host b"]);
  t.same(await dropped([slow("a", 500), slow("b", 120)]), ["host a"]);
});

await t.test("a slow disk is given up once the other has recovered", async (t) => {
  t.same(await dropped([slow("a", 150, { forMs: 1_200 }), slow("b", 150)]), ["host b"]);
});

await t.test("an unreadable disk is given up although the other is slow", async (t) => {
  const steps = [slow("a", 150), slow("b", 1, { how: "read-error" })];
  t.same(await dropped(steps), ["host b"]);
});
