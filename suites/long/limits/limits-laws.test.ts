/** Checks the laws of a distance on each built-in guest and system, with `faultline limits`. */
import t from "tap";
import type { Curve } from "../../../reports/limits/curves.ts";
import { needsMount } from "../../support/native.ts";
import { BIN, needs, nodeIn, userProject } from "../../support/servers.ts";
import { violationsIn } from "../../support/sweeps.ts";

const RTT_MS = 20;
const SUBJECTS = {
  "--guest kv --bed sim": {},
  "--guest sqlite --bed sim": {},
  "--guest postgres --failure-timeout 2s": needsMount(),
  "--guest redis --failure-timeout 2s": needsMount(),
  "--system galera": needs("galera"),
  "--system postgres": needs("postgres"),
  "--system etcd": needs("etcd"),
  "--system nats": needs("nats"),
  "--system redis-sentinel": needs("redis-sentinel"),
};

t.setTimeout(1_800_000);

for (const [subject, options] of Object.entries(SUBJECTS)) {
  await t.test(subject, { timeout: 240_000, ...options }, async (t) => {
    const line = `limits ${subject} --rtt ${RTT_MS}ms --samples 30 --json --objective writeavg<${RTT_MS}ms --objective throughput>1/s`;
    const cwd = userProject(t);
    const stdout = await nodeIn(cwd, BIN, ...line.split(" "));
    // Sentinel's primary replies before its replica has the write.
    const isDurable = !subject.includes("sentinel");
    if (isDurable) t.same(violationsIn(cwd), [], "no safety check fails");
    const { curves } = JSON.parse(stdout) as { curves: Curve[] };
    t.not(curves.length, 0);
    for (const { answers, cost, points } of curves) {
      const latencyMs = cost?.totalMs?.low ?? NaN;
      const perSecond = points[0]?.estimates["throughput@32"]?.value ?? NaN;
      t.equal(
        (cost?.roundTrips.value ?? NaN) >= 1,
        isDurable,
        `${cost?.countedRoundTrips} round trips`,
      );
      t.ok(perSecond <= Math.ceil(32_000 / latencyMs), `${perSecond} a second at ${latencyMs} ms`);
      if (isDurable) t.equal(answers?.latency, "no", "no write is faster than the link");
    }
  });
}
