/** Questions of `faultline limits` that take hundreds of thousands of simulated commits. */
import t from "tap";
import { ask } from "../../chaos/uses/distance/slow/support.ts";

t.setTimeout(600_000);

await t.test("sampling goes on until a close question is decided", async (t) => {
  const { answer } = await ask(t.testdir({}), "--rtt 70ms --rate 1000 --objective writep99<161ms");
  t.equal(answer, "70 ms round trip: no");
});

await t.test("100,000 commits a second share their flushes", async (t) => {
  const { answer, curve } = await ask(
    t.testdir({}),
    "--rtt 5ms --rate 100k --objective writeavg<15ms",
  );
  t.equal(answer, "5 ms round trip: yes");
  t.equal(Math.round(curve?.cost?.totalMs?.value ?? 0), 1 + 1.5 * 6);
});
