/** The ping of a protected Redis logs in with the service's password, and so waits for its load. */
import t from "tap";
import type { ClusterStatus } from "../../../chaos/uses/cluster/control/control.ts";
import { waitFor } from "../../support/command.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { OutsideClient } from "../../support/outside/client.ts";
import { fillRedis, LOCKED_REDIS, toLockedRedis } from "../../support/outside/locked-redis.ts";
import { eventually, withProtected } from "../../support/protected-stack.ts";

t.setTimeout(600_000);
const FILE = `services:\n  db: { image: "redis:7.2-alpine", command: ${LOCKED_REDIS} }`;

await t.test("its incident agrees with an outside client", { skip, timeout: 600_000 }, (t) =>
  withProtected(t, t.testdir({ "compose.yml": FILE }), async (stack) => {
    const status = async (): Promise<ClusterStatus> =>
      JSON.parse(await stack.faultline("status --json")) as ClusterStatus;
    await stack.up();
    await stack.redundant();
    const at = { address: "127.0.0.1", port: await stack.port("switch-a", 6_379) };
    await fillRedis(at);
    const client = new OutsideClient(() => toLockedRedis(at));
    t.teardown(() => client.stop());
    const calmAt = performance.now();
    await waitFor(() => client.writesSince(calmAt) > 20);
    const usual = client.longestGapSince(calmAt);
    await stack.faultline("fault kill-host --on active");
    const incident = await eventually(async () =>
      (await status()).incidents?.findLast(
        ({ causes, stages }) => stages !== undefined && causes.join().includes("kill-host"),
      ),
    );
    const servedAt = performance.now();
    await waitFor(() => client.writesSince(servedAt) > 0);
    const { from, to } = client.longestGapSince(calmAt);
    const { downtimeMs, resolutionMs, isUnchecked, isPartial } = incident;
    const excessMs = Number(downtimeMs) - (to - from);
    t.notOk(isUnchecked);
    t.ok(
      (isPartial ? excessMs : Math.abs(excessMs)) <= resolutionMs + usual.to - usual.from,
      `the client waited ${Math.round(to - from)} ms; reported ${downtimeMs} ± ${resolutionMs} ms`,
      { incident },
    );
  }),
);
