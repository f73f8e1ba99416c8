/**
 * Files written by version 0.1.0 still open, replay and re-check. They are the gzipped output of
 * commit c8fc6af for one restart of the active host. The record (a run's output folder) is from the
 * simulator. The disks and the quorum service's store are from real local processes. Never
 * regenerate them.
 */
import { join } from "node:path";
import t from "tap";
import { openQuorumStore } from "../../node/io/quorum/quorum-store.ts";
import { openFileDevice } from "../../node/io/shared/disk/file-device.ts";
import { openHostDisk } from "../../node/io/shared/disk/host-disk.ts";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "./fixtures.ts";

const cluster = "c-0be9a416dbb79d66fe4d34331d53be28";
const GENERATION = { n: 6, id: "b55e46443c109f8596fcc446de5441a8" };

const files = unpacked("0.1.0");

await t.test("the record re-checks to the same verdict and figures", async (t) => {
  const folder = t.testdir(files);
  const { verdict, recovery, operations, lost, divergence } = JSON.parse(
    String(files["verdict.json"]),
  ) as Record<string, unknown>;
  const { out } = await commandHere(folder, "check", ".", "--json");
  const again = JSON.parse(out) as { stored: { differences: string[] } };
  t.hasStrict(again, { verdict, recovery, operations, lost, divergence });
  const others = again.stored.differences.filter(
    (line: string) => !line.startsWith("availability"),
  );
  t.same(others, [], "only availability differs: 0.1.0 counted the audit's pause");
});

await t.test("trace reads the record and audit reads the disks", async (t) => {
  const folder = t.testdir(files);
  const commands = [
    [["trace", "."], /restart-host/],
    [["audit", "a.disk", "b.disk"], /14 (written )?blocks/],
  ] as const;
  for (const [args, expected] of commands) {
    const { status, out, err } = await commandHere(folder, ...args);
    t.equal(status, 0, args[0], { err });
    t.match(out, expected);
  }
});

// Events contain messages, so only one commit replays to identical bytes.
await t.test("the plan replays to the same verdict", async (t) => {
  const folder = t.testdir(files);
  const { out } = await commandHere(folder, "replay", ".", "--json");
  const recovery = [{ fault: "restart-host", target: "a" }];
  t.hasStrict(JSON.parse(out), { verdict: { verdict: "pass", seed: 1, recovery } });
});

await t.test("hosts and the quorum service load their stored generation", async (t) => {
  const folder = t.testdir(files);
  for (const host of ["a", "b"]) {
    const device = openFileDevice(join(folder, `${host}.disk`), null);
    t.teardown(() => device.close());
    const owner = { cluster, host, vm: "vm1", volumes: [{ id: 0, blocks: 1_024 }] };
    const { contents } = await openHostDisk(device, owner);
    t.hasStrict(contents.page, { gen: GENERATION, copy: "in-sync" });
  }
  const { records } = openQuorumStore(join(folder, "q1.store"), { cluster, service: "q1" });
  t.hasStrict(records, [{ gen: GENERATION, counter: 3 }]);
});
