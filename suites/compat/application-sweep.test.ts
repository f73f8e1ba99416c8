/** Sweeps of whole applications that release bbc9cac5 stored, for `request p95 < 300ms`. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "./fixtures.ts";

await t.test(
  "the answer and the counts stay, without the limit that was never tried",
  async (t) => {
    const dir = t.testdir(unpacked("bbc9cac5/application-sweep"));
    const { status, out } = await commandHere(dir, "limits", "--from", ".");
    t.equal(status, 0);
    t.match(out, "150 miles: yes (yes beside the database, yes after a failover)");
    t.match(out, /write +1 +2\n.*read +0 +1\n.* 27.2 ms +28.8 ms\nlimit( +at least 150 miles){2}/);
  },
);

await t.test("a stall during the count is undecided, with its cause", async (t) => {
  const dir = t.testdir(unpacked("bbc9cac5/stalled-sweep"));
  const { status, out } = await commandHere(dir, "limits", "--from", ".");
  t.equal(status, 2);
  const page = readFileSync(join(dir, ".faultline/limits/latest/report.html"), "utf8");
  for (const text of [out, page])
    t.match(text, /150 miles: undecided.*the machine was busy.*a host stalled/s);
});
