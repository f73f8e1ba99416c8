/** A sweep of a user's compose file. On a busy machine it repeats points, which takes minutes. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { Sweep } from "../../reports/limits/sweep.ts";
import { skipWithoutDocker as skip } from "../support/docker.ts";
import { copySample, inProject } from "../support/stacks.ts";

const options = { skip, timeout: 600_000 };

await t.test("a request with five queries has a slope of five", options, async (t) => {
  const dir = copySample("shop", t.testdir({}));
  const ran = await inProject(
    dir,
    "limits --system ./docker-compose.yml --site a=app --site b=db --rtt 4,44 --samples 40",
    ...["--workload", "http://app:8080/orders", "--objective", "request p50 < 500ms"],
  );
  const stored = readFileSync(join(dir, ".faultline/limits/latest/sweep.json"), "utf8");
  const { measurements } = JSON.parse(stored) as Sweep;
  // Other work on the machine disturbs the fastest request least.
  const fastestAt = (rttMs: number): number =>
    Math.min(...(measurements.find(({ setRttMs }) => setRttMs === rttMs)?.requests?.ms ?? []));
  const slope = (fastestAt(44) - fastestAt(4)) / 40;
  t.ok(Math.abs(slope - 5) <= 0.5, `slope ${slope}`, ran);
});
