/**
 * A sweep with a resync that release cffc5150 stored still opens whole. It asked for `write p50 <
 * 20ms` and `resync < 48h`, with 2 TB on a simulated link of 5 ms and 200 Mbit/s. `limits.json` is
 * that release's output, without its folders.
 */
import t from "tap";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "./fixtures.ts";

interface Limits {
  readonly curves: readonly Readonly<Record<string, unknown>>[];
  readonly [field: string]: unknown;
}

const { "limits.json": printed, ...sweep } = unpacked("cffc5150/sweep");

await t.test("--from gives the released answer, points and resync times", async (t) => {
  const { status, out, err } = await commandHere(
    t.testdir(sweep),
    "limits",
    "--from",
    ".",
    "--json",
  );
  t.equal(status, 0, err);
  const released = JSON.parse(String(printed)) as Limits;
  const again = JSON.parse(out) as Limits;
  t.hasOwnProps(again, Object.keys(released));
  const { answer, dataBytes, flushes, objectives } = released;
  const curves = released.curves.map(({ points, resync, answers }) => ({
    points,
    resync,
    answers,
  }));
  t.hasStrict(again, { answer, dataBytes, flushes, objectives, curves });
});

await t.test("its first copy of 25 hours misses a new objective of 12", async (t) => {
  const line = ["limits", "--from", ".", "--json", "--objective", "resync < 12h"];
  const { out } = await commandHere(t.testdir(sweep), ...line);
  t.hasStrict(JSON.parse(out), { curves: [{ answers: { resync: "no" } }] });
});
