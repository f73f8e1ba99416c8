/** A command that leaves files out says when only an upgrade helps. */
import t from "tap";
import { commandHere } from "./here.ts";

const newer = JSON.stringify({ schema: 99 });
const cwd = t.testdir({
  run: { "verdict.json": newer },
  out: { "summary.json": newer },
  shards: { "summary-1-of-2.json": newer },
  damaged: { "summary.json": "{", "summary-1-of-2.json": "{" },
});

await t.test("report and merge advise an upgrade for a newer file, and only then", async (t) => {
  for (const args of ["report run", "report out", "merge shards"]) {
    const { err } = await commandHere(cwd, ...args.split(" "));
    t.match(err, /newer\s+release.*Upgrade Faultline/s, args);
    t.notMatch(err, /Name |faultline trace/, args);
  }
  for (const args of ["report damaged", "merge damaged"]) {
    const { err } = await commandHere(cwd, ...args.split(" "));
    t.match(err, /not\s+valid\s+JSON.*Name /s, args);
    t.notMatch(err, /Upgrade/, args);
  }
});
