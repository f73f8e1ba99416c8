/** Delays on users' compose files. These tests need a machine that is not busy. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { Sweep } from "../../reports/limits/sweep.ts";
import { skipWithoutDocker as skip } from "../support/docker.ts";
import { checksOf, copySample, inProject, latestVerdict } from "../support/stacks.ts";

const options = { skip, timeout: 600_000 };

const EVERY_FAULT = `name: every-fault
topology: { rtt: 4ms }
clients: { sites: [a, b], count: 4, thinkMs: 50 }
deadlineMs: 60s
steps:
  - { atMs: 0, fault: delay-link, on: etcd1>etcd2/peer, latencyMs: 30, lossPercent: 1, forMs: 8s }
  - { atMs: 1500, fault: blackhole-link, on: etcd3, way: out, forMs: 500 }
  - { atMs: 2500, fault: refuse-link, on: etcd2>etcd3/peer, forMs: 500 }
  - { atMs: 3500, fault: partition, groups: [[etcd1, etcd2], [etcd3]], forMs: 500 }
  - { atMs: 4500, fault: isolate-site, on: site-b, forMs: 500 }
  - { atMs: 5500, fault: blackhole-link, on: clients-b, forMs: 500 }
  - { atMs: 6500, fault: pause-host, on: etcd2, forMs: 500 }
  - { atMs: 8000, fault: restart-host, on: etcd3, forMs: 500 }
converge: redundant
`;

await t.test("each kind of fault proves its effect on named services", options, async (t) => {
  const dir = copySample("etcd", t.testdir({}));
  writeFileSync(join(dir, "faults.yaml"), EVERY_FAULT);
  const ran = await inProject(
    dir,
    "run faults.yaml --system ./docker-compose.yml --site b=etcd3 --workload register",
    ...["--option", "client=etcd://etcd1,etcd2,etcd3"],
  );
  t.match(ran, { status: 0 });
  t.match(checksOf(latestVerdict(dir)), {
    faults: /^pass: 8 of 8 steps ran/,
    linearizability: /^pass/,
    proxied: /^pass/,
  });
});

await t.test("a request with five queries has a slope of five", options, async (t) => {
  const dir = copySample("shop", t.testdir({}));
  await inProject(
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
  t.ok(Math.abs(slope - 5) <= 0.5, `slope ${slope}`);
});
