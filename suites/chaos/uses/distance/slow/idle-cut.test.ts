/**
 * An outage of a ping file counts only if its replay cut the link. A mutant's cut does nothing.
 * link-history.test.ts has a real cut.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { plant } from "../../../../tools/mutants/plant.ts";

const ROOT = process.cwd();
const FLAGS =
  "--bed sim --level 2 --ping ping.txt --failure-timeout 1s --samples 350 --flush 1ms --json";
/** A minute of pings, of which three in a row are lost. */
const PINGS = Array.from({ length: 60 }, (_, index) => index + 1)
  .filter((number) => number < 20 || number > 22)
  .map((number) => `64 bytes from 192.0.2.1: icmp_seq=${number} ttl=60 time=2.00 ms\n`);

await t.test("a replayed cut that stops nothing is marked", async (t) => {
  const file = "chaos/uses/distance/measurement/outage-trial.ts";
  const edits = [{ file, find: 'await rig.cut(links, "jam", "both")', replace: "rig.now()" }];
  const mutant = plant(ROOT, { name: "the cut does nothing", rule: "", edits });
  t.teardown(() => rmSync(mutant, { recursive: true, force: true }));
  const cwd = t.testdir({ "ping.txt": PINGS.join("") });
  const words = [join(mutant, "dist/chaos/cli/main.js"), "limits", ...FLAGS.split(" ")];
  const options = { cwd, all: true, reject: false, env: { NODE_OPTIONS: "" } } as const;
  t.match((await execa(process.execPath, words, options)).all, /"didNotAct": ?true/);
});
