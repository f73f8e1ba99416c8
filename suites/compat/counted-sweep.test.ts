/**
 * A sweep with counted round trips that release 229772ca stored still opens whole. It asked for
 * `request p50 < 30ms` of 2 writes at 20 a second and 5 ms. `limits.json` is that release's output,
 * without its folders.
 */
import t from "tap";
import type { Curve } from "../../reports/limits/curves.ts";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "./fixtures.ts";

await t.test("--from gives the released answer, points and cost", async (t) => {
  const { "limits.json": printed, ...sweep } = unpacked("229772ca/sweep");
  const { status, out } = await commandHere(t.testdir(sweep), "limits", "--from", ".", "--json");
  const { reasons: _worded, ...released } = JSON.parse(String(printed)) as {
    reasons: string[];
    curves: Curve[];
  };
  t.equal(status, 0);
  t.hasStrict(JSON.parse(out), released);
});

await t.test("a stored throughput of single writes is not taken for one of requests", async (t) => {
  // Release a8640db0 said yes to 1,000 a second for 32 clients whose request takes 10 round trips of 10 ms.
  const { status, out } = await commandHere(
    t.testdir(unpacked("a8640db0/sweep")),
    "limits",
    "--from",
    ".",
    "--json",
  );
  t.equal(status, 0);
  t.match(JSON.parse(out), {
    answer: "10 ms round trip: no",
    reasons: [/at best 320\/s/],
    dr: [{ dr: { lagP95Ms: Number } }],
  });
});
