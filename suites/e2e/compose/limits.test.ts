/** `limits` on the guest book, whose write and read are one statement each. */
import t from "tap";
import type { Curve } from "../../../reports/limits/curves.ts";
import { faultline } from "../../support/command.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook } from "../../support/protected-stack.ts";
import { fullSizeTest } from "../../support/size.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(2 * options.timeout);

const LINE = "limits --guest ./compose.yml#db --workload ./requests.http --json";
/** One round trip leaves a slow machine ample room, and two alone miss the objective. */
const RTT_MS = 130;
const OBJECTIVE_MS = 250;
const TRIPS_AFTER_FAILOVER = 2;
/** The known round trips imply the median. A tail would measure the machine's other load. */
const QUESTION = `--rtt ${RTT_MS}ms --objective requestp50<${OBJECTIVE_MS}ms`;
/** A limit is a link that was tried. Below this share of the true one it is only a lower bound. */
const LOCATED_SHARE = 0.75;

await t.test("its round trips are counted, and its limit is tried", { ...options }, async (t) => {
  const { exitCode, stdout, stderr } = await faultline(`${LINE} ${QUESTION}`, copyOfGuestbook(t))
    .ended;
  t.equal(exitCode, 0, "exit status", { stdout, stderr });
  const { answer, curves } = JSON.parse(stdout) as { answer: string; curves: Curve[] };
  const [curve] = curves;
  t.equal(answer, "130 ms round trip: no (yes beside the database, no after a failover)");
  t.has(curve?.besideDatabase, { roundTrips: { value: 1 }, readRoundTrips: { value: 0 } });
  t.has(curve?.afterFailover, { roundTrips: { value: 2 }, readRoundTrips: { value: 1 } });
  const limitMs = Number(curve?.afterFailover?.limitRttMs);
  // A write takes its round trips and a time of its own. That time changes with the machine's load
  // from one link to the next, and the slowest link is the one that ends the search.
  const ownMs = Math.max(
    ...(curve?.points ?? []).flatMap(({ estimates, setRttMs }) =>
      Object.values(estimates).map(({ high }) => high - TRIPS_AFTER_FAILOVER * setRttMs),
    ),
  );
  const impliedMs = (OBJECTIVE_MS - ownMs) / TRIPS_AFTER_FAILOVER;
  t.ok(ownMs > 0 && impliedMs > 0, `a write's own time is up to ${ownMs} ms`);
  t.ok(limitMs >= LOCATED_SHARE * impliedMs, `a limit of ${limitMs} ms is near ${impliedMs} ms`);
  t.ok(TRIPS_AFTER_FAILOVER * limitMs < OBJECTIVE_MS, "and its round trips meet the objective");
  t.ok(
    curve?.points.some(
      ({ answer, proxyDelayMs = 0 }) => answer === "yes" && proxyDelayMs >= limitMs,
    ),
    "a link of at least that length got a yes",
  );
});

await fullSizeTest(
  "the answer precedes the search in both placements",
  { ...options },
  async (t) => {
    const question = `--rtt ${RTT_MS}ms --objective requestp50<100ms`;
    const running = faultline(`${LINE.replace(" --json", "")} ${question}`, copyOfGuestbook(t));
    const { exitCode, stdout, stderr } = await running.ended;
    t.equal(exitCode, 0, "exit status", { stdout, stderr });
    const answer = "130 ms round trip: no (no beside the database, no after a failover)";
    t.equal(stdout.split(answer).length, 2, "it is printed once", { stdout });
    t.match(await running.prints(/.*?trying a round trip/s), answer);
    const [, beside, far] = /^limit +(?:at least )?([\d.]+) ms.*? ([\d.]+) ms/m.exec(stdout) ?? [];
    t.ok(Number(beside) > 1.5 * Number(far), `limits of ${beside} and ${far} ms`, { stdout });
  },
);
