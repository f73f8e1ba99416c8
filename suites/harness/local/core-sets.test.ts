/**
 * Tests `coreSets`, which divides a machine's CPUs among test clusters that run side by side, so
 * that no two share a CPU. An empty result means one cluster at a time.
 */
import t from "tap";
import { coreSets, cpusIn, type Machine } from "../../../harness/support/core-sets.ts";

const machine = (list: string, limits: Partial<Machine> = {}): Machine => {
  const cpus = cpusIn(list);
  return { cpus, cores: cpus.length, memoryMiB: 65_536, ...limits };
};

await t.test("a small machine runs one cluster, and a large one gives each four cores", (t) => {
  t.same(coreSets(undefined, machine("0-6")), []);
  t.same(coreSets(undefined, machine("0-3,8,10-12")), [cpusIn("0-3"), [8, 10, 11, 12]]);
  t.end();
});

await t.test("--jobs is honoured down to two cores each, and spare cores are shared out", (t) => {
  t.same(coreSets(2, machine("0-2")), []);
  t.same(coreSets(1, machine("0-15")), []);
  t.same(coreSets(9, machine("0-5")), ["0-1", "2-3", "4-5"].map(cpusIn));
  t.same(coreSets(2, machine("0-13")), ["0-5", "6-11"].map(cpusIn));
  t.end();
});

await t.test("a container's limits count, and so does the ability to pin", (t) => {
  t.same(coreSets(4, machine("0-63", { cores: 3.5 })), []);
  t.equal(coreSets(4, machine("0-63", { memoryMiB: 2_048 })).length, 2);
  t.same(coreSets(4, machine("", { cores: 64 })), []);
  t.end();
});
