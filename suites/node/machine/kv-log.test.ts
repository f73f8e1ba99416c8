/**
 * The key-value guest keeps a circular log on its volume. While memory and volume have room, it
 * must accept every write and transaction, whatever the log's position.
 *
 * Each test first forces two checkpoints of a small store. The next record then wraps the log,
 * which leaves little free space until the next checkpoint. Many new keys follow. A `rig` runs the
 * guest without a host.
 */
import t from "tap";
import { sampled } from "../../support/size.ts";
import { command, type Rig, startRig, volumeAfter } from "./rig.ts";

/** Rewrites one key until the log has this many checkpoints. */
function churn(rig: Rig, checkpoints: number): void {
  const made = (): number =>
    Number(/checkpoints:(\d+)/.exec(rig.ask(1, command("INFO", "persistence")))?.[1]);
  while (made() < checkpoints) rig.ask(1, command("SET", "f", "x".repeat(4000)));
}

// Sizes differ, so that blocks end in different places.
for (const bytes of sampled([96, 104, 60, 200], 1)) {
  await t.test(`new keys of ${bytes} bytes are all accepted after the log wraps`, async (t) => {
    const rig = startRig();
    rig.open(1);
    churn(rig, 2);
    const set = (n: number): string =>
      command("SET", `k${`${n}`.padStart(5, "0")}`, "v".repeat(bytes));
    let taken = 0;
    while (taken < 6000 && rig.ask(1, set(taken)) === "+OK\r\n") taken += 1;
    // These keys fit easily: the guest has 4 MiB of memory and a 16 MiB volume.
    t.equal(taken, 6000);
    t.equal(rig.ask(1, command("SET", "f", "1")), "+OK\r\n", "nor is a smaller value refused");

    const next = startRig({ seed: 2 }, volumeAfter([], rig.writes));
    next.open(1);
    t.equal(next.ask(1, command("SET", "f", "2")), "+OK\r\n", "nor after a boot");
  });
}

await t.test("a transaction of 1.3 MB is executed just before the log wraps", async (t) => {
  const rig = startRig({ memoryPages: 512, volumeBlocks: 16_384 });
  rig.open(1);
  churn(rig, 2);
  const count = 10_000;
  const sets = Array.from({ length: count }, (_, n) =>
    command("SET", `k${`${n}`.padStart(5, "0")}`, "v".repeat(100)),
  );
  const found = rig.ask(1, `MULTI\r\n${sets.join("")}EXEC\r\n`);
  t.equal(rig.last().trap, null, "the guest survives");
  t.ok(found.endsWith(`*${count}\r\n${"+OK\r\n".repeat(count)}`), "each command is answered");
  t.equal(rig.ask(1, command("SET", "f", "1")), "+OK\r\n", "and so is the next one");
});

await t.test("writes are accepted after a transaction that creates 12,000 keys", async (t) => {
  const rig = startRig();
  rig.open(1);
  churn(rig, 2);
  t.equal(rig.ask(1, command("SET", "j", "1")), "+OK\r\n", "this one wraps the log");
  const sets = Array.from({ length: 6 }, (_, part) => {
    const pairs = Array.from({ length: 2000 }, (_, n) => [
      `k${`${part * 2000 + n}`.padStart(5, "0")}`,
      "v",
    ]);
    return command("MSET", ...pairs.flat());
  });
  const found = rig.ask(1, `MULTI\r\n${sets.join("")}EXEC\r\n`);
  t.ok(found.endsWith(`*6\r\n${"+OK\r\n".repeat(6)}`), "it is executed");
  t.equal(rig.ask(1, command("SET", "f", "1")), "+OK\r\n", "the next write is accepted");

  const next = startRig({ seed: 2 }, volumeAfter([], rig.writes));
  next.open(1);
  t.equal(next.ask(1, command("SET", "f", "2")), "+OK\r\n", "also after a boot");
});
