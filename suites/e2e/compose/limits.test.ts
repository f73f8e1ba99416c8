/** `limits` on the guest book, whose write and read are one statement each. */
import t from "tap";
import type { Curve } from "../../../reports/limits/curves.ts";
import { faultline } from "../../support/command.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook } from "../../support/protected-stack.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(options.timeout);

const LINE = "limits --guest ./compose.yml#db --workload ./requests.http --json";
/** One round trip leaves a slow machine ample room, and two alone miss the objective. */
const QUESTION = "--rtt 130ms --objective requestp50<250ms";

await t.test("its round trips are counted, and its limit is tried", options, async (t) => {
  const { exitCode, stdout, stderr } = await faultline(`${LINE} ${QUESTION}`, copyOfGuestbook(t))
    .ended;
  t.equal(exitCode, 0, "exit status", { stdout, stderr });
  const { answer, curves } = JSON.parse(stdout) as { answer: string; curves: Curve[] };
  const [curve] = curves;
  t.equal(answer, "130 ms round trip: no (yes beside the database, no after a failover)");
  t.has(curve?.besideDatabase, { roundTrips: { value: 1 }, readRoundTrips: { value: 0 } });
  t.has(curve?.afterFailover, { roundTrips: { value: 2 }, readRoundTrips: { value: 1 } });
  const limitMs = Number(curve?.afterFailover?.limitRttMs);
  t.ok(limitMs > 0 && limitMs < 125, `a limit of ${limitMs} ms`);
  t.ok(
    curve?.points.some(
      ({ answer, proxyDelayMs = 0 }) => answer === "yes" && proxyDelayMs >= limitMs,
    ),
    "a link of at least that length got a yes",
  );
});
