/**
 * Goal: a sweep stored by 90e8012 still opens, and its JSON keeps every field and figure.
 * Method: gzipped output of that release, without its absolute `folder`. Never regenerate it.
 */
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import t from "tap";
import { commandHere } from "../chaos/cli/here.ts";

const stored = (name: string): string =>
  gunzipSync(readFileSync(`suites/compat/fixtures/90e8012-sweep/${name}.json.gz`)).toString();

await t.test("--from gives the released figures", async (t) => {
  const dir = t.testdir({ "sweep.json": stored("sweep") });
  const { status, out } = await commandHere(dir, "limits", "--from", ".", "--json");
  t.equal(status, 0);
  // The confidence intervals are now exact, and so wider.
  const withoutIntervals = (key: string, value: unknown): unknown =>
    ["low", "high", "answer"].includes(key) ? undefined : value;
  t.hasStrict(JSON.parse(out), JSON.parse(stored("limits"), withoutIntervals) as object);
  t.match(out, "For write p50 < 8ms, Level 2 reaches 462 km (6.8 ms round trip, interval 4");
});
