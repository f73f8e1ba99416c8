/**
 * Sweeps with a recording that release 15d05feb stored open with their answers. The recording has
 * means over a minute, and the last one is above 5 Mbit/s. Each `-printed.json` is a part of that
 * release's output.
 */
import t from "tap";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "./fixtures.ts";

await t.test("--from gives the released answers, and says that a yes may be wrong", async (t) => {
  const files = unpacked("15d05feb/recorded-sweep");
  const dir = t.testdir(files);
  for (const name of ["rpo", "mirror"]) {
    const { status, out } = await commandHere(dir, "limits", "--from", `${name}.json`, "--json");
    t.equal(status, 0);
    t.hasStrict(JSON.parse(out), JSON.parse(String(files[`${name}-printed.json`])), name);
  }
  t.match((await commandHere(dir, "limits", "--from", "rpo.json")).out, /yes\s+may\s+be\s+wrong/);
});

await t.test("the recordings of release bbc9cac5 keep their answers", async (t) => {
  const dir = t.testdir(unpacked("bbc9cac5/recorded-sweep"));
  for (const [name, status, printed] of [
    ["rpo", 0, { answer: "30 ms round trip: no" }],
    ["gap", 2, { recovery: { decision: { answer: "undecided", doubt: "gap" } } }],
    ["mirror", 0, { answer: "30 ms round trip: yes for bandwidth" }],
  ] as const) {
    const ended = await commandHere(dir, "limits", "--from", `${name}.json`, "--json");
    t.has([ended.status, JSON.parse(ended.out)], [status, printed], name);
  }
});
