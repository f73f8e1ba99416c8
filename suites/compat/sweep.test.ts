/**
 * A distance sweep that `faultline limits` stored in release 90e8012 still opens, and its JSON
 * keeps every field. Every figure is the same, except the confidence intervals: they are now exact,
 * and so wider. `limits.json` is that release's output, without its absolute `folder`.
 */
import t from "tap";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "./fixtures.ts";

interface Limits {
  readonly answer: string;
  readonly curves: readonly { readonly limit: { readonly low: number; readonly high: number } }[];
}

/** Today's intervals. The release had 6.711 to 6.854 ms and 6.753 to 6.878 ms. */
const INTERVALS = [
  { low: 6.678, high: 6.891 },
  { low: 6.737, high: 6.886 },
];

await t.test("--from gives the released figures, with exact intervals", async (t) => {
  const { "limits.json": printed, ...sweep } = unpacked("90e8012-sweep");
  const { status, out } = await commandHere(t.testdir(sweep), "limits", "--from", ".", "--json");
  t.equal(status, 0);
  const released = JSON.parse(String(printed)) as Limits;
  t.hasStrict(JSON.parse(out), {
    ...released,
    answer: released.answer.replace("457 to 466", "454 to 469").replace("459 to 468", "458 to 469"),
    curves: released.curves.map((curve, index) => {
      return { ...curve, limit: { ...curve.limit, ...INTERVALS[index] } };
    }),
  });
});
